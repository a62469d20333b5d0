// SPDX-License-Identifier: Apache-2.0
#include "agent/space_meter.h"

#include "plan/layers/thin/thin.h"

namespace dnvme::daemon {

void SpaceMeter::refresh(const plan::KernelState& actual) {
    constexpr std::chrono::milliseconds kLongestRound{500};
    constexpr int kIdleFactor = 20;
    const auto began = clock_();
    if (began < due_) {
        return;
    }
    std::erase_if(readings_, [&](const auto& entry) { return !actual.dm.contains(entry.first); });
    auto next = actual.dm.upper_bound(last_);
    for (; next != actual.dm.end() && clock_() < began + kLongestRound; ++next) {
        last_ = next->first;
        if (!plan::is_kind(last_, plan::kPoolKind, plan::kThinKind)) {
            continue;
        }
        if (auto used = kernel_.space_used(last_)) {
            readings_[last_] = *std::move(used);
        }
    }
    if (next == actual.dm.end()) {
        last_.clear();
    }
    due_ = clock_() + kIdleFactor * (clock_() - began);
}

}  // namespace dnvme::daemon
