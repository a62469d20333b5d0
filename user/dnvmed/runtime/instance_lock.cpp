// SPDX-License-Identifier: Apache-2.0
// Each daemon locks the byte at the offset of its pid, and then checks for locks on other bytes.
#include "runtime/instance_lock.h"

#include <cerrno>
#include <limits>

#include <fcntl.h>
#include <fmt/format.h>
#include <spdlog/spdlog.h>
#include <unistd.h>

#include "sys/os/stuck_threads.h"

namespace dnvme::daemon {

namespace {

struct flock bytes_to_lock(off_t begin, off_t end) {
    return {.l_type = F_WRLCK,
            .l_whence = SEEK_SET,
            .l_start = begin,
            .l_len = end - begin,
            .l_pid = 0};
}

/// F_GETLK returns an arbitrary holder in the range, so the ranges on both sides are checked again.
Status adopt_from_holders(int fd, const std::string& path, off_t begin, off_t end) {
    if (begin >= end) {
        return {};
    }
    struct flock held = bytes_to_lock(begin, end);
    if (fcntl(fd, F_GETLK, &held) != 0) {
        return fail_errno(errno, "find the holder of " + path);
    }
    if (held.l_type == F_UNLCK) {
        return {};
    }
    if (held.l_len != 1 || !sys::adopt_stuck_threads(fmt::format("/proc/{}", held.l_pid))) {
        return fail(Code::precondition,
                    fmt::format("another dnvmed (process {}) is running and holds {}: stop it "
                                "first; if it cannot be killed, it is blocked on a disk",
                                held.l_pid, path));
    }
    spdlog::warn("{}: process {} has exited, but a thread is stuck in the kernel: continuing", path,
                 held.l_pid);
    return adopt_from_holders(fd, path, begin, held.l_start).and_then([&] {
        return adopt_from_holders(fd, path, held.l_start + 1, end);
    });
}

}  // namespace

Status take_instance_lock(const std::string& path) {
    const int fd = open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
    if (fd < 0) {
        return fail_errno(errno, "open lock file " + path);
    }
    struct flock own = bytes_to_lock(getpid(), getpid() + 1);
    Status taken = fcntl(fd, F_SETLK, &own) == 0
                       ? adopt_from_holders(fd, path, 0, std::numeric_limits<pid_t>::max())
                       : fail_errno(errno, "lock " + path);
    if (!taken) {
        close(fd);
    }
    return taken;
}

}  // namespace dnvme::daemon
