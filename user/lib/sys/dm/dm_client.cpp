// SPDX-License-Identifier: Apache-2.0
#include "sys/dm/dm_client.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <filesystem>
#include <memory>
#include <set>
#include <utility>

#include <fcntl.h>
#include <fmt/format.h>
#include <linux/dm-dnvme.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/number.h"
#include "base/words.h"
#include "plan/layers/gate_table.h"
#include "plan/layers/stack.h"
#include "sys/dm/dm_names.h"
#include "sys/dm/logon_key.h"
#include "sys/os/kernel_error.h"
#include "sys/os/text_file.h"

namespace dnvme::sys {
namespace {

namespace fs = std::filesystem;

/// udev creates the device node only if it runs. The next opener must not find a missing or stale
/// node.
Status ensure_node(const std::string& name, dev_t number) {
    const std::string path = dm_path(name);
    struct stat node {};
    if (::stat(path.c_str(), &node) == 0 && S_ISBLK(node.st_mode) && node.st_rdev == number)
        return {};
    const auto make = [&] { return ::mknod(path.c_str(), S_IFBLK | 0600, number) == 0; };
    if (make() || (errno == EEXIST && ::unlink(path.c_str()) == 0 && make()))
        return {};
    return refused(errno, "create " + path);
}

/// The dm devices that are stacked on a device and hold it open.
struct Holders {
    std::int32_t staying = 0;
    /// Holders whose removal waits for their last I/O. The kernel has already dropped their names.
    std::int32_t leaving = 0;
};

Holders holders_of(const DmInfo& device) {
    Holders holders;
    if (device.opens == 0)
        return holders;
    std::error_code error;
    const fs::path all = fs::path("/sys/dev/block") / device.number / "holders";
    for (const auto& holder : fs::directory_iterator(all, error)) {
        const fs::path dm = holder.path() / "dm";
        if (!text_of(dm / "name").empty())
            holders.staying++;
        else if (fs::exists(dm, error))
            holders.leaving++;
    }
    return holders;
}

/// A flushing suspend would fail the held I/O, so dm-raid would fail a member or a host its write.
bool keeps_held_io(const plan::DmDevice& device) {
    return std::any_of(device.table.begin(), device.table.end(), [](const auto& target) {
        const auto words = split_words(target.params);
        const auto has = [&](const char* option) {
            return std::find(words.begin(), words.end(), option) != words.end();
        };
        return target.type == DNVME_TARGET_NAME &&
               (has(DNVME_OPT_HOLD_ON_ERROR) || has(DNVME_OPT_REPAIR) || has(DNVME_OPT_LEASE_MS));
    });
}

Result<DmInfo> ask(DmTask task) {
    if (Status done = task.run(); !done)
        return pass(done.error());
    return task.info();
}

Status load(const plan::DmDevice& device) {
    DmTask task = DmTask::by_uuid(DM_DEVICE_RELOAD, device.uuid);
    for (const plan::DmTarget& target : device.table)
        task.target(target);
    const auto run = [&] { return task.run(); };
    // dm-crypt copies the key during the load.
    const Status done = plan::check_key(device).and_then([&] {
        return device.key.empty()
                   ? run()
                   : with_logon_key(plan::key_description(device.uuid), device.key, run);
    });
    return done ? done : Status(pass(done.error(), "load table"));
}

Status resume_with_new_table(const std::string& uuid) {
    Status resumed = DmTask::by_uuid(DM_DEVICE_RESUME, uuid).run();
    if (resumed)
        return {};
    // The kernel dropped the table that it could not take over and keeps the old one suspended.
    (void)DmTask::by_uuid(DM_DEVICE_CLEAR, uuid).run();
    if (Status back = DmTask::by_uuid(DM_DEVICE_RESUME, uuid).run(); !back)
        return pass(resumed.error(), "resume (the old table stays suspended)");
    return pass(resumed.error(), "resume with the new table");
}

/// A frontend that leaves its copy device must retry the I/O that it holds with its new table.
bool retries_held_io(const plan::DmDevice& device) {
    if (!plan::is_kind(device.uuid, plan::kFrontendKind) || !plan::has_legs(device))
        return false;
    const auto live = ask_targets(DM_DEVICE_TABLE, device.uuid);
    return !live || keeps_held_io({.uuid = device.uuid, .name = device.name, .table = *live});
}

Status suspend_and_resume(const plan::DmDevice& device) {
    DmTask suspend = DmTask::by_uuid(DM_DEVICE_SUSPEND, device.uuid);
    if (keeps_held_io(device) || retries_held_io(device))
        suspend.no_flush();
    if (Status suspended = suspend.run(); !suspended) {
        // A later resume must not activate the inactive table.
        (void)DmTask::by_uuid(DM_DEVICE_CLEAR, device.uuid).run();
        return pass(suspended.error(), "suspend");
    }
    return resume_with_new_table(device.uuid);
}

std::vector<dev_t> numbers_named(const plan::DmDevice& device) {
    std::vector<dev_t> numbers;
    for (const plan::DmTarget& target : device.table) {
        for (const std::string& word : split_words(target.params)) {
            if (const std::size_t colon = word.find(':'); colon != std::string::npos)
                numbers.push_back(makedev(to_number<unsigned>(word.substr(0, colon)).value_or(0),
                                          to_number<unsigned>(word.substr(colon + 1)).value_or(0)));
        }
    }
    return numbers;
}

/// The uuids of the devices that currently have the numbers in the table. An entry is empty if its
/// number is unused or is not a dm device.
std::vector<std::string> devices_named(const plan::DmDevice& device) {
    std::vector<std::string> uuids;
    for (const dev_t number : numbers_named(device))
        uuids.push_back(
            ask(DmTask::by_number(DM_DEVICE_INFO, number)).map(&DmInfo::uuid).value_or(""));
    return uuids;
}

/// A target that formats itself after its superblock was lost would overwrite metadata that can
/// still be repaired.
Status check_formatted(const std::string& dm_uuid) {
    constexpr std::size_t kSuperblockBytes = 4096;
    const auto device = plan::parse_dm_uuid(dm_uuid);
    if (!device || device->kind.metadata == nullptr)
        return {};
    const std::string path = dm_path(device->kind.metadata->dm_name(device->uuid));
    const Fd metadata(::open(path.c_str(), O_RDONLY | O_DIRECT | O_CLOEXEC));
    alignas(kSuperblockBytes) std::array<char, kSuperblockBytes> block{};
    if (metadata.get() < 0 || ::pread(metadata.get(), block.data(), block.size(), 0) < 0)
        return refused(errno, "read " + path);
    return std::ranges::all_of(block, [](char byte) { return byte == 0; })
               ? refused(EILSEQ, fmt::format("the superblock of the {} is zero", device->kind.name))
               : Status();
}

/// Loads and activates the first table of a new device.
Result<DmInfo> load_and_resume(const plan::DmDevice& device) {
    if (Status loaded = load(device); !loaded)
        return pass(loaded.error());
    Result<DmInfo> made = ask(DmTask::by_uuid(DM_DEVICE_RESUME, device.uuid));
    if (!made)
        return pass(made.error(), "resume");
    return ensure_node(made->name, made->id).map([&] { return *made; });
}

/// The numbers of the devices directly below a device.
std::vector<dev_t> devices_below(const std::string& uuid) {
    DmTask task = DmTask::by_uuid(DM_DEVICE_DEPS, uuid);
    return task.run() ? task.below() : std::vector<dev_t>{};
}

/// The gates of members and of legs among these devices and below them, by uuid.
std::vector<std::string> gates_in(std::vector<dev_t> todo) {
    std::set<dev_t> seen;
    std::vector<std::string> gates;
    while (!todo.empty()) {
        const dev_t number = todo.back();
        todo.pop_back();
        DmTask task = DmTask::by_number(DM_DEVICE_DEPS, number);
        if (!seen.insert(number).second || !task.run())  // a disk has nothing below it
            continue;
        if (const auto device = task.info();
            device && plan::has_property(device->uuid, &plan::DeviceKind::holds_io))
            gates.push_back(device->uuid);
        const std::vector<dev_t> below = task.below();
        todo.insert(todo.end(), below.begin(), below.end());
    }
    return gates;
}

bool is_held(const Result<DnvmeStatus>& gate) {
    return gate && std::any_of(gate->legs.begin(), gate->legs.end(), [](const auto& leg) {
               return leg.state == DNVME_STATE_HELD || leg.state == DNVME_STATE_EXPIRED;
           });
}

/// The key of a device in the client's cache.
std::string key_of(const std::string& number, const std::string& name) {
    return concat({number, " ", name});
}

/// One query returns both the device and its table. Returns nullopt if the device is foreign or
/// gone.
Result<std::optional<ListedDm>> ask_for_table(const std::string& name) {
    DmTask question(DM_DEVICE_TABLE, name);
    const Status asked = question.no_flush().run();
    Result<DmInfo> device = asked ? question.info() : pass(asked.error());
    if (!device && device.error().code() != Code::not_found)
        return pass(device.error(), "dm device " + name);
    if (!device || !plan::parse_dm_uuid(device->uuid))
        return std::nullopt;
    return ListedDm{.info = *std::move(device), .table = question.targets()};
}

/// The gates of this kernel. They are addressed by uuid without a prior lookup, because the kernel
/// finds them by the same uuid.
class KernelGates final : public GateMessages {
  public:
    explicit KernelGates(DmClient& client) : client_(client) {}

