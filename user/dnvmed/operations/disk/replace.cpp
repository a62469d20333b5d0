// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <set>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/size.h"
#include "base/unix_time.h"
#include "health/node_status.h"
#include "model/find_uuid.h"
#include "model/leg_sets.h"
#include "model/moves.h"
#include "model/owner_change.h"
#include "model/redundancy.h"
#include "model/replicas.h"
#include "model/sectors.h"
#include "model/slices.h"
#include "model/topology.h"
#include "model/validity.h"
#include "operations/completion.h"
#include "operations/disk/checks.h"
#include "scheduler/cluster_inventory.h"
#include "scheduler/new_member.h"
#include "scrub/findings.h"

namespace dnvme::daemon {

namespace {

/// Replaces all members on one disk with new members on another disk.
class Replacement {
  public:
    Replacement(const model::Cluster& cluster, const v1::Disk& from, const v1::Disk& to,
                std::set<std::string> present, bool may_copy)
        : cluster_(cluster),
          from_(from),
          to_(to),
          present_(std::move(present)),
          may_copy_(may_copy),
          allocator_(cluster, unusable(cluster)) {}

    Status replace_all() {
        for (const auto& [name, record] : model::base_volumes(cluster_)) {
            if (!has_member_on(record, from_)) {
                continue;
            }
            if (auto valid = model::check_valid(cluster_, record); !valid) {
                return valid;
            }
            v1::Volume volume = record;
            const std::string node = model::Topology(cluster_).node_of(record, 0);
            const std::size_t before = notes.size();
            for (int i = 0; i < volume.legs_size(); ++i) {
                if (auto replaced = replace_in(volume, i); !replaced) {
                    return pass(replaced.error(), fmt::format("volume '{}'", name));
                }
            }
            if (notes.size() == before) {
                continue;
            }
            if (plan::has_scrub_findings(volume)) {
                scrub::start_pass(*volume.mutable_scrub(), unix_now_ms());
                notes.push_back(fmt::format("a scrub then verifies volume {}", name));
            }
            model::settle(edited_, volume, node);
            edited_.volumes[name] = volume;
            volumes.push_back(std::move(volume));
        }
        return {};
    }

    std::vector<v1::Volume> volumes;
    std::vector<std::string> notes;
    int in_progress = 0;  ///< legs already being copied there, e.g. by an interrupted request

  private:
    [[nodiscard]] bool is_on(const v1::LogicalDisk& member, const v1::Disk& disk) const {
        return model::is_on(member, disk.uuid());
    }

    /// Names of the disks that get no slice of a new member.
    [[nodiscard]] std::set<std::string> unusable(const model::Cluster& cluster) const {
        std::set<std::string> names{from_.name()};
        for (const auto& [name, disk] : cluster.disks) {
            if (!present_.contains(disk.uuid())) {
                names.insert(name);
            }
        }
        return names;
    }

    /// Whether the member stays in use until it has been copied. Otherwise it is dropped at once,
    /// and rebuilt from the others. A member in which a scrub has found problems is not copied.
    [[nodiscard]] bool is_copied(const v1::Volume& volume, plan::MemberNumber number) const {
        const v1::LogicalDisk& old = volume.legs(number.leg).members(number.member);
        const auto is_blamed = [&](const v1::ScrubFinding& finding) {
            return std::cmp_equal(finding.leg(), number.leg) &&
                   model::any_disk(old, [&](const std::string& uuid) {
                       return scrub::blames(finding, model::Topology(cluster_).disk_name(uuid));
                   });
        };
        if (!is_on(old, from_) || !model::has_raid(volume.redundancy())) {
            return model::is_within(old, present_);
        }
        return may_copy_ && old.sync() == v1::LogicalDisk::IN_SYNC &&
               model::is_within(old, present_) &&
               std::ranges::none_of(scrub::known_findings(volume.scrub()), is_blamed);
    }

    Status replace_in(v1::Volume& volume, int leg) {
        for (int i = 0; i < volume.legs(leg).members_size(); ++i) {
            const plan::MemberNumber number{.leg = leg, .member = i};
            v1::LogicalDisk& member = *volume.mutable_legs(leg)->mutable_members(i);
            const auto moves_to = [&](const v1::Disk& disk) {
                return member.has_successor() && is_on(member.successor(), disk);
            };
            if (is_on(member, to_) && moves_to(from_)) {
                member.clear_successor();
                notes.push_back(fmt::format("member {}.{} of volume {} stays on disk {} of node {}",
                                            leg, i, volume.name(), to_.name(), to_.node()));
            } else if (is_on(member, from_) && moves_to(to_) && is_copied(volume, number)) {
                ++in_progress;
            } else if (is_on(member, from_) || moves_to(from_)) {
                if (auto moved =
                        check(volume, number).and_then([&] { return move(volume, number); });
                    !moved) {
                    return moved;
                }
            }
        }
        return {};
    }

