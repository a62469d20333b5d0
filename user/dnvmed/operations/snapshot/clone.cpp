// SPDX-License-Identifier: Apache-2.0
// Designs volumes that share the leg sets of another volume: clones and attached snapshots.
#include <algorithm>

#include <fmt/format.h>

#include "base/size.h"
#include "base/uuid.h"
#include "model/encryption.h"
#include "model/find_uuid.h"
#include "model/frontends.h"
#include "model/growth.h"
#include "model/leg_sets.h"
#include "model/multi_active.h"
#include "model/roles.h"
#include "model/snapshots.h"
#include "model/topology.h"
#include "model/validity.h"
#include "operations/completion.h"
#include "operations/labels.h"
#include "operations/snapshot/flatten.h"
#include "operations/snapshot/snapshots.h"
#include "operations/volume/volumes.h"
#include "plan/layers/thin/layout.h"
#include "scheduler/grow_legs.h"

namespace dnvme::daemon {
namespace {

/// Adds the records of one clone to a copy of the cluster.
class Cloner {
  public:
    /// @p source is the volume of @p origin. If @p origin is not complete, the clone takes over its
    /// thin devices.
    Cloner(const Context& context, model::Cluster& cluster, v1::Volume source,
           const v1::Snapshot& origin)
        : context_(context), cluster_(cluster), source_(std::move(source)), origin_(origin) {}

    /// @p main has the name and the role of the clone. Returns the names of the records, the main
    /// one first.
    Result<std::vector<std::string>> make(v1::Volume main, std::uint64_t size_bytes);

    std::vector<std::string> notes;

  private:
    Status add_on_leg_set(v1::Volume clone, const v1::Snapshot::Part& origin);
    Status add_frontends(const v1::Volume& main, const std::vector<v1::Volume>& legs);

