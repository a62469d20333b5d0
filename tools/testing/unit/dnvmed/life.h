// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>

#include "base/result.h"

namespace dnvme::daemon {

/// How many steps a daemon still has to live: writes to the store and actions in the kernel.
class Life {
  public:
    explicit Life(int steps) : steps_(steps) {}

    /// Fails once it is dead. In any thread.
    Status step() { return steps_-- > 0 ? Status() : fail(Code::internal, "dead"); }
    /// From now on.
    void grant(int steps) { steps_ = steps; }
    [[nodiscard]] bool is_dead() const { return steps_ < 0; }

  private:
    std::atomic<int> steps_;
};

}  // namespace dnvme::daemon
