// SPDX-License-Identifier: Apache-2.0
#include "sys/executor/executor.h"

#include <iterator>
#include <map>
#include <variant>

#include <fmt/format.h>
#include <linux/dm-dnvme.h>
#include <unistd.h>

#include "base/number.h"
#include "base/words.h"
#include "model/names.h"
#include "plan/layers/gate_table.h"
#include "plan/layers/stack.h"
#include "plan/state/references.h"
#include "sys/blockdev/discard_lock.h"
#include "sys/blockdev/zero.h"
#include "sys/dm/dm_refs.h"
#include "sys/dm/raid_superblock.h"
#include "sys/os/modules.h"
#include "sys/os/text_file.h"
#include "sys/tls/psk_keyring.h"

namespace dnvme::sys {
namespace {

/// A write that waits for a free block must end before the 30-second timeout of its host. The host
/// would otherwise reconnect, and all its I/O would wait for that write. dm-thin has one timeout
/// for all pools, so a value that the administrator has chosen stays.
void limit_wait_for_space() {
    const Path timeout = "/sys/module/dm_thin_pool/parameters/no_space_timeout";
    if (text_of(timeout) == "60")
        (void)ConfigFs().write(timeout, "25");
}

constexpr const char* kNvmetRoot = "/sys/kernel/config/nvmet";
constexpr const char* kPortsNote = "/run/dnvme/ports";

/// A message for the only leg of a gate.
std::string message_leg(const char* verb) {
    return fmt::format("{} 0 {}", DNVME_MSG_LEG, verb);
}

Status not_a_single_step() {
    return fail(Code::internal, "the action must run in a batch, or is a store action");
}

tl::unexpected<Error> found_twice(const std::string& disk_uuid, const std::string& path) {
    return fail(Code::precondition,
                fmt::format("disk {} was found twice, as {} and as another device: remove the copy",
                            disk_uuid, path));
}

}  // namespace

/// Executes each action by one call to the matching interface.
struct LinuxKernel::Runner {
    LinuxKernel& kernel;