    /// Checks that all data is available, and that the new disk can take the member.
    [[nodiscard]] Status check(const v1::Volume& volume, plan::MemberNumber number) const {
        const v1::Leg& leg = volume.legs(number.leg);
        if (volume.deleting()) {
            return fail(Code::precondition,
                        "it is being deleted: try again when the deletion is complete");
        }
        if (volume.has_replica() && (to_.node() != from_.node() || !model::is_offered(volume))) {
            return fail(Code::precondition, model::how_to_move_replica(volume));
        }
        if (model::sector_of(to_) > model::sector_of(leg)) {
            return fail(Code::invalid,
                        fmt::format("its sectors have {} bytes, but those of disk '{}' have {}: "
                                    "choose another disk",
                                    model::sector_of(leg), to_.name(), model::sector_of(to_)));
        }
        if (!plan::is_let_in(cluster_, volume.placement(), to_)) {
            return fail(
                Code::invalid,
                fmt::format("its placement rules ({}) exclude disk '{}': choose another disk",
                            fmt::join(volume.placement().rules(), ", "), to_.name()));
        }
        const v1::LogicalDisk& old = leg.members(number.member);
        for (const v1::LogicalDisk& member : model::LogicalDisks(leg)) {
            if (&member != &old && &member != &old.successor() && is_on(member, to_)) {
                return fail(
                    Code::invalid,
                    fmt::format("leg {} already has a member on disk '{}': choose another disk",
                                number.leg, to_.name()));
            }
        }
        return is_copied(volume, number) ? check_copy(volume, number) : check_drop(volume, number);
    }

    [[nodiscard]] Status check_copy(const v1::Volume& volume, plan::MemberNumber number) const {
        const v1::Leg& leg = volume.legs(number.leg);
        const v1::LogicalDisk& old = leg.members(number.member);
        const bool is_moving = old.has_successor() && !is_on(old.successor(), from_);
        if (is_moving || !leg.formatted()) {
            return fail(
                Code::conflict,
                fmt::format("leg {} is {}: see 'dnvmectl job list'", number.leg,
                            is_moving ? "being copied to another disk" : "still being created"));
        }
        // A copy would inherit the damage but not the scrub findings, which refer to disks.
        return check_keeps_good_copy(volume, number);
    }

    [[nodiscard]] Status check_drop(const v1::Volume& volume, plan::MemberNumber number) const {
        const auto is_there = [this](const std::string& disk) { return present_.contains(disk); };
        const v1::Leg& leg = volume.legs(number.leg);
        const v1::LogicalDisk& old = leg.members(number.member);
        const bool is_present = model::is_within(old, present_);
        if (!plan::can_do_without(volume, leg, old.disk_uuid(), is_there)) {
            return fail(Code::precondition,
                        fmt::format("leg {} has no complete copy of its data without disk '{}': a "
                                    "rebuild needs enough members that are in sync and available",
                                    number.leg, from_.name()));
        }
        if (model::has_parity(volume.redundancy()) && !model::has_served(volume) && is_present &&
            old.sync() == v1::LogicalDisk::IN_SYNC) {
            return fail(Code::conflict,
                        "an owner change is in progress, and with parity the new owner needs all "
                        "members to start: try again when it serves the volume");
        }
        return check_keeps_good_copy(volume, number);
    }

    /// Refuses to drop an in-sync member if a scrub has found that the others may be bad.
    [[nodiscard]] Status check_keeps_good_copy(const v1::Volume& volume,
                                               plan::MemberNumber number) const {
        const v1::Leg& leg = volume.legs(number.leg);
        const v1::LogicalDisk& old = leg.members(number.member);
        if (!model::has_raid(volume.redundancy()) || !model::is_within(old, present_) ||
            old.sync() != v1::LogicalDisk::IN_SYNC) {
            return {};
        }
        const model::Topology topology(cluster_);
        for (const v1::ScrubFinding& finding : scrub::known_findings(volume.scrub())) {
            const auto is_good = [&](const std::string& uuid) {
                const v1::Disk* disk = model::find_uuid(cluster_.disks, uuid);
                return disk != nullptr && !scrub::blames(finding, disk->name());
            };
            if (std::cmp_not_equal(finding.leg(), number.leg) || !model::all_disks(old, is_good)) {
                continue;
            }
            const auto is_named = [&](const v1::LogicalDisk& member) {
                return model::any_disk(member, [&](const std::string& uuid) {
                    return std::ranges::count(finding.disks(), topology.disk_name(uuid)) != 0;
                });
            };
            // A member that has moved since the finding may have copied the damage to its new disk.
            const bool has_moved =
                std::ranges::none_of(leg.members(), is_named) &&
                std::ranges::any_of(leg.members(), [&](const v1::LogicalDisk& other) {
                    return &other != &old && !other.gate_uuid().empty();
                });
            const bool is_undecided = is_named(old) || has_moved;
            if (is_undecided || !plan::can_do_without(volume, leg, from_.uuid(), is_good)) {
                return fail(Code::precondition,
                            fmt::format("disk '{}' {} needed, because {}: run 'dnvmectl volume "
                                        "repair' first",
                                        from_.name(), is_undecided ? "may be" : "is",
                                        scrub::describe(finding, volume.redundancy())));
            }
        }
        return {};
    }

