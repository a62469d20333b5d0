// SPDX-License-Identifier: Apache-2.0
// Makes threads late, as a busy machine does now and then, so that a race shows in minutes and not
// once in a month. For LD_PRELOAD:
//
//   DNVME_TEST_LATE=test     the main thread of a test is late
//   DNVME_TEST_LATE=daemons  its other threads are, and all of a dnvmed
//
// A test is a program whose name ends in "_test". Other programs are left alone, such as ctest and
// etcd, and so is one that has started no thread.
#include <atomic>
#include <cerrno>
#include <chrono>
#include <cstdlib>
#include <string_view>
#include <thread>

#include <dlfcn.h>
#include <pthread.h>
#include <unistd.h>

namespace {

/// Before a thread starts, as for a request.
constexpr unsigned kLongestStartMs = 400;
/// Before a lock is taken, a pause is of 1, 2, 4 ... 256 ms: far less than a lease.
constexpr unsigned kLengthsOfPauses = 9;
constexpr unsigned kLocksToAPause = 4;
/// Threads of daemons take 1, 2, 4 ... 64 times as many, so that one lags behind another for good.
constexpr unsigned kPacesOfDaemons = 7;

std::atomic<bool> has_threads = false;
/// Who pauses with one makes the others late as well.
thread_local int locks_held = 0;

/// Of this thread, as DNVME_TEST_LATE has it.
std::string_view role() {
    const std::string_view program = program_invocation_short_name;
    if (program.ends_with("_test")) {
        return gettid() == getpid() ? "test" : "daemons";
    }
    return program.starts_with("dnvmed") ? "daemons" : "others";
}

bool is_late() {
    const char* who = secure_getenv("DNVME_TEST_LATE");
    return who != nullptr && who == role();
}

bool is_time_for_a_pause() {
    thread_local const unsigned pace = role() == "test" ? 0 : arc4random_uniform(kPacesOfDaemons);
    return arc4random_uniform(kLocksToAPause << pace) == 0;
}

void pause_for(unsigned ms) {
    const int before = errno;
    std::this_thread::sleep_for(std::chrono::milliseconds(ms));
    errno = before;
}

template <class Function>
Function* of_libc(Function& /*ours*/, const char* name) {
    return reinterpret_cast<Function*>(dlsym(RTLD_NEXT, name));
}

}  // namespace

int pthread_create(pthread_t* thread, const pthread_attr_t* attr, void* (*routine)(void*),
                   void* arg) noexcept {
    static auto* const create = of_libc(pthread_create, __func__);
    has_threads = true;
    if (is_late() && role() == "test") {
        pause_for(arc4random_uniform(kLongestStartMs));
    }
    return create(thread, attr, routine, arg);
}

int pthread_mutex_lock(pthread_mutex_t* mutex) noexcept {
    static auto* const lock = of_libc(pthread_mutex_lock, __func__);
    if (locks_held++ == 0 && has_threads && is_late() && is_time_for_a_pause()) {
        pause_for(1U << arc4random_uniform(kLengthsOfPauses));
    }
    return lock(mutex);
}

int pthread_mutex_unlock(pthread_mutex_t* mutex) noexcept {
    static auto* const unlock = of_libc(pthread_mutex_unlock, __func__);
    if (locks_held > 0) {  // those of pthread_mutex_trylock() are not counted
        --locks_held;
    }
    return unlock(mutex);
}
