// SPDX-License-Identifier: Apache-2.0
#include "sys/blockdev/raw_disk.h"

#include <array>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <vector>

#include <fcntl.h>
#include <linux/fs.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "base/number.h"
#include "base/words.h"
#include "model/layout.h"
#include "sys/blockdev/disk_label.h"
#include "sys/os/kernel_error.h"
#include "sys/os/text_file.h"

namespace dnvme::sys {
namespace {

struct alignas(RawDisk::kBlockBytes) AlignedBlock {
    LabelBlock bytes{};
};
static_assert(sizeof(AlignedBlock) == RawDisk::kBlockBytes);

Status check_transfer(ssize_t done, std::size_t length, const std::string& what) {
    return done == static_cast<ssize_t>(length) ? Status() : refused(done < 0 ? errno : EIO, what);
}

}  // namespace

Result<Fd> LinuxRawDisk::open(int flags) const {
    Fd device(::open(path_.c_str(), flags | O_DIRECT | O_CLOEXEC));
    if (!device.valid())
        return refused(errno, "open " + path_);
    const std::string what = "read the label of " + path_;
    AlignedBlock first;
    if (Status read =
            check_transfer(::pread(device.get(), &first, sizeof first, 0), sizeof first, what);
        !read)
        return pass(read.error());
    const auto label = decode_label(first.bytes);
    if (!label || !*label || (*label)->disk_uuid != disk_uuid_)
        return fail(Code::precondition, path_ + " is no longer disk " + disk_uuid_);
    return device;
}

Result<std::string> LinuxRawDisk::read(std::uint64_t offset, std::size_t length) {
    const std::string what = "read " + path_;
    std::vector<AlignedBlock> blocks(length / kBlockBytes);
    return open(O_RDONLY)
        .and_then([&](const Fd& device) {
            return check_transfer(::pread(device.get(), blocks.data(), blocks.size() * kBlockBytes,
                                          static_cast<off_t>(offset)),
                                  length, what);
        })
        .map([&] { return std::string(reinterpret_cast<const char*>(blocks.data()), length); });
}

Status LinuxRawDisk::write(std::uint64_t offset, std::string_view data) {
    const std::string what = "write " + path_;
    std::vector<AlignedBlock> blocks(data.size() / kBlockBytes);
    const std::size_t length = blocks.size() * kBlockBytes;
    std::memcpy(static_cast<void*>(blocks.data()), data.data(), length);
    const auto write_to = [&](const Fd& device) {
        return check_transfer(
            ::pwrite(device.get(), blocks.data(), length, static_cast<off_t>(offset)), data.size(),
            what);
    };
    if (writer_.valid())
        return write_to(writer_);
    return open(O_RDWR | O_DSYNC).and_then([&](Fd device) {
        return write_to(stays_open_ ? writer_ = std::move(device) : device);
    });
}

Status LinuxRawDisk::discard(std::uint64_t offset, std::uint64_t length) const {
    return open(O_RDWR).and_then([&](const Fd& device) -> Status {
        std::array range{offset, length};
        if (::ioctl(device.get(), BLKDISCARD, range.data()) != 0 && errno != EOPNOTSUPP)
            return refused(errno, "discard on " + path_);
        return {};
    });
}

/// See Documentation/block/stat.rst in Linux.
std::optional<std::uint64_t> LinuxRawDisk::written_bytes() {
    constexpr std::size_t kWrittenSectors = 6;
    const auto fields =
        split_words(text_of("/sys/class/block" / std::filesystem::path(path_).filename() / "stat"));
    const auto sectors = fields.size() > kWrittenSectors
                             ? to_number<std::uint64_t>(fields[kWrittenSectors])
                             : std::nullopt;
    return sectors ? std::optional(*sectors * model::kSector) : std::nullopt;
}

}  // namespace dnvme::sys
