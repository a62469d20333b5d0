// SPDX-License-Identifier: Apache-2.0
#include "runtime/memory_protection.h"

#include <cerrno>
#include <span>
#include <string_view>

#include <fcntl.h>
#include <link.h>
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

/// Reads in the segments of the program or of one library. Returns 0 or the error number.
int lock_segments(dl_phdr_info* object, std::size_t /*size*/, void* /*data*/) {
    for (const auto& segment : std::span(object->dlpi_phdr, object->dlpi_phnum)) {
        // NOLINTNEXTLINE(performance-no-int-to-ptr): the loader reports addresses as integers
        const auto* start = reinterpret_cast<const void*>(object->dlpi_addr + segment.p_vaddr);
        if (segment.p_type == PT_LOAD && ::mlock(start, segment.p_memsz) != 0) {
            return errno;
        }
    }
    return 0;
}

/// All code is loaded now. Heap and stacks are locked only as they are used, because mimalloc 3
/// reserves 1 GiB of address space at the start.
Status lock_all_memory() {
    drop_finite_lock_limit();
    const int error = ::mlockall(MCL_CURRENT | MCL_FUTURE | MCL_ONFAULT) == 0
                          ? ::dl_iterate_phdr(lock_segments, nullptr)
                          : errno;
    if (error != 0) {
        return fail_errno(error, "lock the daemon's memory (needs CAP_IPC_LOCK)");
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
