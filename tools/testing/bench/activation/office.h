// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <cstdint>
#include <map>

#include "sys/nvmet/command_device.h"
#include "targets.h"

namespace dnvme::bench {

/// Answers Set Namespace Active for both targets: at once, or as one whose changes take a while,
/// who says "in progress" meanwhile.
class Office {
  public:
    using Clock = std::chrono::steady_clock;

    Office(sys::CommandDevice device, std::chrono::milliseconds busy)
        : device_(std::move(device)), busy_(busy) {}

    /// Returns when something has gone wrong.
    Status serve();

  private:
    [[nodiscard]] int until_next() const;
    Status finish_due();
    Status answer_waiting();
    Result<plan::ActivationAnswer> answer(const plan::ActivationCommand& command);
    Result<plan::ActivationAnswer> activate(std::uint32_t nsid, char side);

    struct Change {
        char side;
        Clock::time_point due;
    };
    sys::CommandDevice device_;
    const std::chrono::milliseconds busy_;
    Targets targets_;
    std::map<std::uint32_t, Change> changes_;  ///< in progress, by NSID
};

}  // namespace dnvme::bench
