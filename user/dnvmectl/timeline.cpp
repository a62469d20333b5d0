// SPDX-License-Identifier: Apache-2.0
#include "dnvmectl/timeline.h"

#include <algorithm>

#include <fmt/format.h>

namespace dnvme::ctl {

namespace {

std::string node_of(const v1::VolumeView& view, std::uint32_t controller) {
    const auto found = std::ranges::find_if(
        view.controllers(), [&](const auto& one) { return one.number() == controller; });
    return found == view.controllers().end() ? "?" : found->node();
}

/// "disk d2 on node n1"
std::string place_of(const v1::VolumeView& view, const DisksByUuid& disks,
                     const std::string& member_uuid) {
    for (const auto& leg : view.volume().legs()) {
        for (const auto& member : leg.members()) {
            const auto disk = disks.find(member.disk_uuid());
            if (member.uuid() == member_uuid && disk != disks.end()) {
                return fmt::format("disk {} on node {}", disk->second.name(), disk->second.node());
            }
        }
    }
    return fmt::format("member {}, which it has no more", member_uuid);
}

/// How it came to the change, and what the owner before did.
std::vector<Moment> beginning(const v1::VolumeView& view, const std::string& owner) {
    const v1::Volume& volume = view.volume();
    const v1::Handover& handover = volume.handover();
    const std::string before = node_of(view, handover.from());
    if (handover.from() == volume.owner()) {
        const std::string why = handover.reason().empty()
                                    ? fmt::format("node {} had restarted", before)
                                    : handover.reason();
        return {
            {handover.decided_unix_ms(),
             fmt::format("{}: {} is the owner again, under epoch {}", why, owner, volume.epoch())}};
    }
    std::vector<Moment> moments;
    if (handover.lost_unix_ms() != 0) {
        moments.push_back({handover.lost_unix_ms(), fmt::format("node {} was offline", before)});
    }
    if (!handover.reason().empty()) {
        moments.push_back({handover.decided_unix_ms(), handover.reason()});
    }
    const bool asked = handover.lost_unix_ms() == 0 && handover.reason().empty();
    moments.push_back({handover.decided_unix_ms(),
                       fmt::format("{}: {} is the owner, under epoch {}",
                                   asked ? "asked for" : "decided", owner, volume.epoch())});
    moments.push_back(
        {handover.released_unix_ms(),
         fmt::format("node {} {}", before, handover.released() ? "let go" : "has yet to let go")});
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

std::vector<Moment> timeline(const v1::VolumeView& view, const DisksByUuid& disks) {
    const v1::Volume& volume = view.volume();
    const v1::Handover& handover = volume.handover();
    const std::string owner =
        fmt::format("controller {} on node {}", volume.owner(), node_of(view, volume.owner()));
    std::vector<Moment> moments = beginning(view, owner);
    for (const v1::Receipt& receipt : handover.receipts()) {
        add_receipt(moments, receipt, place_of(view, disks, receipt.member()));
    }
    add_opening(moments, opening_of(view), owner);
    moments.push_back({handover.served_unix_ms(), handover.served_unix_ms() != 0
                                                      ? owner + " served"
                                                      : owner + " does not serve yet"});
    // What follows from the decision stands behind it, also by a clock that is slow.
    std::ranges::stable_sort(moments, {}, [&](const Moment& one) {
        return one.at_unix_ms == 0 ? INT64_MAX
                                   : std::max(one.at_unix_ms, handover.decided_unix_ms());
    });
    return moments;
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
