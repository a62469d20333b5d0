// SPDX-License-Identifier: Apache-2.0
#include "sys/transport/settling.h"

#include <algorithm>

namespace dnvme::sys {

void Settling::begin(Time now) {
    if (now >= last_poll_ + kAnswer) {
        answers_due_.reset();
        identified_by_.reset();
    }
    quiet_at_ = now;
    end_ = now + 2 * time_;
}

bool Settling::waits_for(const Connecting& hosts, Time now) {
    last_poll_ = now;
    if (hosts.is_unanswered && !answers_due_)
        answers_due_ = now + kAnswer + time_;
    const bool is_due = hosts.is_unanswered && now < answers_due_;
    if (is_due)
        end_ = now + 2 * time_;
    const bool has_unidentified = hosts.unidentified_idle_time < time_;
    if (has_unidentified && !identified_by_)
        identified_by_ = now + time_;
    if (is_due || hosts.idle_time < time_ || (has_unidentified && now < identified_by_))
        quiet_at_ = now + kQuiet;
    return now < std::min(quiet_at_, end_);
}

}  // namespace dnvme::sys