    Status operator()(const plan::LoadModule& a) const {
        return a.module == model::command_module ? CommandDevice::load() : load_module(a.module);
    }
    Status operator()(const plan::CreateDm& a) const {
        if (plan::is_array(a.device) && a.device.table[0].params.starts_with("raid6") &&
            a.device.table[0].params.find(" nosync ") != std::string::npos)
            return kernel.create_synced_raid6(a.device);
        const auto device = kernel.with_numbers(a.device);
        if (!device)
            return pass(device.error());
        const auto prepare = kernel.preparing(a);
        if (Status prepared = prepare ? (*prepare)() : pass(prepare.error()); !prepared)
            return prepared;
        if (plan::is_kind(a.device.uuid, plan::kPoolKind))
            limit_wait_for_space();
        return kernel.dm_.create(*device, a.may_format);
    }
    Status operator()(const plan::ReloadDm& a) const {
        // The suspend would wait for the abandoned superblock write.
        if (kernel.superblocks_.is_busy(dm_path(a.device.name)))
            return waits_for_member();
        const auto device = kernel.with_numbers(a.device);
        if (!device)
            return pass(device.error());
        return plan::is_array(a.device) ? kernel.reload_array(a, *device)
                                        : kernel.dm_.reload(*device);
    }
    Status operator()(const plan::Fence&) const { return not_a_single_step(); }
    Status operator()(const plan::FailAll& a) const { return kernel.fail_all(a.uuid); }
    Status operator()(const plan::ResumeDm& a) const { return kernel.dm_.resume(a.uuid); }
    Status operator()(const plan::RemoveDm& a) const { return kernel.dm_.remove(a.uuid); }
    Status operator()(const plan::WipeDm& a) const { return kernel.wipe(a); }
    Status operator()(const plan::WipeRemote& a) const { return kernel.wipe_remote(a); }
    Status operator()(const plan::ResyncDirty& a) const {
        return kernel.edit_superblock(a.rmeta_uuid, distrust_sync_on);
    }
    Status operator()(const plan::TrustParity& a) const {
        return kernel.edit_superblock(a.rmeta_uuid, trust_sync_on);
    }
    Status operator()(const plan::FailMember& a) const {
        return kernel.dm_.message(a.uuid, message_leg(DNVME_MSG_LEG_FAIL));
    }
    Status operator()(const plan::ReleaseMember& a) const {
        return kernel.dm_.message(a.uuid, message_leg(DNVME_MSG_RELEASE));
    }
    Status operator()(const plan::HoldErrors& a) const {
        for (const std::string& gate : a.gates) {
            if (Status reported = kernel.dm_.message(gate, DNVME_MSG_HOLD_ON_ERROR); !reported)
                return reported;
        }
        return kernel.check_raid(a.uuid);
    }
    Status operator()(const plan::CreateThin& a) const {
        return kernel.dm_.pool_message(
            a.pool_uuid,
            a.origin_id ? fmt::format("create_snap {} {}", a.thin_id, *a.origin_id)
                        : fmt::format("create_thin {}", a.thin_id),
            a.is_live() ? 0 : EEXIST);
    }
    Status operator()(const plan::DeleteThin& a) const {
        return kernel.dm_.pool_message(a.pool_uuid, fmt::format("delete {}", a.thin_id), ENODATA);
    }
    Status operator()(const plan::Pause& a) const { return kernel.pause(a); }
    Status operator()(const plan::Unpause& a) const { return kernel.unpause(a); }
    Status operator()(const plan::Preallocate& a) const {
        const char* verb = a.is_complete ? DNVME_MSG_PREALLOCATED : DNVME_MSG_PREALLOCATE;
        return kernel.dm_.message(a.uuid, fmt::format("{} {} {}", verb, a.leg, a.sector));
    }
    Status operator()(const plan::StartCopy& a) const {
        return kernel.dm_.message(a.uuid,
                                  DNVME_COPY_MSG_START + (a.how.empty() ? "" : " " + a.how));
    }
    Status operator()(const plan::DetachCopy& a) const {
        return kernel.dm_.message(a.uuid, DNVME_COPY_MSG_DETACH);
    }
    Status operator()(const plan::CreateNvmetHost& a) const {
        return kernel.nvmet_.create_host(a.nqn);
    }
    Status operator()(const plan::SetHostSecret& a) const {
        return kernel.nvmet_.set_host_secret(a.nqn, a.secret);
    }
    Status operator()(const plan::AddPsk& a) const {
        return PskKeyring::of_daemon(true).and_then(
            [&](const PskKeyring& keyring) { return keyring.add(a.psk); });
    }
    Status operator()(const plan::RemovePsk& a) const {
        return PskKeyring::of_daemon(true).and_then(
            [&](const PskKeyring& keyring) { return keyring.remove(a.identity); });
    }
    Status operator()(const plan::Reauthenticate& a) const {
        return kernel.initiator_.reauthenticate(a.connection);
    }
    Status operator()(const plan::RemoveNvmetHost& a) const {
        return kernel.nvmet_.remove_host(a.nqn);
    }
    Status operator()(const plan::CreateSubsystem& a) const {
        return kernel.nvmet_.create_subsystem(a);
    }
    Status operator()(const plan::RemoveSubsystem& a) const {
        return kernel.nvmet_.remove_subsystem(a.nqn);
    }
    Status operator()(const plan::CreateNamespace& a) const {
        return kernel.fail_none(a.ns.device_uuid).and_then([&] {
            return kernel.nvmet_.create_namespace(a.nqn, a.nsid, a.ns);
        });
    }
    Status operator()(const plan::AnnounceSize& a) const { return kernel.nvmet_.announce_size(a); }
    Status operator()(const plan::RemoveNamespace& a) const {
        return kernel.run_drained(a.device_uuid,
                                  [&] { return kernel.nvmet_.remove_namespace(a.nqn, a.nsid); });
    }
    Status operator()(const plan::SetHostView& a) const { return kernel.nvmet_.set_host_view(a); }
    Status operator()(const plan::AllowHost& a) const {
        return (a.follows_evictions ? kernel.nvmet_.wait_for_evicted(a.nqn, a.host_nqn) : Status())
            .and_then([&] { return kernel.nvmet_.allow_host(a.nqn, a.host_nqn); });
    }
    Status operator()(const plan::DisallowHost& a) const {
        return a.evicts ? kernel.nvmet_.evict_host(a.nqn, a.host_nqn)
                        : kernel.nvmet_.disallow_host(a.nqn, a.host_nqn);
    }
    Status operator()(const plan::CreatePort& a) const { return kernel.nvmet_.create_port(a.port); }
    Status operator()(const plan::RemovePort& a) const { return kernel.nvmet_.remove_port(a.id); }
    Status operator()(const plan::SetAccess& a) const {
        return kernel.nvmet_.set_access(a.port, a.inaccessible);
    }
    Status operator()(const plan::LinkSubsystem& a) const {
        return kernel.nvmet_.device_of(a.nqn)
            .and_then([&](const std::string& uuid) { return kernel.fail_none(uuid); })
            .and_then([&] { return kernel.nvmet_.link(a.port, a.nqn); });
    }
    Status operator()(const plan::UnlinkSubsystem& a) const {
        return kernel.nvmet_.unlink(a.port, a.nqn);
    }
    Status operator()(const plan::Connect& a) const {
        return a.is_preconnect ? kernel.initiator_.preconnect(a.connection)
                               : kernel.initiator_.connect(a.connection);
    }
    Status operator()(const plan::Disconnect& a) const { return kernel.initiator_.disconnect(a); }
    Status operator()(const plan::CreateHead& a) const { return kernel.heads_.create(a); }
    Status operator()(const plan::SetHead& a) const { return kernel.heads_.set(a); }
    Status operator()(const plan::EnableHead& a) const { return kernel.heads_.enable(a); }
    Status operator()(const plan::DisableHead& a) const { return kernel.heads_.disable(a); }
    Status operator()(const plan::RemoveHead& a) const { return kernel.heads_.remove(a); }
    Status operator()(const plan::CreatePath& a) const { return kernel.heads_.create_path(a); }
    Status operator()(const plan::SetPriority& a) const { return kernel.heads_.set_priority(a); }
    Status operator()(const plan::EnablePath& a) const { return kernel.heads_.enable_path(a); }
    Status operator()(const plan::DisablePath& a) const { return kernel.heads_.disable_path(a); }
    Status operator()(const plan::RemovePath& a) const { return kernel.heads_.remove_path(a); }
    Status operator()(const plan::StoreStep auto&) const { return not_a_single_step(); }
};

LinuxKernel::LinuxKernel(DmClient::Clock::duration hung_after)
    : disks_(LinuxDisks::kTimeout, hung_after),
      dm_(hung_after),
      nvmet_(config_fs_, kNvmetRoot),
      heads_(config_fs_, kHeadRoot, "/sys"),
      initiator_("/sys") {
    nvmet_.note_ports_in(kPortsNote);
}

Status LinuxKernel::load_node_modules() {
    return load_module("dm_dnvme").and_then(CommandDevice::load);
}

Status LinuxKernel::check() {
    return dm_.check()
        .and_then([] { return check_target_version(text_of("/sys/module/dm_dnvme/version")); })
        .and_then([this] { return release_exported(); });
}

/// A member's metadata device is wiped on its own only before the member joins a running array.
Status LinuxKernel::wipe(const plan::WipeDm& a) {
    const auto device = dm_.info(a.uuid);
    if (!device)
        return pass(device.error());
    const std::string path = dm_path(device->name);
    const Status tried = plan::is_kind(a.uuid, plan::kRmetaKind) ? try_member(path) : Status();
    return tried ? zero_device(path, a.offset_bytes, a.length_bytes) : tried;
}

Status LinuxKernel::wipe_remote(const plan::WipeRemote& a) {
    return initiator_.with_device(a.logical_disk, [&](const std::string& path) {
        return zero_device(path, a.offset_bytes, a.length_bytes);
    });
}

Result<std::string> LinuxKernel::known_path(const std::string& disk_uuid) const {
    const MutexLock lock(mutex_);
    const auto [first, last] = disk_paths_.equal_range(disk_uuid);
    if (first == last)
        return fail(Code::not_found, fmt::format("disk {} is not on this node", disk_uuid));
    if (std::next(first) != last)
        return found_twice(disk_uuid, first->second);
    return first->second;
}

Result<std::string> LinuxKernel::path_of_disk(const std::string& disk_uuid) {
    if (auto path = known_path(disk_uuid); path && disks_.is_at(disk_uuid, *path))
        return path;
    const auto labelled = disks_.labelled();
    if (!labelled)
        return pass(labelled.error());
    remember(*labelled);
    return known_path(disk_uuid);
}

void LinuxKernel::remember(const std::vector<BlockDevice>& labelled) {
    const MutexLock lock(mutex_);
    disk_paths_.clear();
    for (const BlockDevice& disk : labelled)
        disk_paths_.emplace(disk.label_uuid, disk.path);
}

Result<std::string> LinuxKernel::number_of_head(const std::string& member_uuid) const {
    return heads_.device_of(model::leg_head_dir(member_uuid)).and_then(device_number);
}

/// Resolves only the devices that the table names, because each step of a plan calls this and a
/// large volume has hundreds of devices.
Result<DeviceMap> LinuxKernel::devices_below(const plan::DmDevice& device) {
    DeviceMap devices;
    const auto add = [&](const std::string& reference, const Result<std::string>& number) {
        if (number)
            devices.add(reference, *number);
    };
    for (const plan::DmTarget& target : device.table) {
        for (const std::string& uuid : uuids_in(target.params, "dm"))
            add(plan::dm_reference(uuid), dm_.info(uuid).map(&DmInfo::number));
        for (const std::string& uuid : uuids_in(target.params, "nvme"))
            add(plan::nvme_reference(uuid), initiator_.device_of(uuid).and_then(device_number));
        for (const std::string& uuid : uuids_in(target.params, "head"))
            add(plan::head_reference(uuid), number_of_head(uuid));
        for (const std::string& path : uuids_in(target.params, "dev"))
            add(plan::device_reference(path), device_number(path));
        for (const std::string& uuid : uuids_in(target.params, "disk")) {
            const auto path = path_of_disk(uuid);
            if (!path)
                return pass(path.error());
            add(plan::disk_reference(uuid), device_number(*path));
        }
    }
    return devices;
}

Result<plan::DmDevice> LinuxKernel::with_numbers(const plan::DmDevice& device) {
    for (const plan::Extent& extent : plan::disk_extents(device)) {
        if (Status free =
                wait_for_discards(uuids_in(std::string(extent.disk), "disk").at(0),
                                  extent.offset * model::kSector, extent.length * model::kSector);
            !free)
            return pass(free.error());
    }
    const auto devices = devices_below(device);
    if (!devices)
        return pass(devices.error());
    plan::DmDevice translated = device;
    for (plan::DmTarget& target : translated.table) {
        auto params = to_numbers(target.params, *devices);
        if (!params)
            return pass(params.error());
        target.params = *std::move(params);
    }
    return translated;
}

Status LinuxKernel::check_raid(const std::string& uuid) {
    const auto device = dm_.info(uuid);
    if (!device)
        return pass(device.error());
    plan::DmDevice array{.uuid = uuid, .name = device->name, .table = {}};
    if (Status read = read_status(array, /*has_had_event=*/false); !read)
        return read;
    if (array.raid && array.raid->letters.find(plan::RaidHealth::kFailed) != std::string::npos)
        return fail(Code::conflict,
                    fmt::format("dm-raid has failed some of its members: {}", array.raid->letters));
    return {};
}

std::uint64_t LinuxKernel::ios_done(const std::string& dm_uuid) {
    constexpr std::size_t kReads = 0;
    constexpr std::size_t kWrites = 4;
    const auto device = dm_.info(dm_uuid);
    const std::vector<std::string> numbers =
        device ? split_words(text_of("/sys/dev/block/" + device->number + "/stat"))
               : std::vector<std::string>();
    if (numbers.size() <= kWrites)
        return 0;
    return to_number<std::uint64_t>(numbers[kReads]).value_or(0) +
           to_number<std::uint64_t>(numbers[kWrites]).value_or(0);
}

Status LinuxKernel::run(const plan::Action& action) {
    if (Status done = std::visit(Runner{*this}, action); !done)
        return pass(done.error(), plan::describe(action));
    return {};
}

void LinuxKernel::run_batch(std::span<const plan::Action> steps, const plan::Batch& batch,
                            BatchObserver& observer) {
    run_parallel(
        batch, [&](std::size_t step) { return run(steps[step]); }, observer);
}

Result<std::unique_ptr<Kernel>> open_kernel() {
    if (::geteuid() != 0)
        return fail(Code::precondition, "only root can change the kernel: start dnvmed as root");
    // Errors are ignored: built-in modules need no loading, and the checks below report missing
    // ones.
    (void)load_module("dm-mod");
    (void)load_module("configfs");
    if (Status mounted = mount_configfs(); !mounted)
        return pass(mounted.error());
    auto kernel = std::make_unique<LinuxKernel>();
    if (Status usable = kernel->check(); !usable)
        return pass(usable.error());
    return kernel;
}

}  // namespace dnvme::sys
