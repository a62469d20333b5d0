// SPDX-License-Identifier: Apache-2.0
#include "stream/files.h"

#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <filesystem>

#include <fcntl.h>
#include <fmt/format.h>
#include <linux/fs.h>
#include <sys/ioctl.h>
#include <sys/stat.h>

namespace dnvme::stream {
namespace {

Status check_stream_file(const Fd& fd, const std::string& path) {
    if (!fd.valid())
        return fail_errno(errno, "open " + path);
    if (::isatty(fd.get()) != 0)
        return fail(Code::invalid, "a stream cannot use a terminal: name a file, or use a pipe");
    return {};
}

}  // namespace

Result<Source> open_source(const std::string& path) {
    const auto fd = std::make_shared<Fd>(path == "-" ? ::fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, 0)
                                                     : ::open(path.c_str(), O_RDONLY | O_CLOEXEC));
    if (Status usable = check_stream_file(*fd, path); !usable)
        return pass(usable.error());
    return Source([fd](std::span<char> buffer) -> Result<std::size_t> {
        std::size_t done = 0;
        while (done < buffer.size()) {
            const ssize_t got = ::read(fd->get(), buffer.data() + done, buffer.size() - done);
            if (got < 0)
                return fail_errno(errno, "read the stream");
            if (got == 0)
                break;
            done += static_cast<std::size_t>(got);
        }
        return done;
    });
}

Output::~Output() {
    if (!temporary_.empty())
        ::unlink(temporary_.c_str());
}

Status Output::open(const std::string& path) {
    path_ = path;
    struct stat status {};
    if (path == "-") {
        fd_ = Fd(::fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, 0));
    } else if (::stat(path.c_str(), &status) == 0 && !S_ISREG(status.st_mode)) {
        fd_ = Fd(::open(path.c_str(), O_WRONLY | O_CLOEXEC));
    } else {
        std::error_code unresolved;
        if (const auto target = std::filesystem::canonical(path, unresolved); !unresolved)
            path_ = target;  // a symbolic link must not be replaced
        std::string name = path_ + ".XXXXXX";
        fd_ = Fd(::mkostemp(name.data(), O_CLOEXEC));
        temporary_ = fd_.valid() ? name : "";
    }
    return check_stream_file(fd_, path);
}

Status Output::write(std::string_view bytes) {
    while (!bytes.empty()) {
        const ssize_t written = ::write(fd_.get(), bytes.data(), bytes.size());
        if (written < 0)
            return fail_errno(errno, "write the stream");
        bytes.remove_prefix(static_cast<std::size_t>(written));
    }
    return {};
}

Status Output::publish() {
    if (::fsync(fd_.get()) != 0 && errno != EINVAL)  // a pipe cannot be synchronized
        return fail_errno(errno, "write the stream");
    if (temporary_.empty())
        return {};
    if (::rename(temporary_.c_str(), path_.c_str()) != 0)
        return fail_errno(errno, "write " + path_);
    temporary_.clear();
    const auto parent = ("." / std::filesystem::path(path_)).parent_path();
    const Fd directory(::open(parent.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
    return directory.valid() && ::fsync(directory.get()) == 0 ? Status()
                                                              : fail_errno(errno, "write " + path_);
}

Result<Device> Device::open(const std::string& path, std::uint64_t size_bytes, bool is_writable) {
    Fd fd(::open(path.c_str(), (is_writable ? O_RDWR : O_RDONLY) | O_DIRECT | O_CLOEXEC));
    std::uint64_t actual = 0;
    if (!fd.valid() || ::ioctl(fd.get(), BLKGETSIZE64, &actual) != 0)
        return fail_errno(errno, "open " + path);
    if (actual < size_bytes)
        return fail(Code::internal,
                    fmt::format("{} has {} bytes instead of {}", path, actual, size_bytes));
    return Device(std::move(fd), path);
}

Result<std::string_view> Device::read(std::uint64_t offset, std::size_t length) {
    errno = EIO;  // for a short transfer
    const ssize_t got =
        ::pread(fd_.get(), buffer_->bytes.data(), length, static_cast<off_t>(offset));
    return check(got == static_cast<ssize_t>(length), "read", offset).map([&] {
        return std::string_view(buffer_->bytes.data(), length);
    });
}

Status Device::write(const Extent& extent) {
    if (extent.data.empty()) {
        const std::array range{extent.offset, extent.length};
        return check(::ioctl(fd_.get(), BLKZEROOUT, range.data()) == 0, "zero", extent.offset);
    }
    const std::size_t length = extent.data.copy(buffer_->bytes.data(), kMaxPayload);
    errno = EIO;  // for a short transfer
    const ssize_t written =
        ::pwrite(fd_.get(), buffer_->bytes.data(), length, static_cast<off_t>(extent.offset));
    return check(written == std::ssize(extent.data), "write", extent.offset);
}

Status Device::flush() {
    return ::fsync(fd_.get()) == 0 ? Status() : fail_errno(errno, "flush " + path_);
}

Status Device::check(bool succeeded, const char* verb, std::uint64_t offset) const {
    const int reason = errno;
    return succeeded ? Status()
                     : fail_errno(reason, fmt::format("{} {} at byte {}", verb, path_, offset));
}

}  // namespace dnvme::stream
