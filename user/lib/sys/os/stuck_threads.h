// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <filesystem>
#include <string>

/// Handles threads that outlive their daemon. A thread that is blocked on I/O cannot be killed, and
/// its process keeps all files and locks until the thread ends. A gate may hold that I/O until the
/// next daemon decides about it, so the next daemon must not wait for the process to exit.
///
/// The next daemon takes over if the remaining threads only read or run steps that may be abandoned
/// (sys/os/slow_steps.h). It starts no step with the same name until the stuck thread has ended.
/// Otherwise a write of the dead daemon could overwrite its own.
namespace dnvme::sys {

/// While this object exists, the thread's name identifies the slow step that the thread is running.
class StepMark {
  public:
    explicit StepMark(const std::string& step);
    StepMark(const StepMark&) = delete;
    StepMark& operator=(const StepMark&) = delete;
    ~StepMark();

  private:
    std::array<char, 16> name_before_{};
};

/// Returns true if the daemon with the /proc directory @p process is dead and all its remaining
/// work has a StepMark. has_stuck_thread() then reports these steps. Returns false in case of
/// doubt. Thread-safe.
bool adopt_stuck_threads(const std::filesystem::path& process);

/// Whether a dead daemon is still running @p step, or a step whose name has the same CRC-32.
/// Thread-safe.
bool has_stuck_thread(const std::string& step);

}  // namespace dnvme::sys
