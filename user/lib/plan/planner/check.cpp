// SPDX-License-Identifier: Apache-2.0
// The final safety check of a plan. The input may be only one failure scope of a plan, so a
// dependency on another part is not an error. Only harmful actions are rejected.
#include <algorithm>
#include <map>
#include <optional>
#include <set>

#include <fmt/format.h>

#include "base/words.h"
#include "model/names.h"
#include "plan/layers/gate_table.h"
#include "plan/layers/stack.h"
#include "plan/planner/planner.h"
#include "plan/state/references.h"

namespace dnvme::plan {
namespace {

tl::unexpected<Error> refuse(std::string why) {
    return fail(Code::precondition, std::move(why));
}

tl::unexpected<Error> not_ours(std::string_view what) {
    return fail(Code::internal,
                fmt::format("{} does not belong to dnvme: it was not changed", what));
}

bool is_frontend(const std::string& uuid) {
    return is_kind(uuid, kFrontendKind);
}

bool is_ours(const std::string& uuid, const std::string& name) {
    const auto identity = parse_dm_uuid(uuid);
    return identity && identity->kind.dm_name(identity->uuid) == name;
}

/// A raw device number such as "8:16", which may later be reused for another device.
bool is_number(const std::string& word) {
    return word.find(':') != std::string::npos &&
           word.find_first_not_of("0123456789:") == std::string::npos;
}

/// Whether the action runs even if its part is rejected later. A member gate may hold the I/O of an
/// abandoned step, which keeps the member open.
bool is_about_member(const Action& action) {
    if (const auto* failed = std::get_if<FailAll>(&action))
        return !is_frontend(failed->uuid);
    return std::holds_alternative<RecordMember>(action) ||
           std::holds_alternative<ReleaseMember>(action) ||
           std::holds_alternative<FailMember>(action);
}

template <class A>
concept OnHead = requires(const A& a) {
    a.head;
};

/// Simulates a plan. state_ is the actual state with the steps so far applied.
class Checker {
  public:
    explicit Checker(const KernelState& actual) : actual_(actual), state_(actual) {}

    Checked check(const std::vector<Action>& plan) {
        std::size_t urgent = 0;
        for (std::size_t i = 0; i < plan.size(); i++) {
            const Action& action = plan[i];
            if (Status ok = std::visit([this](const auto& a) { return (*this)(a); }, action); !ok)
                return {.verdict = pass(ok.error(), describe(action)), .urgent = urgent};
            apply_to(state_, action);
            const bool follows = urgent != 0 && urgent == i;
            if (is_about_member(action) || (follows && std::holds_alternative<ReloadDm>(action)))
                urgent = i + 1;
        }
        return {};
    }

    /// Undoes the effects of @p plan before the next part is checked.
    void forget(const std::vector<Action>& plan) {
        for (const Action& action : plan)
            undo(state_, actual_, action);
        fenced_.clear();
    }

    Status operator()(const CreateDm& a) const;
    Status operator()(const ReloadDm& a) const;
    Status operator()(const Fence& a);
    Status operator()(const FailAll& a) const;
    Status operator()(const RemoveDm& a) const;
    Status operator()(const WipeDm& a) const;
    Status operator()(const WipeRemote& a) const;
    Status operator()(const ResyncDirty& a) const;
    Status operator()(const TrustParity& a) const { return (*this)(ResyncDirty{a.rmeta_uuid}); }
    Status operator()(const FailMember& a) const;
    Status operator()(const ReleaseMember& a) const;
    Status operator()(const CreateSubsystem& a) const;
    Status operator()(const RemoveSubsystem& a) const;
    Status operator()(const AnnounceSize& a) const { return knows_subsystem(a.nqn); }
    Status operator()(const RemoveNamespace& a) const;
    Status operator()(const DisallowHost& a) const;
    Status operator()(const UnlinkSubsystem& a) const;
    Status operator()(const CreatePort& a) const;
    Status operator()(const Connect& a) const;
    Status operator()(const Disconnect& a) const;
    template <OnHead A>
    Status operator()(const A& a) const {
        return model::is_head_dir(a.head) ? Status() : not_ours("head " + a.head);
    }
    /// The other actions cannot harm a device in use.
    template <class A>
    Status operator()(const A& /*a*/) const {
        return {};
    }