    Result<std::string> send(const std::string& uuid, const std::string& text) override {
        DmTask task = DmTask::by_uuid(DM_DEVICE_TARGET_MSG, uuid);
        task.message(0, text);
        if (Status sent = task.run(); !sent)
            return pass(sent.error());
        return task.answer();
    }
    Result<DnvmeStatus> status(const std::string& uuid) override {
        return client_.gate_status(uuid);
    }

  private:
    DmClient& client_;
};

}  // namespace

std::string dm_path(const std::string& name) {
    return fmt::format("{}/{}", dm_dir(), name);
}

Status DmClient::check() {
    std::array<char, 64> version{};
    if (dm_driver_version(version.data(), version.size()) != 1)
        return fail(Code::unavailable, "device-mapper cannot be used: load module dm-mod");
    const auto devices = list_dm_names();
    if (!devices)
        return pass(devices.error());
    // Where no udev runs, a daemon that died may have left a device without its node.
    for (const DmName& device : *devices) {
        if (uuid_of_name(device.name).empty())
            continue;
        if (Status there = ensure_node(device.name, device.number); !there)
            return there;
    }
    return {};
}

Result<std::vector<ListedDm>> DmClient::list(
    const std::function<bool(const std::string&)>& selects) {
    const auto names = list_dm_names();
    if (!names)
        return pass(names.error());
    {
        const MutexLock lock(mutex_);
        known_.begin_probe();
    }
    std::vector<ListedDm> ours;
    for (const DmName& name : *names) {
        if (selects && !selects(uuid_of_name(name.name)))
            continue;
        auto device = inspect(name);
        if (!device)
            return pass(device.error());
        if (*device)
            ours.push_back(**std::move(device));
    }
    return ours;
}

/// A device that is being changed is not cached. Its busy state is read first, because the change
/// may end during the query.
Result<std::optional<ListedDm>> DmClient::inspect(const DmName& device) {
    const std::string key =
        key_of(fmt::format("{}:{}", major(device.number), minor(device.number)), device.name);
    const bool is_busy = slow_.is_busy(uuid_of_name(device.name));
    const MutexLock lock(mutex_);
    auto listed = known_.get(key, [&] { return ask_for_table(device.name); });
    if (is_busy || (listed && *listed && ((*listed)->table.empty() || (*listed)->info.suspended)))
        known_.forget(key);
    if (listed && *listed)
        (*listed)->is_busy = is_busy;
    return listed;
}

void DmClient::forget(const DmInfo& device) {
    const MutexLock lock(mutex_);
    known_.forget(key_of(device.number, device.name));
}

std::int32_t DmClient::opens(const std::string& uuid) {
    const Result<DmInfo> device = info(uuid);
    const int ours = plan::is_kind(uuid, plan::kRaidKind) && is_busy(uuid) ? 1 : 0;
    return device ? std::max(0, device->opens - holders_of(*device).leaving - ours) : 0;
}

Result<DmInfo> DmClient::info(const std::string& uuid) {
    Result<DmInfo> device = ask(DmTask::by_uuid(DM_DEVICE_INFO, uuid));
    if (!device)
        return pass(device.error(), uuid);
    return device;
}

Result<std::vector<plan::DmTarget>> DmClient::table(const std::string& uuid) {
    return ask_targets(DM_DEVICE_TABLE, uuid);
}

Result<std::vector<plan::DmTarget>> DmClient::inactive_table(const std::string& uuid) {
    if (is_busy(uuid)) {
        const MutexLock lock(mutex_);
        if (const auto loading = loading_.find(uuid); loading != loading_.end())
            return loading->second;
    }
    DmTask task = DmTask::by_uuid(DM_DEVICE_TABLE, uuid);
    task.no_flush().inactive_table();
    if (Status done = task.run(); !done)
        return pass(done.error(), "dm device " + uuid);
    return task.targets();
}

Result<std::vector<plan::DmTarget>> DmClient::status(const std::string& uuid) {
    return ask_targets(DM_DEVICE_STATUS, uuid);
}

bool DmClient::is_any_held(const std::vector<dev_t>& devices) {
    return std::ranges::any_of(
        gates_in(devices), [this](const std::string& gate) { return is_held(gate_status(gate)); });
}

Result<DnvmeStatus> DmClient::gate_status(const std::string& uuid) {
    const auto targets = status(uuid);
    if (!targets)
        return pass(targets.error());
    if (targets->empty() || targets->front().type != DNVME_TARGET_NAME)
        return fail(Code::invalid, uuid + " is not a gate");
    return plan::parse_dnvme_status(targets->front().params);
}

/// Waiting for I/O below a gate that holds means waiting for the daemon itself. Waiting for a hung
/// disk would keep the daemon from handling all other volumes.
bool DmClient::is_any_stuck(const std::vector<dev_t>& devices, Clock::time_point since) {
    return is_any_held(devices) || Clock::now() > since + hung_after_;
}

bool DmClient::is_stuck(const std::string& uuid, Clock::time_point since) {
    return is_any_stuck(devices_below(uuid), since);
}

/// Fails early if a gate holds I/O. A failed member often affects several pools, and the query of
/// each would wait for its timeout.
Result<std::vector<plan::DmTarget>> DmClient::pool_status(const std::string& uuid) {
    if (pools_.is_any_busy() && is_any_held(devices_below(uuid)))
        return fail(Code::unavailable, "a gate below it holds I/O");
    const auto answer = std::make_shared<std::vector<plan::DmTarget>>();
    const auto question = [uuid, answer] {
        return ask_targets(DM_DEVICE_STATUS, uuid).map([&](auto targets) {
            *answer = std::move(targets);
        });
    };
    return pools_.run(uuid, question, [] { return true; }).map([&] { return std::move(*answer); });
}

/// dm-thin reads its metadata during this step, under a lock that all pools of the machine share.
Status DmClient::start(const plan::DmDevice& device, bool may_format) {
    const auto made = std::make_shared<DmInfo>();
    const auto step = [device, made, may_format] {
        return (may_format ? Status() : check_formatted(device.uuid))
            .and_then([&] { return load_and_resume(device); })
            .map([&](DmInfo live) { *made = std::move(live); });
    };
    const auto began = Clock::now();
    const auto is_stuck = [&] { return is_any_stuck(numbers_named(device), began); };
    const bool is_slow = plan::has_property(device.uuid, &plan::DeviceKind::is_slow);
    return (is_slow ? slow_.run(device.uuid, step, is_stuck) : step()).map([&] { forget(*made); });
}

Status DmClient::create(const plan::DmDevice& device, bool may_format) {
    const std::string context = "dm device " + device.name;
    Status created = DmTask(DM_DEVICE_CREATE, device.name).uuid(device.uuid).run();
    if (!created && created.error().sys_errno() == EBUSY)  // the name or uuid already exists
        return refused(EEXIST, context);
    if (!created)
        return pass(created.error(), context);
    Status live = start(device, may_format);
    if (live)
        return {};
    if (is_busy(device.uuid)) {
        const MutexLock lock(mutex_);
        loading_[device.uuid] = device.table;
        return pass(live.error(), context);
    }
    if (Status removed = remove(device.uuid); !removed)
        return pass(live.error(), fmt::format("{} ({})", context, removed.error().message()));
    return pass(live.error(), context);
}

Status DmClient::reload(const plan::DmDevice& device) {
    const Result<DmInfo> live = info(device.uuid);
    if (!live)
        return pass(live.error());
    return run_slowly(*live, [device] {
        const Status loaded = load(device);
        return loaded ? suspend_and_resume(device) : loaded;
    });
}

Status DmClient::reload_stopped(const plan::DmDevice& device, SlowSteps::Step meanwhile,
                                std::function<void()> before) {
    const Result<DmInfo> live = info(device.uuid);
    if (!live)
        return pass(live.error());
    return run_slowly(
        *live,
        [device, named = devices_named(device), meanwhile = std::move(meanwhile),
         runs = !live->suspended, before = std::move(before)]() -> Status {
            if (runs)
                before();
            if (Status suspended = DmTask::by_uuid(DM_DEVICE_SUSPEND, device.uuid).run();
                !suspended)
                return pass(suspended.error(), "suspend");
            Status loaded = meanwhile();
            // This step may have been abandoned long ago, and the daemon may have changed devices
            // since.
            if (loaded && devices_named(device) != named)
                loaded = fail(Code::conflict, "a device in the new table no longer exists");
            if (loaded)
                loaded = load(device);
            if (loaded)
                return resume_with_new_table(device.uuid);
            if (Status back = DmTask::by_uuid(DM_DEVICE_RESUME, device.uuid).run(); !back)
                return pass(loaded.error(), "the old table stays suspended");
            return loaded;
        });
}

Status DmClient::refresh(const plan::DmDevice& device) {
    const Result<DmInfo> live = info(device.uuid);
    if (!live)
        return pass(live.error());
    return run_slowly(*live, [device] { return suspend_and_resume(device); });
}

Status DmClient::run_slowly(const DmInfo& device, SlowSteps::Step step) {
    forget(device);
    // Query this first: the kernel drops the uuid of a device before it waits for its last I/O.
    const std::vector<dev_t> below = devices_below(device.uuid);
    const auto began = Clock::now();
    Status done =
        slow_.run(device.uuid, std::move(step), [&] { return is_any_stuck(below, began); });
    return done ? done : Status(pass(done.error(), "dm device " + device.name));
}

Status DmClient::resume(const std::string& uuid) {
    const Result<DmInfo> device = info(uuid);
    if (!device)
        return pass(device.error());
    forget(*device);
    // A resume would activate the inactive table, which a previous daemon planned.
    if (const auto live = table(uuid); live && !live->empty())
        (void)DmTask::by_uuid(DM_DEVICE_CLEAR, uuid).run();
    if (Status resumed = DmTask::by_uuid(DM_DEVICE_RESUME, uuid).run(); !resumed)
        return pass(resumed.error(), "dm device " + device->name);
    return ensure_node(device->name, device->id);
}

Status DmClient::remove(const std::string& uuid) {
    const Result<DmInfo> device = info(uuid);
    if (!device)
        return pass(device.error());
    // libdevmapper would try for five seconds, in each run, while other volumes wait.
    if (holders_of(*device).staying != 0)
        return refused(EBUSY,
                       fmt::format("dm device {}: another device is stacked on it", device->name));
    Status removed = run_slowly(*device, [device = *device]() -> Status {
        if (Status gone = DmTask::by_uuid(DM_DEVICE_REMOVE, device.uuid).run(); !gone)
            return pass(gone.error(),
                        fmt::format("{}, opened {} times", device.number, device.opens));
        return {};
    });
    if (removed) {
        ::unlink(dm_path(device->name).c_str());  // in case udev did not remove the node
        const MutexLock lock(mutex_);
        loading_.erase(uuid);
    }
    return removed;
}

Status DmClient::message(const std::string& uuid, const std::string& text) {
    if (Status sent = DmTask::by_uuid(DM_DEVICE_TARGET_MSG, uuid).message(0, text).run(); !sent)
        return pass(sent.error(), fmt::format("message '{}' to {}", text, uuid));
    return {};
}

FenceResult DmClient::ask_gate(const std::string& uuid, const std::string& text) {
    KernelGates gates(*this);
    return ask_for_receipt(gates, uuid, text);
}

std::vector<FenceResult> DmClient::fence_all(const std::vector<plan::Fence>& fences) {
    KernelGates gates(*this);
    return sys::fence_all(gates, fences);
}

/// Makes no other ioctl unless the message is slow, because I/O may be paused for a snapshot.
Status DmClient::pool_message(const std::string& uuid, const std::string& text, int tolerated) {
    const auto send = [uuid, text, tolerated]() -> Status {
        const Status sent = DmTask::by_uuid(DM_DEVICE_TARGET_MSG, uuid).message(0, text).run();
        if (sent || (tolerated != 0 && sent.error().sys_errno() == tolerated))
            return {};
        return pass(sent.error(), fmt::format("message '{}'", text));
    };
    const auto began = Clock::now();
    return slow_.run(uuid, send, [&] { return is_stuck(uuid, began); });
}

}  // namespace dnvme::sys
