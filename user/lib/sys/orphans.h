// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <filesystem>
#include <string>

/// Steps that outlive their daemon. A thread that waits for I/O cannot be killed, and until it ends
/// its process keeps all files and locks. That I/O may be held by a gate, for the next daemon to
/// decide about: so that one must not wait for the end.
///
/// It goes on where the dead one would have: if all that is left are steps which may be left alone
/// (sys/slow_steps.h), and reads. It begins no step of the same name before such an orphan has
/// ended, or a write of the dead one could land after its own.
namespace dnvme::sys {

/// While it lives, the name of this thread says that it is in such a step, and in which.
class StepMark {
  public:
    explicit StepMark(const std::string& step);
    StepMark(const StepMark&) = delete;
    StepMark& operator=(const StepMark&) = delete;
    ~StepMark();

  private:
    std::array<char, 16> name_before_{};
};

/// Whether another daemon, of folder @p process in /proc, is dead, and all that it still has under
/// way has a StepMark. Then has_orphan() knows these from now on. In doubt false. Any thread.
bool adopt_orphans(const std::filesystem::path& process);

/// Whether a dead daemon is still in @p step, or in one whose name has the same CRC-32. Any thread.
bool has_orphan(const std::string& step);

}  // namespace dnvme::sys
