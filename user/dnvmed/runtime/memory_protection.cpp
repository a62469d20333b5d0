// SPDX-License-Identifier: Apache-2.0
#include "runtime/memory_protection.h"

#include <cerrno>
#include <string_view>

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <unistd.h>

#include "base/fd.h"

namespace dnvme::daemon {

namespace {

/// With a finite limit and without CAP_IPC_LOCK, mlockall() could succeed and make later
/// allocations fail. A limit of 0 makes it fail at once instead.
void drop_finite_lock_limit() {
    rlimit limit{};
    if (::getrlimit(RLIMIT_MEMLOCK, &limit) == 0 && limit.rlim_cur != RLIM_INFINITY) {
        limit.rlim_cur = 0;
        ::setrlimit(RLIMIT_MEMLOCK, &limit);
    }
}

/// All code is loaded now. Later mappings, mostly thread stacks, are locked as they are used.
Status lock_all_memory() {
    drop_finite_lock_limit();
    if (::mlockall(MCL_CURRENT) != 0 || ::mlockall(MCL_FUTURE | MCL_ONFAULT) != 0) {
        return fail_errno(errno, "lock the daemon's memory (needs CAP_IPC_LOCK)");
    }
    return {};
}

Status become_io_flusher() {
    if (::prctl(PR_SET_IO_FLUSHER, 1UL, 0UL, 0UL, 0UL) != 0) {
        return fail_errno(errno, "set PR_SET_IO_FLUSHER (needs CAP_SYS_RESOURCE)");
    }
    return {};
}

Status exempt_from_oom_killer() {
    constexpr std::string_view kNeverKill = "-1000";
    const Fd file(::open("/proc/self/oom_score_adj", O_WRONLY | O_CLOEXEC));
    if (!file.valid() || ::write(file.get(), kNeverKill.data(), kNeverKill.size()) < 0) {
        return fail_errno(errno, "set oom_score_adj (needs CAP_SYS_RESOURCE)");
    }
    return {};
}

}  // namespace

std::vector<Error> protect_from_memory_pressure() {
    std::vector<Error> errors;
    for (const Status& set : {lock_all_memory(), become_io_flusher(), exempt_from_oom_killer()}) {
        if (!set) {
            errors.push_back(set.error());
        }
    }
    return errors;
}

}  // namespace dnvme::daemon