  private:
    [[nodiscard]] static Status table_is_ours(const DmDevice& device);
    [[nodiscard]] Status is_ours_alone(const std::string& uuid) const;
    [[nodiscard]] Status knows_subsystem(const std::string& nqn) const;
    [[nodiscard]] Status is_cut(const std::string& nqn) const;
    [[nodiscard]] Status is_only_frontend(const DmDevice& frontend) const;
    [[nodiscard]] Status keeps_its_legs(const DmDevice& frontend) const;
    [[nodiscard]] Status keeps_its_size(const DmDevice& device) const;
    [[nodiscard]] Status keeps_its_data(const DmDevice& device) const;
    [[nodiscard]] bool has_room_for_member(const DmDevice& slices) const;

    const KernelState& actual_;
    /// The holder counts of actual_. Computed lazily, because a plan may remove thousands of
    /// devices or none.
    mutable std::optional<std::map<std::string, std::size_t, std::less<>>> holders_;
    KernelState state_;
    std::set<std::string> fenced_;  ///< dm uuids of the frontends that this plan fences
};

Status Checker::table_is_ours(const DmDevice& device) {
    if (!is_ours(device.uuid, device.name))
        return not_ours("dm device " + device.name);
    for (const DmTarget& target : device.table) {
        const auto words = split_words(target.params);
        const auto number = std::find_if(words.begin(), words.end(), is_number);
        if (number != words.end())
            return not_ours("device " + *number);
    }
    for (const std::string& below : dm_devices_below(device)) {
        if (!parse_dm_uuid(below))
            return not_ours("dm device " + below);
    }
    return {};
}

/// Rejects a device with foreign openers. Uses the actual state, because the plan closes none of
/// them.
Status Checker::is_ours_alone(const std::string& uuid) const {
    const auto device = actual_.dm.find(uuid);
    if (device == actual_.dm.end() || device->second.opens == 0)
        return {};
    if (!holders_)
        holders_ = count_holders(actual_);
    const auto holders = static_cast<std::int32_t>((*holders_)[uuid]);
    if (device->second.opens == holders + 1 && is_kind(uuid, kRmetaKind))
        return refuse(
            fmt::format("it is still open: dnvmed is waiting for that member, or another process "
                        "uses /dev/mapper/{}",
                        device->second.name));
    if (device->second.opens > holders)
        return refuse(
            fmt::format("it is in use outside dnvme (open count {} excluding dnvme's own devices): "
                        "find the process that uses /dev/mapper/{} and stop it",
                        device->second.opens - holders, device->second.name));
    return {};
}

Status Checker::knows_subsystem(const std::string& nqn) const {
    if (!state_.subsystems.contains(nqn))
        return not_ours("nvmet subsystem " + nqn);
    return {};
}

Status Checker::is_cut(const std::string& nqn) const {
    for (const auto& [id, port] : state_.ports) {
        if (port.subsystems.contains(nqn))
            return refuse(fmt::format("hosts are still connected through port {}", id));
    }
    return {};
}

/// Invariant 3: no two frontends share a leg. The frontend of a destination is exempt, because its
/// only writer is the frontend above its copy device.
Status Checker::is_only_frontend(const DmDevice& frontend) const {
    for (const std::string& leg : dm_devices_below(frontend)) {
        for (const DmDevice* other : devices_above(state_, kFrontendKind, leg)) {
            if (other->uuid != frontend.uuid &&
                devices_above(actual_, kCopyKind, other->uuid).empty())
                return refuse(fmt::format("{} still has its legs", other->name));
        }
    }
    return {};
}

/// A frontend must be fenced before it loses its legs.
Status Checker::keeps_its_legs(const DmDevice& frontend) const {
    const auto there = state_.dm.find(frontend.uuid);
    const bool loses = there != state_.dm.end() && !dm_devices_below(there->second).empty() &&
                       dm_devices_below(frontend).empty();
    if (loses && !fenced_.contains(frontend.uuid))
        return refuse("it must be fenced before its legs are removed");
    return {};
}

/// Whether @p slices holds all that the sparse member on it maps.
bool Checker::has_room_for_member(const DmDevice& slices) const {
    if (!is_kind(slices.uuid, kSlicesKind))
        return false;
    const DmDevice* member = kSumsKind.find(state_, parse_dm_uuid(slices.uuid).value().uuid);
    return member != nullptr && member_space(*member) &&
           base_extent(member->table[0]).end() <= slices.sectors();
}

/// A record from before a growth of a sparse member may name slices that it no longer has.
Status Checker::keeps_its_data(const DmDevice& device) const {
    const auto there = state_.dm.find(device.uuid);
    const auto before = there == state_.dm.end() ? std::nullopt : member_space(there->second);
    const auto now = member_space(device);
    if (before && (!now || now->growths < before->growths))
        return refuse("the member has grown since its record was written");
    if (before && now->room < before->needed)
        return refuse("the member still has data in the space that it would lose");
    return {};
}

/// A device must not shrink, because its holders have data up to its end.
Status Checker::keeps_its_size(const DmDevice& device) const {
    const auto there = state_.dm.find(device.uuid);
    if (there == state_.dm.end() || there->second.sectors() <= device.sectors() ||
        has_room_for_member(device))
        return keeps_its_data(device);
    return refuse(fmt::format("it would shrink from {} to {} sectors", there->second.sectors(),
                              device.sectors()));
}

Status Checker::operator()(const CreateDm& a) const {
    if (state_.dm.contains(a.device.uuid))
        return refuse("it already exists");
    if (Status alone = is_frontend(a.device.uuid) ? is_only_frontend(a.device) : Status(); !alone)
        return alone;
    return table_is_ours(a.device);
}

Status Checker::operator()(const ReloadDm& a) const {
    if (Status keeps = keeps_its_size(a.device); !keeps)
        return keeps;
    if (is_frontend(a.device.uuid)) {
        if (Status alone = is_only_frontend(a.device); !alone)
            return alone;
        if (Status fenced = keeps_its_legs(a.device); !fenced)
            return fenced;
    }
    return table_is_ours(a.device);
}

Status Checker::operator()(const Fence& a) {
    if (!has_property(a.uuid, &DeviceKind::can_fence))
        return not_ours("dm device " + a.uuid);
    fenced_.insert(a.uuid);
    return {};
}

/// A connected host would pass the I/O errors on to its applications.
Status Checker::operator()(const FailAll& a) const {
    if (!has_property(a.uuid, &DeviceKind::can_fence))
        return not_ours("dm device " + a.uuid);
    for (const auto& [nqn, subsystem] : state_.subsystems) {
        for (const auto& [nsid, ns] : subsystem.namespaces) {
            if (ns.device_uuid != a.uuid)
                continue;
            if (Status cut = is_cut(nqn); !cut)
                return cut;
        }
    }
    return {};
}

Status Checker::operator()(const RemoveDm& a) const {
    if (!parse_dm_uuid(a.uuid))
        return not_ours("dm device " + a.name);
    return is_ours_alone(a.uuid);
}

/// A device is wiped only while nothing is stacked on it.
Status Checker::operator()(const WipeDm& a) const {
    if (!has_property(a.uuid, &DeviceKind::can_wipe))
        return not_ours("dm device " + a.uuid);
    if (count_holders(state_, a.uuid) != 0)
        return refuse("another device is stacked on it");
    return is_ours_alone(a.uuid);
}

Status Checker::operator()(const WipeRemote& a) const {
    if (!state_.connections.contains(model::logical_disk_nqn(a.logical_disk)))
        return not_ours("logical disk " + a.logical_disk);
    return is_held(state_, a.logical_disk) ? refuse("another device is stacked on it") : Status();
}

/// A running array keeps its superblocks in memory, and would overwrite changes made below it.
Status Checker::operator()(const ResyncDirty& a) const {
    if (!is_kind(a.rmeta_uuid, kRmetaKind))
        return not_ours("dm device " + a.rmeta_uuid);
    if (count_holders(state_, a.rmeta_uuid) != 0)
        return refuse("its array is running");
    return is_ours_alone(a.rmeta_uuid);
}

Status Checker::operator()(const FailMember& a) const {
    const bool gate = has_property(a.uuid, &DeviceKind::can_fail);
    return gate ? Status() : not_ours("dm device " + a.uuid);
}

Status Checker::operator()(const ReleaseMember& a) const {
    const bool gate = has_property(a.uuid, &DeviceKind::can_release);
    return gate ? Status() : not_ours("dm device " + a.uuid);
}

Status Checker::operator()(const CreateSubsystem& a) const {
    if (state_.subsystems.contains(a.nqn))
        return refuse("it already exists");
    return {};
}

Status Checker::operator()(const RemoveSubsystem& a) const {
    if (Status known = knows_subsystem(a.nqn); !known)
        return known;
    return is_cut(a.nqn);
}

/// The removal of a namespace waits for in-flight I/O, and a connected host would keep sending
/// more.
Status Checker::operator()(const RemoveNamespace& a) const {
    if (Status known = knows_subsystem(a.nqn); !known)
        return known;
    return is_cut(a.nqn);
}

/// Without an eviction or a cut the host would stay connected.
Status Checker::operator()(const DisallowHost& a) const {
    if (Status known = knows_subsystem(a.nqn); !known)
        return known;
    return a.evicts ? Status() : is_cut(a.nqn);
}

Status Checker::operator()(const UnlinkSubsystem& a) const {
    return knows_subsystem(a.nqn);
}

Status Checker::operator()(const CreatePort& a) const {
    if (state_.ports.contains(a.port.id))
        return refuse("it already exists");
    return {};
}

/// A second connection would be another path to the same blocks.
Status Checker::operator()(const Connect& a) const {
    const auto there = state_.connections.find(a.connection.nqn);
    const bool twice =
        there != state_.connections.end() && there->second.host_nqn == a.connection.host_nqn;
    return twice ? refuse("it is already connected") : Status();
}

Status Checker::operator()(const Disconnect& a) const {
    const auto there = state_.connections.find(a.nqn);
    if (there == state_.connections.end() || there->second.host_nqn != a.host_nqn)
        return not_ours("connection to " + a.nqn);
    const std::string uuid = model::uuid_in_nqn(a.nqn).value_or("");
    const bool is_in_use = a.is_below_gate ? is_exposed(state_, uuid) : is_held(state_, uuid);
    return is_in_use ? refuse("another device is stacked on it") : Status();
}

}  // namespace

std::set<std::string> must_be_free(const std::vector<Action>& plan) {
    std::set<std::string> uuids;
    for (const Action& action : plan) {
        if (const auto* removal = std::get_if<RemoveDm>(&action))
            uuids.insert(removal->uuid);
        else if (const auto* wipe = std::get_if<WipeDm>(&action))
            uuids.insert(wipe->uuid);
        else if (const auto* resync = std::get_if<ResyncDirty>(&action))
            uuids.insert(resync->rmeta_uuid);
        else if (const auto* trust = std::get_if<TrustParity>(&action))
            uuids.insert(trust->rmeta_uuid);
    }
    return uuids;
}

Status check_plan(const std::vector<Action>& plan, const KernelState& actual) {
    return Checker(actual).check(plan).verdict;
}

std::vector<Checked> check_parts(const std::vector<std::vector<Action>>& parts,
                                 const KernelState& actual) {
    std::vector<Checked> checked;
    if (parts.empty())
        return checked;
    Checker checker(actual);
    for (const std::vector<Action>& part : parts) {
        checked.push_back(checker.check(part));
        checker.forget(part);
    }
    return checked;
}

}  // namespace dnvme::plan