    Status move(v1::Volume& volume, plan::MemberNumber number) {
        const std::string name = fmt::format("member {}.{}", number.leg, number.member);
        const std::uint64_t bytes = volume.legs(number.leg).members(number.member).size_bytes();
        const bool shares =
            from_.node() != to_.node() && model::has_raid(volume.redundancy()) &&
            model::Topology(cluster_).has_member_on(volume.legs(number.leg), to_.node());
        v1::LogicalDisk member =
            plan::new_member(volume.legs(number.leg).members(number.member), to_, 0, 0, unix_now());
        const bool copies = is_copied(volume, number);
        const v1::Leg& leg = vacate(volume, number, copies);
        if (const auto taken = allocator_.allocate(volume, leg, member, bytes); !taken) {
            return fail(
                taken.error().code(),
                fmt::format("{} needs {}, which do not fit on disk '{}' and the other suitable "
                            "disks of node {}: choose another disk, or add one",
                            name, format_size(bytes), to_.name(), to_.node()));
        }
        notes.push_back(fmt::format("{} of volume {} {} disk {} of node {}, at offset {}{}", name,
                                    volume.name(), copies ? "moves to" : "is rebuilt on",
                                    model::Topology(cluster_).disk_names(member), to_.node(),
                                    format_size(member.offset_bytes()),
                                    shares ? ": it shares that node with another member" : ""));
        (copies ? plan::move_member : plan::replace_member)(volume, number, std::move(member));
        return {};
    }

    /// Frees the slices of the member's successor, and its own unless it @p stays. Returns its leg.
    const v1::Leg& vacate(v1::Volume& volume, plan::MemberNumber number, bool stays) {
        v1::LogicalDisk& member = *volume.mutable_legs(number.leg)->mutable_members(number.member);
        if (member.has_successor()) {
            allocator_.release(member.successor());
            member.clear_successor();
        }
        if (!stays) {
            allocator_.release(member);
            member.Clear();
        }
        return volume.legs(number.leg);
    }

    const model::Cluster& cluster_;
    const v1::Disk& from_;
    const v1::Disk& to_;
    const std::set<std::string> present_;  ///< uuids of the readable disks
    const bool may_copy_;                  ///< copy a member even if the others could rebuild it
    plan::Allocator allocator_;
    model::Cluster edited_ = cluster_;
};

}  // namespace

/// This request is never undone, because the dropped members have missed writes by then. The owners
/// and the node of the new disk must be online.
Result<Intent> replace_disk(const Context& context, const v1::ReplaceDiskRequest& request) {
    const auto from = find(context.cluster.disks, "disk", request.name());
    if (!from) {
        return pass(from.error());
    }
    const auto to = find(context.cluster.disks, "disk", request.with());
    if (!to) {
        return pass(to.error());
    }
    if (from->uuid() == to->uuid()) {
        return fail(Code::invalid, fmt::format("disk '{}' cannot replace itself", from->name()));
    }
    if (auto stays = check_takes_new(context.cluster, to->node()); !stays) {
        return pass(stays.error());
    }
    const auto present = present_disks(context);
    if (!present) {
        return pass(present.error());
    }
    // Do not drop members if they cannot be rebuilt on the new disk.
    if (!present->contains(to->uuid())) {
        return fail(Code::precondition,
                    fmt::format("disk '{}' is missing: see 'dnvmectl disk show'", to->name()));
    }
    if (const v1::FoundDisk* reported = find_disk(context.statuses, &*to);
        reported != nullptr && is_faulty(*reported)) {
        return fail(Code::precondition,
                    fmt::format("disk '{}': {}", to->name(), reported->problem()));
    }
    if (to->failing()) {
        return fail(Code::precondition,
                    fmt::format("disk '{}' is failing: choose another disk", to->name()));
    }
    Replacement replacement(context.cluster, *from, *to, *present, !request.rebuild());
    if (auto replaced = replacement.replace_all(); !replaced) {
        return pass(replaced.error());
    }
    if (replacement.volumes.empty() && replacement.in_progress != 0) {
        return fail(
            Code::conflict,
            fmt::format(
                "the contents of disk '{}' are being copied to '{}': see 'dnvmectl job list'",
                from->name(), to->name()));
    }
    if (replacement.volumes.empty()) {
        return fail(
            Code::precondition,
            fmt::format("disk '{}' holds no member of a volume: there is nothing to replace",
                        from->name()));
    }
    Intent intent;
    intent.what = fmt::format("replace disk '{}' by '{}'", from->name(), to->name());
    intent.notes = std::move(replacement.notes);
    intent.is_divisible = true;
    intent.starts_jobs = true;
    intent.without = offline_nodes(context);
    const model::Topology topology(context.cluster);
    for (v1::Volume& volume : replacement.volumes) {
        intent.without.erase(topology.node_of(volume));
        if (!model::is_release_settled(volume)) {
            intent.without.erase(topology.node_of(volume, volume.owner_change().from()));
        }
        intent.owners.push_back(volume.uuid());
        intent.edits.emplace_back(std::move(volume));
    }
    intent.finish = show(*to);
    return intent;
}

}  // namespace dnvme::daemon
