// SPDX-License-Identifier: Apache-2.0
#include "operations/volume/design.h"

#include <algorithm>
#include <set>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "agent/found_disks.h"
#include "base/unix_time.h"
#include "base/uuid.h"
#include "health/node_status.h"
#include "model/checksums.h"
#include "model/cluster_keys.h"
#include "model/controller_nodes.h"
#include "model/controllers.h"
#include "model/encryption.h"
#include "model/feature_level.h"
#include "model/layout.h"
#include "model/owner_change.h"
#include "model/parity.h"
#include "model/sectors.h"
#include "model/topology.h"
#include "operations/labels.h"
#include "operations/tls.h"
#include "operations/volume/multi_active_design.h"
#include "operations/volume/standbys.h"
#include "placement/request.h"
#include "plan/layers/thin/layout.h"
#include "scheduler/place_legs.h"

namespace dnvme::daemon {

namespace {

/// The shape of the legs, with defaults in place of zero fields.
struct Geometry {
    std::uint32_t legs;
    std::uint64_t chunk;
    model::Shape shape;
    std::uint32_t sector;
};

/// Whether the request allows enough disks for a mirror. Free space, outages and maintenance are
/// ignored, because a temporary shortage must not leave a volume permanently without redundancy.
bool allows_mirror(const model::Cluster& cluster, const v1::VolumeSpec& spec,
                   std::uint32_t sector) {
    if (!spec.pins().empty()) {
        return std::ranges::any_of(spec.pins(), [](const auto& pin) { return pin.member() > 0; });
    }
    model::Cluster empty;
    empty.nodes = cluster.nodes;
    empty.disks = cluster.disks;
    for (const std::string& node : model::evacuating_nodes(cluster, v1::Evacuation::MAINTENANCE)) {
        empty.nodes.at(node).clear_evacuation();
    }
    plan::LegsWanted smallest{.shape = {.redundancy = v1::REDUNDANCY_RAID1, .members = 2},
                              .layout = {},
                              .rules = spec.placement(),
                              .pins = {},
                              .sector_bytes = sector};
    smallest.layout.member = 1 << 20;
    return plan::place_legs(empty, smallest).has_value();
}

Result<Geometry> fill_in(const model::Cluster& cluster, const v1::VolumeSpec& spec) {
    const std::uint32_t sector =
        spec.sector_bytes() == 0 ? model::largest_sector(cluster) : spec.sector_bytes();
    if (!model::is_sector_size(sector)) {
        return fail(
            Code::invalid,
            fmt::format("sectors of {} bytes are not possible: expected 512 or 4096", sector));
    }
    if (spec.redundancy() == v1::REDUNDANCY_MULTI_ACTIVE) {
        return fail(Code::invalid,
                    "redundancy 'multi-active' cannot be requested directly: specify several "
                    "active controllers");
    }
    v1::Redundancy redundancy = spec.redundancy();
    if (redundancy == v1::REDUNDANCY_UNSPECIFIED) {
        redundancy =
            allows_mirror(cluster, spec, sector) ? v1::REDUNDANCY_RAID1 : v1::REDUNDANCY_NONE;
    }
    const auto shape = model::make_shape(redundancy, spec.members());
    if (!shape) {
        return pass(shape.error());
    }
    return Geometry{
        .legs = spec.legs() == 0 ? 1 : spec.legs(),
        .chunk = spec.chunk_bytes() == 0 ? model::kDefaultChunk : spec.chunk_bytes(),
        .shape = *shape,
        .sector = sector,
    };
}

NewStandbys standbys_of(const v1::VolumeSpec& spec) {
    const auto named = static_cast<std::uint32_t>(spec.standby_nodes_size());
    return {.count = spec.standbys() == 0 ? named : spec.standbys(),
            .nodes = {spec.standby_nodes().begin(), spec.standby_nodes().end()}};
}

bool has_default_standbys(const v1::VolumeSpec& spec) {
    return !spec.has_standbys() && spec.standby_nodes().empty();
}

bool legs_span_nodes(const model::Cluster& cluster, const v1::Volume& volume) {
    const model::Topology topology(cluster);
    return std::ranges::all_of(volume.legs(), [&](const v1::Leg& leg) {
        return std::ranges::any_of(leg.members(), [&](const v1::LogicalDisk& member) {
            return topology.node_of(member) != topology.node_of(leg.members(0));
        });
    });
}

/// Warns if the defaults give less than a mirror with a standby. The legs must already be placed.
std::vector<std::string> warn_of_defaults(const model::Cluster& cluster, const v1::VolumeSpec& spec,
                                          const v1::Volume& volume) {
    if (spec.redundancy() == v1::REDUNDANCY_NONE) {
        return {};
    }
    if (volume.redundancy() == v1::REDUNDANCY_NONE) {
        return {
            "the volume has no redundancy because only one disk is eligible for each leg: "
            "a disk failure loses its data"};
    }
    if (has_default_standbys(spec) && !legs_span_nodes(cluster, volume)) {
        return {
            "the volume has no standby because its copies are on one node: it is unavailable "
            "while that node is down"};
    }
    return {};
}

/// Removes the unusable disks from @p cluster, and returns their names. A disk of another node
/// counts as usable until that node reports otherwise.
Result<std::vector<std::string>> drop_unusable_disks(const Context& context,
                                                     model::Cluster& cluster) {
    const auto labelled = context.disks.labelled();
    if (!labelled) {
        return pass(labelled.error());
    }
    const FoundDisks own = sort_found(*labelled, context.cluster);
    std::vector<std::string> absent;
    for (const auto& [name, disk] : cluster.disks) {
        if (disk.failing() || (disk.node() == context.node ? !own.is_sound(disk.uuid())
                                                           : is_unsound(context.statuses, &disk))) {
            absent.push_back(name);
        }
    }
    for (const auto& name : absent) {
        cluster.disks.erase(name);
    }
    return absent;
}

Result<plan::Pins> pins_of(const v1::VolumeSpec& spec, const Geometry& geometry) {
    std::vector<plan::Pin> pins;
    for (const auto& pin : spec.pins()) {
        pins.push_back({.leg = pin.leg(), .member = pin.member(), .disk = pin.disk()});
    }
    return plan::make_pins(pins, geometry.legs, geometry.shape.members);
}

std::set<std::string> nodes_with_disks(const model::Cluster& cluster) {
    std::set<std::string> nodes;
    for (const auto& [name, disk] : cluster.disks) {
        nodes.insert(disk.node());
    }
    return nodes;
}

/// A temporary outage of a node or its disks must not make copies share a node permanently.
Result<plan::PlacedLegs> place(const Context& context, plan::LegsWanted wanted) {
    const auto offline = wanted.pins.empty() ? offline_nodes(context) : std::set<std::string>();
    model::Cluster present = without(context.cluster, offline);
    auto absent = drop_unusable_disks(context, present);
    if (!absent) {
        return pass(absent.error());
    }
    if (!absent->empty()) {
        *absent = {fmt::format("unavailable disks: {}", fmt::join(*absent, ", "))};
    }
    for (const std::string& node : offline) {
        absent->push_back(offline_words(node, context.statuses));
    }
    const auto paused = wanted.pins.empty()
                            ? model::evacuating_nodes(present, v1::Evacuation::MAINTENANCE)
                            : std::set<std::string>();
    for (const std::string& node : paused) {
        absent->push_back(fmt::format("node '{}' is in maintenance", node));
    }
    wanted.share_nodes =
        offline.empty() && paused.empty() &&
        (!wanted.pins.empty() || nodes_with_disks(present) == nodes_with_disks(context.cluster));
    if (std::string nodes = wanted.rules.needs_tls() ? nodes_without_tls(present) : "";
        !nodes.empty()) {
        absent->push_back(std::move(nodes));
    }
    auto legs = plan::place_legs(present, wanted);
    if (!legs && !absent->empty()) {
        return fail(legs.error().code(),
                    fmt::format("{}; until that is resolved, {}", fmt::join(*absent, "; "),
                                legs.error().message()));
    }
    return legs;
}

v1::PlacementRules requested_rules(const v1::VolumeSpec& spec) {
    v1::PlacementRules rules = spec.placement();
    rules.set_needs_tls(rules.needs_tls() || spec.tls() != v1::TLS_NONE);
    return rules;
}

Result<plan::PlacedLegs> place(const Context& context, const v1::VolumeSpec& spec,
                               const Geometry& geometry, const plan::VolumeLayout& layout) {
    const auto pins = pins_of(spec, geometry);
    if (!pins) {
        return pass(pins.error());
    }
    return place(context, plan::LegsWanted{.legs = geometry.legs,
                                           .shape = geometry.shape,
                                           .layout = layout.leg,
                                           .rules = requested_rules(spec),
                                           .pins = *pins,
                                           .sector_bytes = geometry.sector,
                                           .checksums = spec.checksums()});
}

/// Records the placement rules of the request, if there are any.
void record_rules(const v1::VolumeSpec& spec, v1::Volume& volume) {
    v1::PlacementRules rules = requested_rules(spec);
    rules.set_pinned(!spec.pins().empty());
    if (rules.ByteSizeLong() != 0) {
        *volume.mutable_placement() = rules;
    }
}

v1::Volume make_volume(const std::string& name, const Geometry& geometry, std::uint64_t size) {
    v1::Volume volume;
    volume.set_uuid(make_uuid());
    volume.set_name(name);
    volume.set_size_bytes(size);
    volume.set_chunk_bytes(geometry.chunk);
    volume.set_redundancy(geometry.shape.redundancy);
    volume.set_members(model::recorded_members(geometry.shape));
    volume.set_epoch(1);
    return volume;
}

/// Checks that @p node, which gets the first controller, is in the preferred site.
Status check_site(const model::Cluster& cluster, const v1::Volume& volume,
                  const std::string& node) {
    const std::string& site = volume.placement().preferred_site();
    if (site.empty() || model::Topology(cluster).is_preferred(volume, node)) {
        return {};
    }
    if (node.empty()) {
        return fail(Code::precondition,
                    fmt::format("no node that accepts new volumes has the label site={0}: label "
                                "one with 'dnvmectl node set NODE --label site={0}'",
                                site));
    }
    return fail(Code::invalid,
                fmt::format("node '{}' is not in the preferred site '{}'", node, site));
}

/// Adds the controllers to a volume whose legs are placed and share one owner.
Result<v1::Volume> finish_one(const Context& context, const NewStandbys& standbys,
                              v1::Volume volume, const std::string& preferred_owner) {
    const auto nodes = nodes_of_standbys(context, volume, preferred_owner, standbys);
    if (!nodes) {
        return pass(nodes.error());
    }
    model::add_standbys(context.cluster, volume, preferred_owner, standbys.count, *nodes);
    return volume;
}

/// Adds the controllers to a volume whose legs are placed. Returns it, followed by any parts.
Result<std::vector<v1::Volume>> with_controllers(const Context& context, const v1::VolumeSpec& spec,
                                                 v1::Volume volume) {
    const model::Cluster cluster = for_controllers(context, volume);
    const std::string preferred_owner =
        spec.node().empty() ? model::first_node(cluster, volume) : spec.node();
    if (auto preferred = check_site(context.cluster, volume, preferred_owner); !preferred) {
        return pass(preferred.error());
    }
    NewStandbys standbys = standbys_of(spec);
    if (has_default_standbys(spec) && legs_span_nodes(cluster, volume)) {
        standbys.count = 1;
    }
    if (spec.actives() > 1) {
        return design_multi_active(cluster, spec, std::move(volume), preferred_owner,
                                   standbys.count);
    }
    return finish_one(context, standbys, std::move(volume), preferred_owner)
        .map([](v1::Volume made) { return std::vector{std::move(made)}; });
}

Status check_actives(const v1::VolumeSpec& spec) {
    if (spec.actives() > model::kMaxActives) {
        return fail(Code::invalid,
                    fmt::format("{} active controllers are not possible: expected 1 to {}",
                                spec.actives(), model::kMaxActives));
    }
    if (spec.mode() == v1::MODE_ACTIVE_ACTIVE && spec.actives() < 2) {
        return fail(Code::invalid, "active-active needs at least 2 active controllers");
    }
    if (spec.actives() > 1 && !spec.standby_nodes().empty()) {
        return fail(Code::invalid,
                    "standby nodes cannot be named with several active controllers: each leg has "
                    "its own standbys");
    }
    return {};
}

Status check_first_node(const Context& context, const v1::VolumeSpec& spec) {
    const std::string& node = spec.node().empty() ? context.node : spec.node();
    if (auto known = find(context.cluster.nodes, "node", node); !known) {
        return pass(known.error());
    }
    return check_takes_new(context.cluster, spec.node());
}

Result<VolumeDesign> with_lease(const v1::VolumeSpec& spec, VolumeDesign design) {
    const bool has_lease = std::ranges::any_of(design.volumes, model::has_lease);
    if (!has_lease && !spec.has_lease_ms()) {
        return design;
    }
    for (v1::Volume& volume : design.volumes) {
        if (auto set =
                set_lease(volume, spec.has_lease_ms() ? spec.lease_ms() : model::kDefaultLeaseMs);
            !set) {
            return pass(set.error());
        }
    }
    if (!has_lease) {
        return fail(Code::invalid, "only a volume with a standby on another node has a lease");
    }
    return design;
}

/// Below the feature level, the choice stays open, and the volume is converted later.
Status choose_checksums(const model::Cluster& cluster, v1::VolumeSpec& spec) {
    if (model::feature_level(cluster.self) >= model::kChecksumLevel) {
        spec.set_checksums(!spec.has_checksums() || spec.checksums());
    } else if (spec.has_checksums()) {
        return fail(Code::precondition,
                    fmt::format("checksums can be chosen or declined only from feature level {}: "
                                "upgrade all nodes first",
                                model::kChecksumLevel));
    }
    return {};
}

/// Applies the options that each leg records. Their size and provisioning are set already.
Status set_leg_options(const model::Cluster& cluster, v1::VolumeSpec spec, v1::Volume& volume) {
    spec.clear_size_bytes();
    spec.clear_thin();
    spec.clear_lease_ms();
    for (v1::Leg& leg : *volume.mutable_legs()) {
        model::merge_fields(spec, leg);
        leg.set_tls(is_for_nodes(spec.tls()));
        if (!spec.encrypt()) {
            continue;
        }
        auto key = model::new_wrapped_key(cluster, model::kPoolKeyBytes, leg.uuid());
        if (!key) {
            return pass(key.error(), "cannot encrypt the volume");
        }
        *leg.mutable_key() = *std::move(key);
    }
    if (spec.checksums()) {
        model::schedule_default_scrubs(volume, unix_now());
    }
    return model::set_rebuild_rate(volume, spec.rebuild_bytes_per_s());
}

/// Warns if the standbys of a parity volume cannot take over automatically.
void warn_of_parity(const model::Cluster& cluster, const std::vector<v1::Volume>& volumes,
                    std::vector<std::string>& warnings) {
    const model::Topology topology(cluster);
    for (const v1::Volume& volume : volumes) {
        const std::string node = topology.node_of(volume);
        const auto has_member_there = [&](const v1::Leg& leg) {
            return std::ranges::any_of(leg.members(), [&](const auto& member) {
                return topology.node_of(member) == node;
            });
        };
        if (model::has_parity(volume.redundancy()) && model::is_multi_node(volume) &&
            std::ranges::any_of(volume.legs(), has_member_there)) {
            warnings.push_back(
                fmt::format("{} does not fail over automatically if node {} is lost, because that "
                            "node has members of it: {}",
                            volume.name(), node, model::how_to_trust_parity(volume, "N")));
        }
    }
}

}  // namespace

Status set_lease(v1::Volume& volume, std::uint32_t lease_ms) {
    if (lease_ms < model::kMinLeaseMs || lease_ms > model::kMaxLeaseMs) {
        return fail(Code::invalid,
                    fmt::format("a lease of {} ms is not possible: expected {} to {}", lease_ms,
                                model::kMinLeaseMs, model::kMaxLeaseMs));
    }
    for (v1::Leg& leg : *volume.mutable_legs()) {
        leg.set_lease_ms(lease_ms);
    }
    return {};
}

Result<VolumeDesign> design_volume(const Context& context, const std::string& name,
                                   v1::VolumeSpec spec) {
    const auto geometry = fill_in(context.cluster, spec);
    if (!geometry) {
        return pass(geometry.error());
    }
    if (auto possible = check_new_standbys(standbys_of(spec)); !possible) {
        return pass(possible.error());
    }
    if (auto possible = check_actives(spec); !possible) {
        return pass(possible.error());
    }
    if (auto valid = check_labels(spec.labels()); !valid) {
        return pass(valid.error());
    }
    if (spec.thin() && spec.preallocate()) {
        return fail(Code::invalid,
                    "a volume cannot be both thin and preallocated: use --thin or --preallocate");
    }
    if (auto chosen = choose_checksums(context.cluster, spec); !chosen) {
        return pass(chosen.error());
    }
    auto layout =
        plan::layout_volume(spec.size_bytes(), geometry->legs, geometry->chunk, geometry->shape);
    if (!layout) {
        return pass(layout.error());
    }
    if (spec.thin()) {
        layout->leg = plan::thin_layout(layout->leg, geometry->shape, spec.checksums());
    }
    if (auto there = check_first_node(context, spec); !there) {
        return pass(there.error());
    }
    auto legs = place(context, spec, *geometry, *layout);
    if (!legs) {
        const bool is_default_mirror = spec.redundancy() == v1::REDUNDANCY_UNSPECIFIED &&
                                       geometry->shape.redundancy == v1::REDUNDANCY_RAID1;
        return is_default_mirror && legs.error().code() != Code::invalid
                   ? pass(legs.error(), "cannot place a mirror (the default for --redundancy)")
                   : pass(legs.error());
    }
    v1::Volume volume = make_volume(name, *geometry, layout->size);
    volume.mutable_legs()->Assign(legs->legs.begin(), legs->legs.end());
    record_rules(spec, volume);
    if (auto possible = set_leg_options(context.cluster, spec, volume); !possible) {
        return pass(possible.error());
    }
    auto warnings = warn_of_defaults(context.cluster, spec, volume);
    auto volumes = with_controllers(context, spec, std::move(volume));
    if (!volumes) {
        return pass(volumes.error());
    }
    *volumes->front().mutable_labels() = spec.labels();
    volumes->front().set_tls_hosts(is_for_hosts(spec.tls()));
    warn_of_parity(context.cluster, *volumes, warnings);
    return with_lease(spec, {.volumes = std::move(*volumes),
                             .notes = std::move(legs->notes),
                             .warnings = std::move(warnings)});
}

}  // namespace dnvme::daemon
