// SPDX-License-Identifier: Apache-2.0
#include "agent/watch_filter.h"

#include <algorithm>
#include <string>
#include <string_view>

#include <google/protobuf/util/message_differencer.h>

#include "model/controllers.h"
#include "model/find_uuid.h"
#include "model/leg_sets.h"
#include "model/owner_change.h"
#include "model/redundancy.h"
#include "model/snapshots.h"
#include "model/topology.h"
#include "store/codec.h"

namespace dnvme::daemon {

namespace {

/// An owner change that takes longer is blocked, and the leader may need to know why.
constexpr std::int64_t kTypicalOwnerChangeMs = 3000;

/// Whether the volume consists of parts or is one. A node without a role in this record may still
/// have one in a related part.
bool is_part_of_more(const v1::Volume& volume) {
    return model::is_multi_active(volume) || model::is_active_active(volume) ||
           volume.has_leg_of() || volume.has_frontend_of();
}

/// Clears the fields that only the node with the legs acts on. Changes to them are called notes.
v1::Volume without_notes(v1::Volume volume) {
    volume.clear_boot();
    volume.clear_scrub();
    if (volume.has_owner_change()) {
        volume.mutable_owner_change()->clear_receipts();
    }
    for (v1::Leg& leg : *volume.mutable_legs()) {
        leg.clear_formatted();
    }
    return volume;
}

/// One of the two versions of the records that are compared.
class Moment {
  public:
    Moment(const std::string& node, const model::Cluster& cluster)
        : node_(node), cluster_(cluster), topology_(cluster) {}

    /// The volume with the uuid that ends @p key. For a leg set, this is its base volume.
    [[nodiscard]] const v1::Volume* volume(const std::string& key) const {
        return model::find_uuid(cluster_.volumes, key.substr(key.rfind('/') + 1));
    }
    /// Whether this node owns a leg set of the snapshot behind @p key.
    [[nodiscard]] bool holds_snapshot(const std::string& key) const {
        const auto* snapshot = model::find_uuid(cluster_.snapshots, key.substr(key.rfind('/') + 1));
        const auto is_here = [this](const v1::Snapshot::Part& part) {
            const v1::Volume* base = model::find_uuid(cluster_.volumes, part.leg_set());
            return base != nullptr && topology_.is_served_by(*base, node_);
        };
        return snapshot != nullptr &&
               std::ranges::any_of(
                   model::snapshot_group(cluster_, snapshot->group()),
                   [&](const auto* one) { return std::ranges::any_of(one->parts(), is_here); });
    }
    [[nodiscard]] bool is_for_node(const v1::Volume* volume) const {
        return volume != nullptr &&
               (is_part_of_more(*volume) || topology_.takes_part(*volume, node_));
    }
    [[nodiscard]] bool has_legs(const v1::Volume& volume) const {
        return topology_.has_legs_on(volume, node_);
    }
    [[nodiscard]] bool only_has_members(const v1::Volume* volume) const {
        return volume == nullptr ||
               (!is_part_of_more(*volume) && !topology_.has_controller_on(*volume, node_) &&
                !topology_.is_served_by(*volume, node_) && !has_legs(*volume));
    }

  private:
    const std::string& node_;
    const model::Cluster& cluster_;
    const model::Topology topology_;
};

/// Whether the records differ, but only in notes. An unchanged record does not qualify: it may have
/// changed and changed back, and another node may be waiting for this node to confirm the revision.
bool is_note(const v1::Volume& old, const v1::Volume& current) {
    using google::protobuf::util::MessageDifferencer;
    return !MessageDifferencer::Equals(old, current) &&
           MessageDifferencer::Equals(without_notes(old), without_notes(current));
}

Relevance relevance_at(const std::string& key, const Moment& before, const Moment& now) {
    if (key.starts_with(store::kSnapshotPrefix)) {
        return before.holds_snapshot(key) || now.holds_snapshot(key) ? Relevance::change
                                                                     : Relevance::none;
    }
    if (!key.starts_with(store::kVolumePrefix) && !key.starts_with(store::kLegSetPrefix)) {
        return Relevance::change;
    }
    const v1::Volume* old = before.volume(key);
    const v1::Volume* current = now.volume(key);
    if (!before.is_for_node(old) && !now.is_for_node(current)) {
        return Relevance::none;
    }
    const bool others = old != nullptr && current != nullptr && !is_part_of_more(*current) &&
                        !now.has_legs(*current);
    if (others && is_note(*old, *current)) {
        return Relevance::note;
    }
    return before.only_has_members(old) && now.only_has_members(current) ? Relevance::part
                                                                         : Relevance::change;
}

}  // namespace

Relevance relevance_of(const std::string& node, const store::Loaded& before,
                       const store::Loaded& now, const std::set<std::int64_t>& own) {
    const auto written = store::written_between(before, now);
    const auto is_own = [&](const std::string& key) {
        const auto there = now.revisions.find(key);
        return there != now.revisions.end() && own.contains(there->second);
    };
    Relevance greatest = Relevance::none;
    if (written.empty()) {
        return greatest;
    }
    const Moment earlier(node, before.cluster);
    const Moment later(node, now.cluster);
    for (const std::string& key : written) {
        const Relevance relevance = relevance_at(key, earlier, later);
        greatest =
            std::max(greatest, is_own(key) ? std::min(relevance, Relevance::note) : relevance);
    }
    return greatest;
}

bool may_concern(const std::string& node, const store::Loaded& before, const store::Loaded& now) {
    const auto written = store::written_between(before, now);
    const auto is_for_all = [&](const std::string& key) {
        if (key.starts_with(store::kHostPrefix)) {
            const auto host = now.cluster.hosts.find(key.substr(key.rfind('/') + 1));
            return host == now.cluster.hosts.end() || host->second.deleting();
        }
        return !key.starts_with(store::kVolumePrefix) && !key.starts_with(store::kLegSetPrefix) &&
               !key.starts_with(store::kSnapshotPrefix);
    };
    const auto takes_part = [&](const model::Cluster& cluster) {
        const model::Topology topology(cluster);
        return std::ranges::any_of(cluster.volumes, [&](const auto& entry) {
            return topology.takes_part(entry.second, node) ||
                   topology.is_served_by(entry.second, node) ||
                   model::must_release(entry.second, node);
        });
    };
    return !written.empty() && (std::ranges::any_of(written, is_for_all) ||
                                takes_part(before.cluster) || takes_part(now.cluster));
}

bool is_in_owner_change(const std::string& node, const model::Cluster& cluster,
                        std::int64_t now_unix_ms) {
    return std::ranges::any_of(cluster.volumes, [&](const auto& entry) {
        const v1::Volume& volume = entry.second;
        const std::int64_t decided = volume.owner_change().decided_unix_ms();
        return decided > now_unix_ms - kTypicalOwnerChangeMs &&
               decided < now_unix_ms + kTypicalOwnerChangeMs && !volume.owner_change().forced() &&
               !volume.fenced() && !model::has_served(volume) &&
               model::Topology(cluster).takes_part(volume, node);
    });
}

}  // namespace dnvme::daemon
