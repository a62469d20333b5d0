// SPDX-License-Identifier: Apache-2.0
#include "recovery/freshness.h"

#include <algorithm>
#include <numeric>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "model/moves.h"
#include "model/redundancy.h"

namespace dnvme::recovery {

namespace {

/// One flag for each member of a leg.
using Members = std::vector<bool>;

template <class Test>
Members members_where(const v1::Leg& leg, const Test& test) {
    Members chosen;
    for (const v1::LogicalDisk& member : leg.members()) {
        chosen.push_back(test(member, chosen.size()));
    }
    return chosen;
}

bool is_in_sync(const v1::LogicalDisk& member) {
    return member.sync() == v1::LogicalDisk::IN_SYNC;
}

/// A rebuilding member may have become in-sync after the copy was written.
bool is_in_array(const v1::LogicalDisk& member) {
    return member.sync() != v1::LogicalDisk::STALE;
}

/// Whether the superblock of @p witness shows that the array may have run without the member at @p
/// position. dm-raid keeps the flag after a rebuild, but both superblocks are then the same.
bool accuses(const sys::RaidHistory& witness, const std::optional<sys::RaidHistory>& member,
             std::size_t position) {
    if (member && member->events == witness.events && member->failed == witness.failed) {
        return false;
    }
    return (witness.failed >> position & 1U) != 0 || (member && member->events == 0);
}

std::string disk_names(const Members& members, const std::vector<Evidence>& evidence) {
    std::vector<std::string> names;
    for (std::size_t i = 0; i < members.size(); i++) {
        if (members[i]) {
            names.push_back(evidence[i].disk_name);
        }
    }
    return fmt::format("{}", fmt::join(names, ", "));
}

/// A mirror drops a member that its successor may have replaced. With parity, the leg would not
/// start without it.
Members proven_members(const v1::Leg& leg, v1::Redundancy redundancy,
                       const std::vector<Evidence>& evidence) {
    return members_where(leg, [&](const v1::LogicalDisk& member, std::size_t position) {
        const Members witnesses =
            members_where(leg, [&](const v1::LogicalDisk& other, std::size_t i) {
                return is_in_array(other) && evidence[i].history &&
                       accuses(*evidence[i].history, evidence[position].history, position);
            });
        return is_in_sync(member) &&
               (!model::is_copying(member) || model::has_parity(redundancy)) &&
               std::ranges::count(witnesses, true) == 0;
    });
}

/// Adds in-sync members to @p kept, those with the most events first, until it holds all data.
void complete(Members& kept, const v1::Leg& leg, v1::Redundancy redundancy,
              const std::vector<Evidence>& evidence) {
    std::vector<std::size_t> order(kept.size());
    std::iota(order.begin(), order.end(), 0);
    std::ranges::stable_sort(order, std::greater(), [&](std::size_t i) {
        return evidence[i].history.value_or(sys::RaidHistory()).events;
    });
    for (const std::size_t i : order) {
        if (!model::survives(redundancy, kept) && is_in_sync(leg.members(static_cast<int>(i)))) {
            kept[i] = true;
        }
    }
}

}  // namespace

Verdict settle_members(v1::Leg& leg, v1::Redundancy redundancy,
                       const std::vector<Evidence>& evidence) {
    Verdict verdict;
    const Members missing = members_where(leg, [&](const v1::LogicalDisk& member, std::size_t i) {
        return is_in_array(member) && !evidence[i].history;
    });
    const Members proven = proven_members(leg, redundancy, evidence);
    if (model::has_raid(redundancy) && model::survives(redundancy, missing)) {
        verdict.undecided.push_back(
            fmt::format("{} was not scanned, and may have newer data than the other disks",
                        disk_names(missing, evidence)));
    }
    Members kept = proven;
    if (!model::survives(redundancy, proven) || model::is_moving(leg)) {
        complete(kept, leg, redundancy, evidence);
        verdict.undecided.push_back(
            fmt::format("{}; the best guess is {}",
                        model::is_moving(leg) ? "a member was moving, and the move may have ended"
                                              : "the members disagree on which of them is current",
                        disk_names(kept, evidence)));
    }
    for (std::size_t i = 0; i < kept.size(); i++) {
        v1::LogicalDisk& member = *leg.mutable_members(static_cast<int>(i));
        if (is_in_sync(member) && !kept[i]) {
            member.set_sync(v1::LogicalDisk::STALE);
            member.set_fault_reason(v1::LogicalDisk::ABSENT);
            model::end_move_of_stale(member);
            verdict.notes.push_back(
                fmt::format("the member on {} may have missed writes, and is recorded as stale",
                            evidence[i].disk_name));
        } else if (!is_in_sync(member)) {
            verdict.notes.push_back(
                fmt::format("the member on {} is stale", evidence[i].disk_name));
        }
    }
    return verdict;
}

}  // namespace dnvme::recovery
