// SPDX-License-Identifier: Apache-2.0
#include "leader/clocks.h"

namespace dnvme::daemon {

namespace {

/// How many seconds @p reported lies outside the range that a correct clock could have reported.
std::int64_t error_of(std::int64_t reported, std::int64_t earliest, std::int64_t latest) {
    if (reported > latest + Clocks::kToleranceS) {
        return reported - latest;
    }
    if (reported < earliest - Clocks::kToleranceS) {
        return reported - earliest;
    }
    return 0;
}

}  // namespace

void Clocks::poll(const store::Statuses& statuses, const std::string& self,
                  std::int64_t now_unix_s) {
    // The local clock was set back, so the earlier measurements are invalid.
    if (now_unix_s < last_poll_) {
        *this = Clocks();
    }
    const auto is_gone = [&](const auto& entry) { return !statuses.online.contains(entry.first); };
    std::erase_if(reported_, is_gone);
    std::erase_if(wrong_, is_gone);
    for (const auto& [node, status] : statuses.online) {
        const std::int64_t reported = status.reported_unix_s();
        if (node == self || reported == 0 ||
            (reported_.contains(node) && reported_.at(node) == reported)) {
            continue;
        }
        reported_[node] = reported;
        const std::int64_t error = error_of(reported, last_poll_, now_unix_s);
        wrong_.erase(node);
        if (error != 0) {
            wrong_[node] = error;
        }
    }
    last_poll_ = now_unix_s;
}

}  // namespace dnvme::daemon
