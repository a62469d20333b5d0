// SPDX-License-Identifier: Apache-2.0
#include "agent/member_watch.h"

#include <algorithm>
#include <utility>

#include <linux/dm-dnvme.h>

#include "model/failover_timers.h"

namespace dnvme::daemon {

void MemberWatch::follow(Times& since, const std::set<std::string>& now) const {
    std::erase_if(since, [&](const auto& entry) { return !now.contains(entry.first); });
    for (const std::string& member : now) {
        since.try_emplace(member, clock_());
    }
}

std::set<std::string> MemberWatch::older(const Times& since, std::chrono::milliseconds than) const {
    std::set<std::string> members;
    for (const auto& [member, time] : since) {
        if (clock_() - time >= than) {
            members.insert(member);
        }
    }
    return members;
}

std::set<std::string> MemberWatch::outwaited() const {
    std::set<std::string> members;
    for (const auto& [member, start] : fencing_delays_) {
        if (start.reported && clock_() - *start.reported >= start.length) {
            members.insert(member);
        }
    }
    return members;
}

std::set<std::string> MemberWatch::spared() const {
    std::set<std::string> members;
    for (const auto& [member, start] : fencing_delays_) {
        members.insert(member);
    }
    return members;
}

void MemberWatch::note_reported(const std::set<std::string>& spared) {
    for (auto& [member, start] : fencing_delays_) {
        if (!start.reported && spared.contains(member)) {
            start.reported = clock_();
        }
    }
}

plan::MemberHistory MemberWatch::history() const {
    plan::MemberHistory history{.given_up = older(absent_, timeout_),
                                .released = {},
                                .synced = older(synced_, kSynced),
                                .expired = older(unreceipted_, {}),
                                .late = older(absent_, timers::kWinnerTimeout),
                                .outwaited = outwaited()};
    for (const auto& [member, time] : released_) {
        if (clock_() - time < kReleased) {
            history.released.insert(member);
        }
    }
    for (const auto& [member, flaps] : flaps_) {
        if (clock_() < flaps.until) {
            history.flapping.insert(member);
        }
    }
    return history;
}

std::optional<std::chrono::milliseconds> MemberWatch::due(
    std::chrono::steady_clock::time_point judged) const {
    std::optional<std::chrono::milliseconds> first;
    const auto now = clock_();
    const auto inspect = [&](std::chrono::steady_clock::time_point over) {
        const auto left = std::chrono::ceil<std::chrono::milliseconds>(std::max(over, now) - now);
        if (over > judged && (!first || left < *first)) {
            first = left;
        }
    };
    const auto poll = [&](const Times& since, std::chrono::milliseconds than) {
        for (const auto& [member, time] : since) {
            inspect(time + than);
        }
    };
    for (const auto& [member, start] : fencing_delays_) {
        if (start.reported) {
            inspect(*start.reported + start.length);
        }
    }
    for (const auto& [member, flaps] : flaps_) {
        inspect(flaps.until);
    }
    poll(absent_, timeout_);
    poll(synced_, kSynced);
    poll(unreceipted_, {});
    return first;
}

void MemberWatch::note_leases(const plan::KernelState& actual,
                              const std::optional<sys::KernelPart>& part) {
    std::set<std::string> expired;
    for (const auto& [uuid, since] : expired_) {
        if (part && !part->contains(sys::id_of_device(uuid))) {
            expired.insert(uuid);
        }
    }
    for (const auto& [uuid, device] : actual.dm) {
        if (device.leg == DNVME_STATE_EXPIRED) {
            expired.insert(uuid);
        }
    }
    follow(expired_, expired);
}

void MemberWatch::note_record(const plan::RecordMember& record) {
    using v1::LogicalDisk;
    const std::string& member = record.member_uuid;
    if (record.from == LogicalDisk::IN_SYNC || record.to == LogicalDisk::IN_SYNC) {
        flaps_.erase(member);
    } else if (record.to == LogicalDisk::REBUILDING && flaps_.contains(member)) {
        flaps_.at(member).is_tried = true;
    } else if (record.to == LogicalDisk::STALE && record.fault_reason == LogicalDisk::ABSENT) {
        if (Flaps& flaps = flaps_[member]; std::exchange(flaps.is_tried, false)) {
            flaps.until = clock_() + flaps.next_pause;
            flaps.next_pause =
                std::min(std::max(2 * flaps.next_pause, kFirstPause), longest_pause_);
        }
    }
}

void MemberWatch::note(const plan::MemberDecisions& decisions) {
    std::erase_if(flaps_,
                  [&](const auto& entry) { return clock_() - entry.second.until >= kFlapsCount; });
    for (const plan::RecordMember& record : decisions.records) {
        note_record(record);
    }
    follow(absent_, decisions.absent);
    std::erase_if(fencing_delays_, [&](const auto& entry) {
        return !decisions.fencing_delays.contains(entry.first);
    });
    for (const auto& [member, length] : decisions.fencing_delays) {
        fencing_delays_[member].length = length;
    }
    follow(synced_, decisions.synced);
    auto waits = decisions.unreceipted;
    waits.insert(decisions.leases.begin(), decisions.leases.end());
    std::erase_if(unreceipted_, [&](const auto& entry) { return !waits.contains(entry.first); });
    for (const auto& [member, left] : waits) {
        const auto over = clock_() + left;
        auto& known = unreceipted_.try_emplace(member, over).first->second;
        known = std::min(known, over);
    }
    std::erase_if(released_,
                  [&](const auto& entry) { return clock_() - entry.second >= kReleased; });
    for (const std::string& member : decisions.release) {
        released_[member] = clock_();
    }
}

}  // namespace dnvme::daemon