    const Context& context_;
    model::Cluster& cluster_;
    const v1::Volume source_;
    const v1::Snapshot& origin_;
    std::vector<std::string> names_;
};

/// @p clone has the fields that it does not share with its source.
Status Cloner::add_on_leg_set(v1::Volume clone, const v1::Snapshot::Part& origin) {
    const v1::Volume* base = model::find_uuid(cluster_.volumes, origin.leg_set());
    if (base == nullptr) {
        return fail(Code::internal, "the pools of its source are gone");
    }
    clone.set_leg_set(origin.leg_set());
    v1::VolumeRecord record;
    model::add_device(record, clone);
    clone = model::join(record, record.devices(0), model::split_leg_set(*base));
    if (model::is_complete(origin_)) {
        const auto id = model::allocate_thin_id(clone);
        if (!id) {
            return pass(id.error());
        }
        clone.set_thin_id(*id);
        clone.mutable_pending_thin()->set_origin_thin_id(origin.thin_id());
    } else {
        clone.set_thin_id(origin.thin_id());
        clone.mutable_pending_thin()->set_awaits_snapshot(true);
    }
    model::put(cluster_, clone);
    names_.push_back(clone.name());
    if (model::is_read_only(clone)) {
        return {};
    }
    return plan::fit_pools(cluster_, clone).map([this](const plan::GrownVolume& grown) {
        notes.insert(notes.end(), grown.notes.begin(), grown.notes.end());
        model::put(cluster_, grown.volume);
    });
}

/// Places the frontends on the eligible nodes among those that have a frontend of the source.
Status Cloner::add_frontends(const v1::Volume& main, const std::vector<v1::Volume>& legs) {
    const model::Topology topology(context_.cluster);
    const auto offline = offline_nodes(context_);
    std::vector<std::string> nodes;
    for (const v1::Volume* frontend : model::frontends_of(context_.cluster, source_)) {
        nodes.push_back(topology.node_of(*frontend));
        for (const std::string& node : topology.controller_nodes(*frontend)) {
            if (std::ranges::count(nodes, node) == 0) {
                nodes.push_back(node);
            }
        }
    }
    std::erase_if(nodes, [&](const auto& node) {
        return offline.contains(node) || topology.is_evacuating(node);
    });
    if (nodes.size() < 2) {
        return fail(Code::precondition,
                    "a multi-active volume needs two nodes for its controllers, but those of the "
                    "source are offline or being evacuated: try again when they are back");
    }
    v1::Volume first = main;
    first.set_mode(source_.mode());
    first.set_chunk_bytes(source_.chunk_bytes());
    first.set_epoch(1);
    *first.mutable_placement() = source_.placement();
    model::stand_on(first, legs);
    const bool are_all_active = model::is_active_active(first);
    const std::vector<std::string> standbys(are_all_active ? nodes.end() : nodes.begin() + 1,
                                            nodes.end());
    std::vector<std::string> names;
    for (std::uint32_t number = 0; number < (are_all_active ? nodes.size() : 1); ++number) {
        v1::Volume frontend = number == 0 ? first : model::make_frontend(first, number, legs);
        model::add_standbys(cluster_, frontend, nodes[number],
                            static_cast<std::uint32_t>(standbys.size()), standbys);
        cluster_.volumes[frontend.name()] = frontend;
        names.push_back(frontend.name());
    }
    names_.insert(names_.begin(), names.begin(), names.end());
    return {};
}

Result<std::vector<std::string>> Cloner::make(v1::Volume main, std::uint64_t size_bytes) {
    main.set_uuid(make_uuid());
    main.set_size_bytes(size_bytes);
    main.set_tls_hosts(source_.tls_hosts());
    main.set_source(model::is_complete(origin_) ? origin_.name() : source_.name());
    if (!model::is_multi_active(source_)) {
        return add_on_leg_set(main, origin_.parts(0)).map([this] { return names_; });
    }
    std::vector<v1::Volume> legs;
    for (int i = 0; i < origin_.parts_size(); ++i) {
        v1::Volume leg;
        leg.set_uuid(make_uuid());
        model::make_leg_of(leg, main, static_cast<std::uint32_t>(i));
        leg.set_size_bytes(size_bytes / static_cast<std::uint64_t>(origin_.parts_size()));
        if (auto added = check_free_part(cluster_, leg.name()).and_then([&] {
                return add_on_leg_set(leg, origin_.parts(i));
            });
            !added) {
            return pass(added.error());
        }
        legs.push_back(cluster_.volumes.at(leg.name()));
    }
    return add_frontends(main, legs).map([this] { return names_; });
}

Result<v1::Volume> volume_of(const model::Cluster& cluster, const v1::Snapshot& snapshot) {
    const v1::Volume* volume = model::find_uuid(cluster.volumes, snapshot.volume_uuid());
    if (volume == nullptr ||
        std::ssize(model::pooled_parts(cluster, *volume)) != snapshot.parts_size()) {
        return fail(Code::precondition,
                    fmt::format("the pools of snapshot '{}' are gone: delete it", snapshot.name()));
    }
    return model::check_valid(cluster, *volume).map([&] { return *volume; });
}

Status check_only_clone_options(v1::VolumeSpec spec, bool is_independent) {
    spec.clear_size_bytes();
    spec.clear_labels();
    spec.clear_encrypt();
    if (is_independent) {
        model::clear_fields(spec, v1::Flatten());
        spec.clear_pins();
    }
    if (spec.ByteSizeLong() == 0) {
        return {};
    }
    return fail(Code::invalid,
                is_independent
                    ? "an independent clone has the controllers and the sector size of its source: "
                      "only its size, labels, layout and placement can be chosen"
                    : "a clone shares the legs of its source: only its size and its labels can be "
                      "chosen, unless you add --independent");
}

/// Rounds up as for a new volume.
Result<std::uint64_t> size_of_clone(const model::Cluster& cluster, const v1::Volume& source,
                                    const v1::Snapshot& origin, std::uint64_t requested) {
    if (requested == 0) {
        return origin.size_bytes();
    }
    const v1::Volume whole = model::gathered(cluster, source);
    const auto layout =
        plan::layout_volume(requested, static_cast<std::uint32_t>(whole.legs_size()),
                            whole.chunk_bytes(), *model::shape_of(whole));
    if (layout && layout->size < origin.size_bytes()) {
        return fail(Code::invalid,
                    fmt::format("a clone cannot be smaller than its source, which has {}",
                                format_size(origin.size_bytes())));
    }
    return layout.map(&plan::VolumeLayout::size);
}

/// Rounds @p size up until it suits the legs of @p source and those that @p request asks for.
Result<std::uint64_t> size_for_both(const v1::Volume& source,
                                    const v1::CreateVolumeRequest& request, std::uint64_t size) {
    const auto legs = static_cast<std::uint32_t>(source.legs_size());
    const model::Shape plain{.redundancy = v1::REDUNDANCY_NONE, .members = 1};
    while (true) {
        const auto layout =
            plan::layout_volume(
                size, request.legs() == 0 ? legs : request.legs(),
                request.chunk_bytes() == 0 ? source.chunk_bytes() : request.chunk_bytes(), plain)
                .and_then([&](const plan::VolumeLayout& wanted) {
                    return plan::layout_volume(wanted.size, legs, source.chunk_bytes(), plain);
                });
        if (!layout || layout->size == size) {
            return layout.map(&plan::VolumeLayout::size);
        }
        size = layout->size;
    }
}

/// The snapshot to clone. For a volume, this is a new one that is added to @p cluster.
Result<v1::Snapshot> find_origin(const Context& context, model::Cluster& cluster,
                                 const v1::CreateVolumeRequest& request, Intent& intent) {
    if (model::is_snapshot_name(request.source())) {
        return find_snapshot(cluster, request.source());
    }
    return find_writable_volume(context, request.source()).and_then([&](const v1::Volume& volume) {
        return check_thins_at_rest(cluster, volume).and_then([&] {
            // No name that a user chooses contains a colon.
            return add_snapshot(cluster, volume, "clone:" + request.name(), make_uuid(), intent);
        });
    });
}

}  // namespace

Result<Intent> clone_volume(const Context& context, const v1::CreateVolumeRequest& request) {
    if (auto valid =
            check_only_clone_options(spec_in(request), request.independent()).and_then([&] {
                return check_labels(request.labels());
            });
        !valid) {
        return pass(valid.error());
    }
    Intent intent;
    model::Cluster cluster = context.cluster;
    auto origin = find_origin(context, cluster, request, intent);
    if (!origin) {
        return pass(origin.error());
    }
    const auto source = volume_of(context.cluster, *origin);
    if (!source) {
        return pass(source.error());
    }
    if (request.encrypt() && !model::is_encrypted(model::gathered(context.cluster, *source))) {
        return fail(Code::invalid,
                    fmt::format("a clone cannot be encrypted, because '{}' is not: export a "
                                "snapshot, and import it with 'dnvmectl snapshot import --encrypt'",
                                request.source()));
    }
    const bool is_live = !model::is_complete(*origin);
    if (is_live) {
        cluster.snapshots.erase(origin->name());  // it needs no space of its own
    }
    Cloner cloner(context, cluster, *source, *origin);
    v1::Volume named;
    named.set_name(request.name());
    const auto names =
        size_of_clone(context.cluster, *source, *origin, request.size_bytes())
            .and_then([&](std::uint64_t size) { return size_for_both(*source, request, size); })
            .and_then([&](std::uint64_t size) { return cloner.make(named, size); });
    intent.notes = std::move(cloner.notes);
    if (const Status made = names.and_then([&](const auto& /*names*/) {
            return request.independent() ? begin_flatten(context, cluster, request.name(),
                                                         spec_in(request), 0, intent)
                                         : Status();
        });
        !made) {
        return pass(made.error(), fmt::format("cannot clone '{}'", request.source()));
    }
    v1::Volume& clone = cluster.volumes.at(request.name());
    *clone.mutable_labels() = request.labels();
    for (const std::string& name : *names) {
        intent.edits.emplace_back(cluster.volumes.at(name));
        intent.owners.push_back(cluster.volumes.at(name).uuid());
    }
    intent.what = fmt::format("create volume '{}' from '{}'", clone.name(), request.source());
    intent.is_awaited = true;
    intent.finish = show_served(clone);
    if (is_live) {
        for (const v1::Volume* part :
             model::pooled_parts(cluster, cluster.volumes.at(source->name()))) {
            intent.edits.emplace_back(*part);
        }
        origin->set_clone_uuid(clone.uuid());
        await_snapshots(context, {*origin}, intent);
        return intent;
    }
    intent.without = offline_nodes(context);
    for (const v1::Volume* part : model::pooled_parts(context.cluster, *source)) {
        intent.without.erase(model::Topology(context.cluster).node_of(*part));
    }
    intent.needs = model::leg_set_of(*source);
    intent.is_recorded = [uuid = clone.uuid()](const model::Cluster& now) {
        const v1::Volume* made = model::find_uuid(now.volumes, uuid);
        return made == nullptr ||
               std::ranges::none_of(model::pooled_parts(now, *made), &v1::Volume::has_pending_thin);
    };
    intent.undo = [uuid = clone.uuid()](const model::Cluster& now) {
        return undo_create(now, uuid);
    };
    return intent;
}

Result<std::vector<v1::Volume>> design_snapshot_volume(const Context& context,
                                                       const v1::Snapshot& snapshot) {
    v1::Volume volume;
    volume.set_name(snapshot.name());
    volume.mutable_attached_snapshot();
    return design_clone(context, snapshot, volume, 0);
}

Result<std::vector<v1::Volume>> design_clone(const Context& context, const v1::Snapshot& origin,
                                             const v1::Volume& main, std::uint64_t size_bytes) {
    model::Cluster cluster = context.cluster;
    return volume_of(cluster, origin)
        .and_then([&](const v1::Volume& source) {
            return size_of_clone(cluster, source, origin, size_bytes)
                .and_then([&](std::uint64_t size) {
                    return Cloner(context, cluster, source, origin).make(main, size);
                });
        })
        .map([&](const std::vector<std::string>& names) {
            std::vector<v1::Volume> volumes;
            volumes.reserve(names.size());
            for (const std::string& part : names) {
                volumes.push_back(cluster.volumes.at(part));
            }
            return volumes;
        });
}

}  // namespace dnvme::daemon
