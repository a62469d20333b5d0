// SPDX-License-Identifier: Apache-2.0
#include "sys/blockdev/discard_lock.h"

#include <cerrno>
#include <chrono>
#include <thread>

#include <fcntl.h>

#include "sys/os/kernel_error.h"

namespace dnvme::sys {
namespace {

std::string lock_path(const std::string& disk_uuid) {
    return "/run/dnvme/discard-" + disk_uuid;
}

struct flock range_lock(std::uint64_t offset, std::uint64_t length) {
    struct flock lock {};
    lock.l_type = F_WRLCK;
    lock.l_whence = SEEK_SET;
    lock.l_start = static_cast<off_t>(offset);
    lock.l_len = static_cast<off_t>(length);
    return lock;
}

}  // namespace

Result<Fd> lock_for_discard(const std::string& disk_uuid, std::uint64_t offset,
                            std::uint64_t length) {
    const std::string path = lock_path(disk_uuid);
    Fd file(::open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, S_IRUSR | S_IWUSR));
    struct flock lock = range_lock(offset, length);
    if (!file.valid() || ::fcntl(file.get(), F_OFD_SETLK, &lock) != 0)
        return refused(errno, "lock " + path);
    return file;
}

Status wait_for_discards(const std::string& disk_uuid, std::uint64_t offset, std::uint64_t length) {
    constexpr std::chrono::seconds kTimeout{5};
    constexpr std::chrono::milliseconds kPause{5};
    const std::string path = lock_path(disk_uuid);
    const Fd file(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
    if (!file.valid())
        return errno == ENOENT ? Status() : refused(errno, "open " + path);
    const auto end = std::chrono::steady_clock::now() + kTimeout;
    for (; std::chrono::steady_clock::now() < end; std::this_thread::sleep_for(kPause)) {
        struct flock lock = range_lock(offset, length);
        if (::fcntl(file.get(), F_OFD_GETLK, &lock) != 0)
            return refused(errno, "test the lock of " + path);
        if (lock.l_type == F_UNLCK)
            return {};
    }
    return fail(Code::unavailable,
                "disk " + disk_uuid + " is still discarding that space: dnvmed will retry");
}

}  // namespace dnvme::sys
