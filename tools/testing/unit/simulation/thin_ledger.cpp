// SPDX-License-Identifier: Apache-2.0
#include "thin_ledger.h"

#include <algorithm>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "model/controllers.h"
#include "model/find_uuid.h"
#include "model/leg_sets.h"
#include "model/snapshots.h"
#include "model/sparse.h"
#include "plan/layers/thin/thin.h"
#include "plan/state/references.h"

namespace dnvme::lives {
namespace {

using Thins = std::vector<ThinLedger::Thin>;

Thins thins_of(const model::Cluster& cluster, const v1::Volume& volume) {
    Thins thins;
    for (const v1::Volume* part : model::pooled_parts(cluster, volume)) {
        for (const v1::Leg& leg : part->legs())
            thins.emplace_back(leg.uuid(), part->thin_id());
    }
    return thins;
}

/// Omits the parts whose leg set is gone.
Thins thins_of(const model::Cluster& cluster, const v1::Snapshot& snapshot) {
    Thins thins;
    for (const v1::Snapshot::Part& part : snapshot.parts()) {
        if (const v1::Volume* base = model::find_uuid(cluster.volumes, part.leg_set())) {
            for (const v1::Leg& leg : base->legs())
                thins.emplace_back(leg.uuid(), part.thin_id());
        }
    }
    return thins;
}

}  // namespace

void ThinLedger::expect(const model::Cluster& cluster, const v1::Snapshot& snapshot) {
    const Thins copies = thins_of(cluster, snapshot);
    const Thins origins =
        thins_of(cluster, *model::find_uuid(cluster.volumes, snapshot.volume_uuid()));
    const std::string owner =
        snapshot.clone_uuid().empty() ? snapshot.uuid() : snapshot.clone_uuid();
    for (std::size_t i = 0; i < copies.size(); i++)
        requests_[{owner, copies[i]}] = {origins.at(i), issued_, snapshot.group()};
}

void ThinLedger::expect(const model::Cluster& cluster, const std::vector<daemon::Edit>& edits) {
    for (const daemon::Edit& edit : edits) {
        if (const auto* snapshot = std::get_if<v1::Snapshot>(&edit))
            expect(cluster, *snapshot);
        const auto* volume = std::get_if<v1::Volume>(&edit);
        if (volume != nullptr && volume->has_flatten())
            sources_[volume->uuid()] = {volume->legs(0).uuid(), volume->thin_id()};
        if (volume == nullptr || !volume->has_pending_thin() ||
            volume->pending_thin().awaits_snapshot())
            continue;
        for (const v1::Leg& leg : volume->legs()) {
            const std::pair key(model::record_uuid(*volume), Thin(leg.uuid(), volume->thin_id()));
            requests_.erase(key);
            if (volume->pending_thin().has_origin_thin_id())
                requests_[key] = {
                    {leg.uuid(), volume->pending_thin().origin_thin_id()}, issued_, ""};
        }
    }
}

std::set<std::uint32_t> ThinLedger::ids_in(const std::string& leg) const {
    const auto pool = pools_.find(plan::dm_reference(plan::kTmetaKind.dm_uuid(leg)));
    auto ids = pool == pools_.end() ? std::set<std::uint32_t>() : pool->second;
    ids.erase(model::kBalloonThinId);
    return ids;
}

std::uint64_t ThinLedger::last_write_in(const std::string& group) {
    std::uint64_t last = 0;
    for (const auto& [key, request] : requests_) {
        if (!group.empty() && request.group == group && !initial_[key.second].empty())
            last = std::max(last, *initial_[key.second].rbegin());
    }
    return last;
}

void ThinLedger::check_copy(const std::string& name, const std::string& owner, const Thin& thin) {
    const auto found = requests_.find({owner, thin});
    if (found == requests_.end())
        return;
    if (!ids_in(thin.first).contains(thin.second))
        return ledger_.note(fmt::format("S4: {} has no thin device in leg {}", name, thin.first));
    const Request& request = found->second;
    const Writes& copied = initial_[thin];
    if (!std::ranges::includes(contents_[request.origin], copied))
        return ledger_.note(fmt::format("S3: {} has data that its source never had", name));
    const std::uint64_t last = last_write_in(request.group);
    for (const std::uint64_t write : contents_[request.origin]) {
        if (copied.contains(write) || !acknowledged_.contains(write))
            continue;
        if (write <= request.issued)
            return ledger_.note(fmt::format("S1: {} lacks the earlier write {}", name, write));
        if (write < last)
            return ledger_.note(fmt::format("S2: {} lacks write {} before {}", name, write, last));
    }
}

/// A revert gives the volume other thin devices.
void ThinLedger::check_flattened(const model::Cluster& cluster) {
    for (const auto& [uuid, source] : sources_) {
        const v1::Volume* volume = model::find_uuid(cluster.volumes, uuid);
        if (volume == nullptr || !model::is_base(*volume) || volume->thin_id() != 0)
            continue;
        for (const std::uint64_t write : contents_[source]) {
            for (const Thin& thin : thins_of(cluster, *volume)) {
                if (acknowledged_.contains(write) && !contents_[thin].contains(write))
                    return ledger_.note(
                        fmt::format("S5: {} lacks write {}", volume->name(), write));
            }
        }
    }
}

void ThinLedger::check(const model::Cluster& cluster) {
    check_flattened(cluster);
    if (requests_.empty())
        return;
    for (const auto& [name, snapshot] : cluster.snapshots) {
        if (!model::is_ready(cluster, snapshot))
            continue;
        if (thins_of(cluster, snapshot).empty())
            ledger_.note(fmt::format("S4: the pools of {} are gone", name));
        for (const Thin& thin : thins_of(cluster, snapshot)) {
            check_copy(name, snapshot.uuid(), thin);
            if (contents_[thin] != initial_[thin])
                ledger_.note(fmt::format("S3: {} has changed", name));
        }
    }
    for (const auto& [name, volume] : cluster.volumes) {
        if (volume.deleting() || volume.has_pending_thin() || model::is_multi_active(volume))
            continue;
        for (const Thin& thin : thins_of(cluster, volume))
            check_copy(name, model::record_uuid(volume), thin);
    }
}

void ThinLedger::check_at_rest(const model::Cluster& cluster) {
    check(cluster);
    std::map<std::string, std::set<std::uint32_t>> recorded;
    for (const auto& [name, snapshot] : cluster.snapshots) {
        if (!model::is_complete(snapshot) || !snapshot.clone_uuid().empty())
            ledger_.note(fmt::format("in the end {} is still being taken", name));
        for (const auto& [leg, id] : thins_of(cluster, snapshot))
            recorded[leg].insert(id);
    }
    for (const auto& [name, volume] : cluster.volumes) {
        if (volume.has_pending_thin() || !volume.deleted_thin_ids().empty())
            ledger_.note(fmt::format("in the end {} has thin devices to create or delete", name));
        if (model::is_multi_active(volume))
            continue;
        for (const auto& [leg, id] : thins_of(cluster, volume))
            recorded[leg].insert(id);
    }
    for (const auto& [leg, ids] : recorded) {
        if (ids != ids_in(leg))
            ledger_.note(fmt::format("S4: leg {} has the thin devices {} instead of {}", leg,
                                     ids_in(leg), ids));
    }
}

std::vector<ThinLedger::Writes> ThinLedger::contents_of(const model::Cluster& cluster,
                                                        const std::string& name) {
    std::vector<Writes> legs;
    for (const Thin& thin : cluster.volumes.contains(name)
                                ? thins_of(cluster, cluster.volumes.at(name))
                                : thins_of(cluster, cluster.snapshots.at(name)))
        legs.push_back(contents_[thin]);
    return legs;
}

}  // namespace dnvme::lives
