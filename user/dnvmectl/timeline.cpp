// SPDX-License-Identifier: Apache-2.0
#include "dnvmectl/timeline.h"

#include <algorithm>

#include <fmt/format.h>

namespace dnvme::ctl {

namespace {

/// As people know a controller of the record: a further front is the only one of its own record.
std::uint32_t number_of(const v1::VolumeView& view, std::uint32_t controller) {
    return view.volume().front() + controller;
}

std::string node_of(const v1::VolumeView& view, std::uint32_t controller) {
    const auto found = std::ranges::find(view.controllers(), number_of(view, controller),
                                         &v1::ControllerView::number);
    return found == view.controllers().end() ? "?" : found->node();
}

/// "disk d2 on node n1", or "leg v1/0" where that is a volume.
std::string place_of(const v1::VolumeView& view, const DisksByUuid& disks,
                     const std::string& member_uuid) {
    for (const auto& leg : view.volume().legs()) {
        const auto member = std::ranges::find(leg.members(), member_uuid, &v1::LogicalDisk::uuid);
        if (member == leg.members().end()) {
            continue;
        }
        if (const auto disk = disks.find(member->disk_uuid()); disk != disks.end()) {
            return fmt::format("disk {} on node {}", disk->second.name(), disk->second.node());
        }
        for (const v1::VolumeView& below : view.legs()) {
            if (below.volume().uuid() == member->disk_uuid()) {
                return "leg " + below.volume().name();
            }
        }
    }
    return fmt::format("member {}, which it has no more", member_uuid);
}

bool keeps_owner(const v1::Failover& failover) {
    return failover.handover().from() == failover.owner() && !failover.handover().shuts();
}

/// How it came to the change, and what the owner before did. What an earlier change lacked when the
/// next one came it lacks for ever.
std::vector<Moment> beginning(const v1::Failover& failover, const std::string& owner,
                              bool is_last) {
    const v1::Handover& handover = failover.handover();
    if (keeps_owner(failover)) {
        return {
            {handover.decided_unix_ms(), fmt::format("{}: {} is the owner again, under epoch {}",
                                                     cause_of(failover), owner, failover.epoch())}};
    }
    const std::string& before = handover.from_node();
    std::vector<Moment> moments;
    if (handover.lost_unix_ms() != 0) {
        moments.push_back({handover.lost_unix_ms(), fmt::format("node {} was offline", before)});
    }
    if (!handover.reason().empty()) {
        moments.push_back({handover.decided_unix_ms(), handover.reason()});
    }
    const bool asked = handover.lost_unix_ms() == 0 && handover.reason().empty();
    moments.push_back(
        {handover.decided_unix_ms(),
         fmt::format("{}: {} is {}, under epoch {}", asked ? "asked for" : "decided", owner,
                     handover.shuts() ? "shut" : "the owner", failover.epoch())});
    const char* has_not = is_last ? "has yet to let go" : "had not let go";
    moments.push_back(
        {handover.released_unix_ms(),
         fmt::format("node {} {}", before, handover.released() ? "let go" : has_not)});
    return moments;
}

void add_receipt(std::vector<Moment>& moments, const v1::Receipt& receipt,
                 const std::string& place) {
    if (receipt.fenced_unix_ms() != 0) {
        moments.push_back(
            {receipt.fenced_unix_ms(),
             fmt::format("fence at {}: {} in flight, drained within {:.1f} ms", place,
                         receipt.in_flight(), static_cast<double>(receipt.fence_us()) / 1000)});
    }
    const std::string idle =
        receipt.idle_ms() == 0 ? "" : fmt::format(", idle for {} ms", receipt.idle_ms());
    moments.push_back(
        {receipt.at_unix_ms(),
         fmt::format("{}receipt of {}{}", receipt.drained() ? "" : "no ", place, idle)});
}

void add_opening(std::vector<Moment>& moments, const v1::Opening& opening,
                 const std::string& owner) {
    if (opening.assembled_unix_ms() == 0) {
        return;
    }
    moments.push_back({opening.assembled_unix_ms(), owner + " had assembled the legs"});
    if (opening.optimized_unix_ms() != 0) {
        moments.push_back({opening.optimized_unix_ms(), "hosts were told: ANA state optimized"});
    }
    moments.push_back({opening.first_io_unix_ms(), opening.first_io_unix_ms() != 0
                                                       ? "the first I/O of a host was done"
                                                       : "no host has had an I/O done"});
}

}  // namespace

std::vector<v1::Failover> failovers_of(const v1::VolumeView& view) {
    const v1::Volume& volume = view.volume();
    std::vector<v1::Failover> all(volume.past_failovers().begin(), volume.past_failovers().end());
    if (volume.has_handover()) {
        v1::Failover& last = all.emplace_back();
        *last.mutable_handover() = volume.handover();
        last.set_epoch(volume.epoch());
        last.set_owner(volume.owner());
        last.set_node(node_of(view, volume.owner()));
    }
    for (v1::Failover& one : all) {
        if (one.handover().from_node().empty()) {
            one.mutable_handover()->set_from_node(node_of(view, one.handover().from()));
        }
    }
    return all;
}

std::vector<Moment> timeline(const v1::VolumeView& view, const v1::Failover& failover,
                             const DisksByUuid& disks) {
    const v1::Handover& handover = failover.handover();
    const bool is_last = view.volume().has_handover() && failover.epoch() == view.volume().epoch();
    const std::string owner =
        fmt::format("controller {} on node {}", number_of(view, failover.owner()), failover.node());
    std::vector<Moment> moments = beginning(failover, owner, is_last);
    for (const v1::Receipt& receipt : handover.receipts()) {
        add_receipt(moments, receipt, place_of(view, disks, receipt.member()));
    }
    if (is_last) {
        add_opening(moments, opening_of(view), owner);
    }
    const char* has_not = is_last ? " does not serve yet" : " had not served";
    moments.push_back({handover.served_unix_ms(),
                       owner + (handover.served_unix_ms() != 0 ? " served" : has_not)});
    // What follows from the decision stands behind it, also by a clock that is slow.
    std::ranges::stable_sort(moments, {}, [&](const Moment& one) {
        return one.at_unix_ms == 0 ? INT64_MAX
                                   : std::max(one.at_unix_ms, handover.decided_unix_ms());
    });
    return moments;
}

std::string cause_of(const v1::Failover& failover) {
    const v1::Handover& handover = failover.handover();
    if (!handover.reason().empty()) {
        return handover.reason();
    }
    if (handover.lost_unix_ms() != 0) {
        return fmt::format("node {} was offline", handover.from_node());
    }
    if (handover.gains_lease()) {
        return "a standby was added";
    }
    return keeps_owner(failover) ? fmt::format("node {} had restarted", handover.from_node())
                                 : "asked for";
}

std::int64_t begin_of(const v1::Handover& handover) {
    return handover.lost_unix_ms() != 0 ? handover.lost_unix_ms() : handover.decided_unix_ms();
}

std::optional<std::int64_t> duration_of(const v1::Handover& handover) {
    if (begin_of(handover) == 0 || handover.served_unix_ms() < begin_of(handover)) {
        return std::nullopt;
    }
    return handover.served_unix_ms() - begin_of(handover);
}

/// What it says may be of an earlier time when that node was the owner.
v1::Opening opening_of(const v1::VolumeView& view) {
    const bool is_last =
        view.opening().assembled_unix_ms() >= view.volume().handover().decided_unix_ms();
    return is_last ? view.opening() : v1::Opening();
}

std::int64_t milliseconds_after(const std::vector<Moment>& moments, const Moment& moment) {
    return moment.at_unix_ms - moments.front().at_unix_ms;
}

}  // namespace dnvme::ctl
