// SPDX-License-Identifier: Apache-2.0
#include "sys/blockdev/disks.h"

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <system_error>
#include <utility>

#include <fcntl.h>
#include <fmt/format.h>
#include <linux/fs.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "model/layout.h"
#include "sys/blockdev/block_users.h"
#include "sys/blockdev/discard_lock.h"
#include "sys/blockdev/raw_disk.h"
#include "sys/blockdev/signatures.h"
#include "sys/blockdev/zero.h"
#include "sys/dm/dm_names.h"
#include "sys/os/config_fs.h"
#include "sys/os/kernel_error.h"
#include "sys/os/stuck_threads.h"
#include "sys/os/text_file.h"
#include "sys/os/thread_pool.h"

namespace dnvme::sys {
namespace {

namespace fs = std::filesystem;

Result<Fd> open_device(const std::string& path, int flags) {
    Fd device(::open(path.c_str(), flags | O_CLOEXEC));
    if (!device.valid())
        return refused(errno, "open " + path);
    return device;
}

Result<std::optional<DiskLabel>> label_on(int fd, const std::string& path) {
    LabelBlock block{};
    const ssize_t got = ::pread(fd, block.data(), block.size(), 0);
    if (got < 0)
        return refused(errno, "read label of " + path);
    auto label = decode_label(std::span(block).first(static_cast<std::size_t>(got)));
    if (!label)
        return pass(label.error(), path);
    return label;
}

/// A disk without file system or partition may still be open exclusively: btrfs on several disks,
/// an iSCSI or NVMe target, a virtual machine's manager.
bool held_exclusively(const std::string& path) {
    const Fd device(::open(path.c_str(), O_RDONLY | O_EXCL | O_CLOEXEC));
    return !device.valid() && errno == EBUSY;
}

std::string user_of(const std::string& path, const std::string& number) {
    std::string user = BlockUsers().user_of(number);
    if (user.empty() && held_exclusively(path))
        user = "held by another program or part of the kernel";
    return user;
}

Result<std::uint64_t> size_of(int fd, const std::string& path) {
    std::uint64_t bytes = 0;
    if (::ioctl(fd, BLKGETSIZE64, &bytes) != 0)
        return refused(errno, "size of " + path);
    return bytes;
}

Result<BlockDevice> read_device(int fd, const std::string& path) {
    const auto size = size_of(fd, path);
    const auto label = label_on(fd, path);
    if (!size || !label)
        return pass(!size ? size.error() : label.error());
    BlockDevice disk;
    disk.path = path;
    disk.size_bytes = *size;
    if (::ioctl(fd, BLKSSZGET, &disk.sector_bytes) != 0)
        return refused(errno, "size of the sectors of " + path);
    (void)::ioctl(fd, BLKGETDISKSEQ, &disk.instance);  // Linux has it since 5.15
    if (*label) {
        disk.label_uuid = (*label)->disk_uuid;
        disk.label_cluster = (*label)->cluster_uuid;
    }
    return disk;
}

/// A device with an unreadable label is unusable. It is reported as missing, and inspect() gives
/// the reason.
std::optional<BlockDevice> read_labelled(const std::string& path) {
    const StepMark mark(path);
    const auto device = open_device(path, O_RDONLY);
    auto disk = device ? read_device(device->get(), path) : pass(device.error());
    return disk && !disk->label_uuid.empty() ? std::optional(*std::move(disk)) : std::nullopt;
}

/// Returns a BlockDevice::fault_reason. The label scan reports devices that cannot be opened.
std::string try_disk(const std::string& path) {
    const StepMark mark(path);
    const auto device = open_device(path, O_RDONLY | O_DIRECT);
    alignas(kLabelBytes) LabelBlock block{};
    if (!device || ::pread(device->get(), block.data(), block.size(), 0) >= 0)
        return "";
    return "it returns I/O errors: " + std::generic_category().message(errno);
}

Result<Fd> open_free(const std::string& path) {
    auto device = open_device(path, O_RDWR | O_EXCL);
    if (device || device.error().sys_errno() != EBUSY)
        return device;
    const auto number = device_number(path);
    return refused(EBUSY, fmt::format("{} is {}", path, number ? user_of(path, *number) : "held"));
}

Status write_block(int fd, const std::string& path, const LabelBlock& block) {
    if (::pwrite(fd, block.data(), block.size(), 0) != static_cast<ssize_t>(block.size()))
        return refused(errno, "write label of " + path);
    if (::fsync(fd) != 0)
        return refused(errno, "flush " + path);
    return {};
}

/// Whether this is a dm device of dnvme, or a namespace that dnvme exports.
bool is_ours(const fs::path& entry) {
    return entry.filename().string().starts_with("dm-")
               ? text_of(entry / "dm/uuid").starts_with("DNVME-")
               : text_of(entry / "device/model") == "dnvme";
}

/// Whether a read could block until a path serves, which may never happen or depend on this daemon.
/// This applies to heads of nvme-mpath-ext, to dnvme volumes, and to partitions and devices on
/// them.
bool waits_for_a_path(const fs::path& entry) {
    if (entry.filename().string().starts_with("nvmemp") || is_ours(entry))
        return true;
    std::error_code error;
    if (fs::exists(entry / "partition", error))
        return waits_for_a_path(fs::canonical(entry, error).parent_path());
    for (const auto& below : fs::directory_iterator(entry / "slaves", error)) {
        if (waits_for_a_path(below.path()))
            return true;
    }
    return false;
}

/// The names of dnvme's dm devices under /sys/class/block. A large volume has hundreds, and one
/// query returns them all.
std::set<std::string> own_devices() {
    std::set<std::string> own;
    if (const auto names = list_dm_names()) {
        for (const DmName& device : *names) {
            if (!uuid_of_name(device.name).empty())
                own.insert(fmt::format("dm-{}", minor(device.number)));
        }
    }
    return own;
}

/// Whether this is a multipath path or an md member. A label on it belongs to the device above.
bool is_part_of_another(const fs::path& entry) {
    std::error_code error;
    return std::ranges::any_of(fs::directory_iterator(entry / "holders", error),
                               [](const auto& above) {
                                   return above.path().filename().string().starts_with("md") ||
                                          text_of(above.path() / "dm/uuid").starts_with("mpath-");
                               });
}

/// The tests that exclude the most devices come first, because a node may have hundreds of remote
/// members.
bool may_be_labelled(const fs::path& entry) {
    const std::string name = entry.filename();
    return !name.starts_with("zram") && !name.starts_with("ram") && !waits_for_a_path(entry) &&
           text_of(entry / "size") != "0" && text_of(entry / "dm/suspended") != "1" &&
           !is_part_of_another(entry);
}

}  // namespace

Result<std::string> device_number(const std::string& path) {
    struct stat node {};
    if (::stat(path.c_str(), &node) != 0)
        return refused(errno, "disk " + path);
    if (!S_ISBLK(node.st_mode))
        return fail(Code::invalid, path + " is not a block device");
    return fmt::format("{}:{}", major(node.st_rdev), minor(node.st_rdev));
}

std::vector<std::string> label_candidates(const std::set<std::string>& own,
                                          const std::string& root) {
    const fs::path all = fs::path(root) / "sys/class/block";
    std::vector<std::string> names = ConfigFs::list(all).value_or(std::vector<std::string>());
    std::erase_if(names, [&](const std::string& name) {
        return own.contains(name) || !may_be_labelled(all / name);
    });
    return names;
}

Result<BlockDevice> LinuxDisks::inspect(const std::string& path) {
    const auto number = device_number(path);
    if (!number)
        return pass(number.error());
    std::error_code gone;
    if (waits_for_a_path(fs::canonical("/sys/dev/block/" + *number, gone)))
        return fail(Code::invalid, path +
                                       " is part of a dnvme volume, or is stacked on a volume or a "
                                       "head: it cannot be used as a disk");
    const auto device = open_device(fs::canonical(path), O_RDONLY);
    if (!device)
        return pass(device.error());
    auto disk = read_device(device->get(), fs::canonical(path));
    if (!disk)
        return pass(disk.error());
    auto signature = find_signature(device->get(), disk->path);
    if (!signature)
        return pass(signature.error());
    disk->in_use = user_of(disk->path, *number);
    disk->signature = *std::move(signature);
    return disk;
}

void LinuxDisks::Trial::go_on(const std::string& path, Time::duration hung_after) {
    const auto now = std::chrono::steady_clock::now();
    if (reading.valid() && reading.wait_until(now) == std::future_status::ready) {
        fault_reason = reading.get();
        is_unresponsive = false;
    }
    if (reading.valid() && now - began >= hung_after) {
        fault_reason = "it does not answer";
        is_unresponsive = true;
    }
    if (!reading.valid() && now - began >= kTrialPause) {
        reading = run_in_pool([path] { return try_disk(path); });
        began = now;
    }
}

void LinuxDisks::Probe::begin(const std::string& name, std::chrono::milliseconds timeout) {
    const auto now = std::chrono::steady_clock::now();
    wait_until(now);
    if (!reading.valid()) {
        reading = run_in_pool([name] { return read_labelled("/dev/" + name); });
        until = now + timeout;
    }
}

void LinuxDisks::Probe::wait_until(Time time) {
    if (reading.valid() && reading.wait_until(time) == std::future_status::ready)
        found = reading.get();
}

Result<std::vector<BlockDevice>> LinuxDisks::labelled() {
    const MutexLock lock(mutex_);
    auto before = std::exchange(probes_, {});
    for (const std::string& name : label_candidates(own_devices())) {
        Probe& probe = probes_[name] = std::move(before[name]);
        probe.begin(name, timeout_);
    }
    std::vector<BlockDevice> found;
    for (auto& [name, probe] : probes_) {
        probe.wait_until(probe.until);
        if (!probe.found) {
            probe.trial = {};
            continue;
        }
        probe.trial.go_on(probe.found->path, hung_after_);
        found.emplace_back(*probe.found).fault_reason = probe.trial.fault_reason;
        found.back().is_unresponsive = probe.trial.is_unresponsive;
    }
    return found;
}

bool LinuxDisks::is_at(const std::string& disk_uuid, const std::string& path) {
    const MutexLock lock(mutex_);
    const std::string name = fs::path(path).filename();
    Probe& probe = probes_[name];
    probe.begin(name, timeout_);
    probe.wait_until(probe.until);
    return probe.found && probe.found->label_uuid == disk_uuid;
}

Status LinuxDisks::write_label(const std::string& path, const std::string& disk_uuid,
                               const std::string& cluster_uuid) {
    const auto device = open_free(path);
    if (!device)
        return pass(device.error(), "write label");
    const auto size = size_of(device->get(), path);
    if (!size)
        return pass(size.error(), "write label");
    const auto block = encode_label({disk_uuid, cluster_uuid, *size});
    if (!block)
        return pass(block.error());
    if (Status wiped = wipe_signatures(device->get(), path); !wiped)
        return pass(wiped.error(), "write label");
    if (Status zeroed = write_zeroes(device->get(), path, 0, model::kDiskDataOffset); !zeroed)
        return pass(zeroed.error(), "write label");
    return write_block(device->get(), path, *block);
}

Status LinuxDisks::clear_label(const std::string& path, const std::string& disk_uuid) {
    const auto device = open_free(path);
    if (!device)
        return pass(device.error(), "clear label");
    const auto label = label_on(device->get(), path);
    if (!label)
        return pass(label.error(), "clear label");
    if (!*label)
        return {};
    if ((*label)->disk_uuid != disk_uuid)
        return fail(Code::precondition, fmt::format("clear label: {} is disk {}, not disk {}", path,
                                                    (*label)->disk_uuid, disk_uuid));
    return write_zeroes(device->get(), path, 0, model::kDiskDataOffset);
}

std::shared_ptr<RawDisk> LinuxDisks::raw(const BlockDevice& disk) {
    return std::make_shared<LinuxRawDisk>(disk.path, disk.label_uuid);
}

Result<std::function<Status()>> LinuxDisks::prepare_discard(const BlockDevice& disk,
                                                            std::uint64_t offset,
                                                            std::uint64_t length) {
    auto lock = lock_for_discard(disk.label_uuid, offset, length);
    if (!lock)
        return pass(lock.error());
    return [disk, offset, length, lock = std::make_shared<Fd>(*std::move(lock))] {
        const Fd held = std::move(*lock);
        return LinuxRawDisk(disk.path, disk.label_uuid).discard(offset, length);
    };
}

}  // namespace dnvme::sys
