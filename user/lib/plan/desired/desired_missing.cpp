// SPDX-License-Identifier: Apache-2.0
// The conditions that a volume waits for before it is built or its members are exported.
#include <algorithm>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <linux/dm-dnvme.h>

#include "model/names.h"
#include "model/owner_change.h"
#include "model/parity.h"
#include "model/redundancy.h"
#include "plan/desired/desired_builder.h"

namespace dnvme::plan {

std::string DesiredBuilder::why_unusable(const v1::LogicalDisk& member) const {
    if (std::string why = reach_.why_absent(member); !why.empty())
        return why;
    if (member.sync() != v1::LogicalDisk::IN_SYNC)
        return fmt::format("an in-sync copy of the member on {}", reach_.where(member));
    return "";
}

/// The leg waits for each in-sync member until it appears or is recorded as stale. Other members
/// are left out if the rest suffices, so stale data is never served.
std::set<std::string> DesiredBuilder::missing_to_start(const v1::Volume& volume,
                                                       const v1::Leg& leg) const {
    std::vector<bool> in_sync;
    std::set<std::string> all;
    std::set<std::string> absent;
    for (const v1::LogicalDisk& member : leg.members()) {
        in_sync.push_back(member.sync() == v1::LogicalDisk::IN_SYNC);
        all.insert(why_unusable(member));
        if (in_sync.back())
            absent.insert(reach_.why_absent(member));
    }
    const bool may_lack = leg.formatted() && model::may_start_degraded(volume);
    return may_lack && model::survives(volume.redundancy(), in_sync) ? absent : all;
}

/// While a member gate holds I/O, any operation on the devices above it would block too.
///
/// An array may have failed a member during assembly, before the gates held errors. No frontend
/// gets that array until the member is recorded as stale (invariant 2), which cannot happen while
/// the other members are missing.
std::set<std::string> DesiredBuilder::missing_to_continue(const v1::Volume& volume,
                                                          const v1::Leg& leg) const {
    std::set<std::string> held;
    for (int i = 0; i < leg.members_size(); i++) {
        const v1::LogicalDisk& member = leg.members(i);
        if (member.sync() != v1::LogicalDisk::IN_SYNC &&
            member.sync() != v1::LogicalDisk::REBUILDING)
            continue;
        const std::string why = reach_.why_absent(member);
        if (reach_.has_gate(member, DNVME_STATE_HELD))
            held.insert((why.empty() ? "successful I/O to " + reach_.where(member) : why) +
                        ", and holds I/O");
        else if (!reach_.is_in_array(leg, member))
            held.insert(why);
        else if (model::has_raid(volume.redundancy()) &&
                 member.sync() == v1::LogicalDisk::IN_SYNC && reach_.has_failed(leg, i))
            held.insert("enough members to run without " + reach_.where(member) +
                        ", which has failed");
    }
    return held;
}

std::set<std::string> DesiredBuilder::missing(const v1::Volume& volume, const v1::Leg& leg) const {
    return leg.formatted() && reach_.runs(leg) ? missing_to_continue(volume, leg)
                                               : missing_to_start(volume, leg);
}

std::string DesiredBuilder::why_down(const v1::Volume& volume) const {
    if (!model::is_release_settled(volume))
        return fmt::format("waits for node {} to release it",
                           topology().node_of(volume, volume.owner_change().from()));
    if (std::string why = why_locked(volume); !why.empty())
        return why;
    std::set<std::string> all;
    for (const v1::Leg& leg : volume.legs())
        all.merge(missing(volume, leg));
    all.insert(why_no_origin(volume));
    all.erase("");
    if (!all.empty())
        return fmt::format("waits for {}", fmt::join(all, ", "));
    if (leased_.contains(volume.uuid()))
        return "waits until the lease of a previous owner has expired";
    return has_lost_copy(volume) ? kCopyLost : why_unreachable(volume);
}

/// Allowed only for a new volume without data, hosts or devices above it. If a part of it exists,
/// an attempt has failed, and the next one waits for all connections.
bool DesiredBuilder::may_build_while_connecting(const v1::Volume& volume) const {
    const auto will_be_there = [this](const v1::LogicalDisk& member) {
        const std::string nqn = model::logical_disk_nqn(member.uuid());
        return member.sync() == v1::LogicalDisk::IN_SYNC &&
               (reach_.is_there(member) || (desired_.kernel.connections.contains(nqn) &&
                                            !reach_.actual().connections.contains(nqn)));
    };
    const auto is_new = [&](const v1::Leg& leg) {
        return !leg.formatted() && !reach_.has_part(leg) &&
               std::ranges::all_of(leg.members(), will_be_there);
    };
    return volume.hosts().empty() && !volume.has_leg_of() && !model::is_multi_active(volume) &&
           !volume.has_origin() && !volume.has_owner_change() && !volume.has_growth() &&
           why_unreachable(volume).empty() && std::ranges::all_of(volume.legs(), is_new) &&
           why_locked(volume).empty();
}

std::string DesiredBuilder::why_not_served(std::uint32_t port_offset) const {
    for (const v1::Portal& portal : portals_) {
        if (portal.port() + port_offset > model::kMaxTcpPort)
            return fmt::format("a TCP port on {}: {} + {} exceeds {}", portal.address(),
                               portal.port(), port_offset, model::kMaxTcpPort);
    }
    return "";
}

std::string DesiredBuilder::why_unreachable(const v1::Volume& volume) const {
    for (const v1::Controller& controller : model::controllers_of(volume)) {
        if (const std::string why = why_not_served(controller.port_offset()); !why.empty())
            return fmt::format("waits for {}", why);
    }
    return "";
}

std::string DesiredBuilder::why_not_exported(const v1::LogicalDisk& member) const {
    if (!reach_.has(member))
        return reach_.missing_disk(member);
    return why_not_served(member.port_offset());
}

}  // namespace dnvme::plan
