// SPDX-License-Identifier: Apache-2.0
#include "model/owner_change.h"

#include <algorithm>

#include <fmt/format.h>

#include "model/controllers.h"
#include "model/moves.h"
#include "model/parity.h"
#include "model/past_failovers.h"
#include "model/redundancy.h"

namespace dnvme::model {
namespace {

/// No owner has used the legs under the new epochs.
void raise_epochs(v1::Volume& volume) {
    for (v1::Leg& leg : *volume.mutable_legs())
        leg.set_epoch(next_epoch(leg.epoch()));
    volume.clear_boot();
}

/// Returns the node of controller @p number of a volume with controllers on several nodes.
const std::string& node_of(const v1::Volume& volume, std::uint32_t number) {
    const auto& standbys = volume.standbys();
    const int index = static_cast<int>(number) - 1;
    const bool is_own = index >= 0 && index < standbys.size() && !standbys[index].node().empty();
    return is_own ? standbys[index].node() : volume.node();
}

bool is_unreleased(const v1::Volume& volume, const std::string& node) {
    return std::ranges::find(volume.unreleased(), node) != volume.unreleased().end();
}

void forget_unreleased(v1::Volume& volume, const std::string& node) {
    auto& nodes = *volume.mutable_unreleased();
    nodes.erase(std::remove(nodes.begin(), nodes.end(), node), nodes.end());
}

/// Reverts the change, so the owner keeps its legs. A stale member may still lack a receipt for an
/// earlier owner change, and must provide it before it rejoins.
void reverse_change(v1::Volume& volume) {
    v1::OwnerChange& owner_change = *volume.mutable_owner_change();
    owner_change.set_released(true);
    owner_change.set_reason("the owner change was rolled back");
    owner_change.clear_receipts();
    for (const v1::Leg& leg : volume.legs()) {
        for (const v1::LogicalDisk& member : LogicalDisks(leg)) {
            if (member.sync() == v1::LogicalDisk::STALE)
                owner_change.add_receipts()->set_member(member.uuid());
        }
    }
    if (owner_change.receipts().empty() && volume.unreleased().empty())
        volume.clear_owner_change();
}

/// Starts the record of a change away from the current owner. It replaces the previous record.
v1::OwnerChange& new_owner_change(v1::Volume& volume) {
    const std::string& node = node_of(volume, volume.owner());
    remember_owner_change(volume, node);
    note_unreleased(volume);
    v1::OwnerChange& owner_change = *volume.mutable_owner_change();
    owner_change.Clear();
    owner_change.set_from(volume.owner());
    owner_change.set_from_node(node);
    return owner_change;
}

void begin(v1::Volume& volume) {
    v1::OwnerChange& owner_change = new_owner_change(volume);
    for (const v1::Leg& leg : volume.legs()) {
        for (const v1::LogicalDisk& member : LogicalDisks(leg))
            owner_change.add_receipts()->set_member(member.uuid());
    }
}

}  // namespace

std::chrono::milliseconds lease_of(const v1::Leg& leg) {
    return std::chrono::milliseconds(leg.has_lease_ms() ? leg.lease_ms() : kDefaultLeaseMs);
}

std::chrono::milliseconds lease_over(const v1::Leg& leg) {
    return lease_of(leg) + lease_of(leg) / 4;
}

bool has_lease(const v1::Volume& volume) {
    if (volume.has_copy_of())  // it gets its standbys when it replaces the original
        return std::ranges::any_of(volume.legs(), &v1::Leg::has_lease_ms);
    return is_multi_node(volume) && volume.redundancy() != v1::REDUNDANCY_MULTI_ACTIVE;
}

bool may_gain_lease(const v1::Volume& volume) {
    return is_taken_over(volume) && is_released(volume) && volume.unreleased().empty();
}

void gain_lease(v1::Volume& volume, std::int64_t now_unix_ms) {
    for (v1::Leg& leg : *volume.mutable_legs()) {
        if (!leg.has_lease_ms())
            leg.set_lease_ms(kDefaultLeaseMs);
    }
    const v1::OwnerChange before = volume.owner_change();
    v1::OwnerChange& owner_change = new_owner_change(volume);
    for (const v1::Receipt& receipt : before.receipts()) {
        if (!receipt.drained())
            *owner_change.add_receipts() = receipt;
    }
    owner_change.set_released(true);
    owner_change.set_gains_lease(true);
    owner_change.set_reason("a standby was added");
    record_decision(volume, now_unix_ms);
    volume.set_epoch(next_epoch(volume.epoch()));
}

bool lacks_lease(const v1::Volume& volume) {
    return volume.owner_change().gains_lease() && volume.owner_change().served_unix_ms() == 0;
}

std::string how_to_get_a_standby(const v1::Volume& volume) {
    return fmt::format("'dnvmectl volume set {} --standbys 1'", name_of_whole(volume));
}

std::string how_to_rescue(const v1::Volume& volume) {
    const std::string first =
        has_lease(volume) ? "" : fmt::format("{} and then ", how_to_get_a_standby(volume));
    return fmt::format(
        "if its node is permanently lost, move it to another node with {}'dnvmectl volume activate "
        "{} --controller 1 --force-stale'",
        first, volume.name());
}

bool is_release_settled(const v1::Volume& volume) {
    return !volume.has_owner_change() || volume.owner_change().released() ||
           volume.owner_change().forced();
}

bool is_fenced_off(const v1::Volume& volume, const v1::LogicalDisk& member) {
    const auto& receipts = volume.owner_change().receipts();
    return is_release_settled(volume) &&
           std::none_of(receipts.begin(), receipts.end(), [&](const v1::Receipt& receipt) {
               return receipt.member() == member.uuid() && !receipt.drained();
           });
}

bool is_taken_over(const v1::Volume& volume) {
    return is_release_settled(volume) &&
           std::all_of(volume.legs().begin(), volume.legs().end(), [&](const v1::Leg& leg) {
               return std::all_of(leg.members().begin(), leg.members().end(),
                                  [&](const v1::LogicalDisk& member) {
                                      return member.sync() != v1::LogicalDisk::IN_SYNC ||
                                             is_fenced_off(volume, member);
                                  });
           });
}

bool is_over(const v1::Volume& volume) {
    return is_release_settled(volume) && is_released(volume) && volume.unreleased().empty() &&
           std::ranges::all_of(volume.legs(), [&](const v1::Leg& leg) {
               return std::ranges::all_of(LogicalDisks(leg), [&](const v1::LogicalDisk& member) {
                   return is_fenced_off(volume, member);
               });
           });
}

bool is_enough(const v1::Volume& volume, const v1::Leg& leg, const std::vector<bool>& there) {
    std::vector<bool> usable;
    bool all = true;
    for (int i = 0; i < leg.members_size(); i++) {
        const bool in_sync = leg.members(i).sync() == v1::LogicalDisk::IN_SYNC;
        const bool is_there = there.at(static_cast<std::size_t>(i));
        usable.push_back(in_sync && is_there);
        all &= !in_sync || is_there;
    }
    const bool may_lack = leg.formatted() && may_start_degraded(volume);
    return all || (may_lack && survives(volume.redundancy(), usable));
}

bool is_released(const v1::Volume& volume) {
    return !volume.owner_change().forced() || volume.owner_change().released();
}

bool must_release(const v1::Volume& volume, const std::string& node) {
    const v1::OwnerChange& owner_change = volume.owner_change();
    return is_unreleased(volume, node) || (volume.has_owner_change() && !owner_change.released() &&
                                           node_of(volume, owner_change.from()) == node);
}

bool can_reach_origin(const v1::Volume& volume, std::uint32_t controller) {
    const std::string& node = node_of(volume, controller);
    return volume.origin().node().empty() || node.empty() || node == volume.origin().node();
}

bool may_change_owner(const v1::Volume& volume, std::uint32_t owner) {
    if (lacks_lease(volume))
        return owner == volume.owner();
    if (!can_reach_origin(volume, owner))
        return false;
    const bool is_awaited = !is_release_settled(volume) && volume.owner_change().from() == owner;
    return is_awaited || !must_release(volume, node_of(volume, owner));
}

void note_unreleased(v1::Volume& volume) {
    if (is_released(volume))
        return;
    volume.add_unreleased(node_of(volume, volume.owner_change().from()));
    volume.mutable_owner_change()->set_released(true);
}

void begin_owner_change(v1::Volume& volume, std::uint32_t owner) {
    const std::vector<v1::Controller> controllers = controllers_of(volume);
    if (!is_release_settled(volume)) {
        if (volume.owner_change().from() == owner)
            reverse_change(volume);
        return;
    }
    if (controllers.at(volume.owner()).node() == controllers.at(owner).node())
        return;
    const bool has_legs = is_taken_over(volume);
    begin(volume);
    if (!has_legs)
        record_release(volume);
}

void record_boot(v1::Volume& volume, const std::string& boot) {
    volume.set_boot(boot);
}

void restart(v1::Volume& volume, const std::string& boot, std::int64_t now_unix_ms) {
    begin(volume);
    forget_unreleased(volume, node_of(volume, volume.owner()));
    v1::OwnerChange& owner_change = *volume.mutable_owner_change();
    owner_change.set_decided_unix_ms(now_unix_ms);
    owner_change.set_released(true);
    owner_change.set_released_unix_ms(now_unix_ms);
    volume.set_epoch(next_epoch(volume.epoch()));
    raise_epochs(volume);
    record_boot(volume, boot);
}

void fence(v1::Volume& volume) {
    const bool has_legs = is_taken_over(volume);
    begin(volume);
    if (!has_legs)
        record_release(volume);
    volume.set_epoch(next_epoch(volume.epoch()));
    volume.set_fenced(true);
    volume.mutable_owner_change()->set_fences_frontend(true);
}

bool is_fence_complete(const v1::Volume& volume) {
    return volume.fenced() && is_taken_over(volume);
}

bool may_reinstate(const v1::Volume& volume) {
    return is_fence_complete(volume) && is_released(volume);
}

void reinstate(v1::Volume& volume) {
    volume.clear_fenced();
}

void take_from(v1::Volume& volume, const std::string& from) {
    begin(volume);
    v1::OwnerChange& owner_change = *volume.mutable_owner_change();
    owner_change.set_from_node(from);
    owner_change.set_forced(true);
    owner_change.set_released(true);
    volume.add_unreleased(from);
    volume.set_epoch(next_epoch(volume.epoch()));
    raise_epochs(volume);
}

void record_decision(v1::Volume& volume, std::int64_t now_unix_ms, std::int64_t lost_unix_ms) {
    if (!volume.has_owner_change() || volume.owner_change().decided_unix_ms() != 0)
        return;
    v1::OwnerChange& owner_change = *volume.mutable_owner_change();
    owner_change.set_decided_unix_ms(now_unix_ms);
    owner_change.set_lost_unix_ms(lost_unix_ms);
    if (owner_change.released())
        owner_change.set_released_unix_ms(now_unix_ms);
}

void record_release(v1::Volume& volume, std::int64_t now_unix_ms) {
    if (!is_release_settled(volume))
        raise_epochs(volume);
    v1::OwnerChange& owner_change = *volume.mutable_owner_change();
    if (!owner_change.released())
        owner_change.set_released_unix_ms(now_unix_ms);
    owner_change.set_released(true);
}

void record_release_of(v1::Volume& volume, const std::string& node, std::int64_t now_unix_ms) {
    if (is_unreleased(volume, node))
        forget_unreleased(volume, node);
    else if (must_release(volume, node))
        record_release(volume, now_unix_ms);
}

void force_owner_change(v1::Volume& volume) {
    if (!volume.has_owner_change())
        return;
    if (!is_release_settled(volume))
        raise_epochs(volume);
    volume.mutable_owner_change()->set_forced(true);
}

void record_receipt(v1::Volume& volume, const std::string& member_uuid, std::int64_t now_unix_ms,
                    const v1::Receipt& said) {
    if (!volume.has_owner_change())
        return;
    for (v1::Receipt& receipt : *volume.mutable_owner_change()->mutable_receipts()) {
        if (receipt.member() != member_uuid || receipt.drained())
            continue;
        receipt.MergeFrom(said);
        receipt.set_drained(true);
        receipt.set_at_unix_ms(now_unix_ms);
    }
}

std::chrono::milliseconds lease_left(const v1::Volume& volume, const v1::Leg& leg) {
    std::uint64_t idle_ms = 0;
    for (const v1::Receipt& receipt : volume.owner_change().receipts()) {
        for (const v1::LogicalDisk& member : leg.members()) {
            if (member.uuid() == receipt.member() && member.sync() == v1::LogicalDisk::IN_SYNC)
                idle_ms = std::max(idle_ms, receipt.idle_ms());
        }
    }
    const std::chrono::milliseconds over = lease_over(leg);
    return over -
           std::chrono::milliseconds(std::min(idle_ms, static_cast<std::uint64_t>(over.count())));
}

void record_served(v1::Volume& volume, std::int64_t now_unix_ms) {
    if (volume.has_owner_change())
        volume.mutable_owner_change()->set_served_unix_ms(now_unix_ms);
}

bool lacks_served(const v1::Volume& volume) {
    return volume.has_owner_change() && is_taken_over(volume) &&
           volume.owner_change().served_unix_ms() == 0;
}

bool has_served(const v1::Volume& volume) {
    return is_taken_over(volume) && !lacks_served(volume);
}

}  // namespace dnvme::model
