// SPDX-License-Identifier: Apache-2.0
#include "operations/snapshot/flatten.h"

#include <algorithm>

#include <fmt/format.h>

#include "base/size.h"
#include "base/unix_time.h"
#include "model/find_uuid.h"
#include "model/flatten.h"
#include "model/growth.h"
#include "model/leg_sets.h"
#include "model/owner_change.h"
#include "model/redundancy.h"
#include "model/snapshots.h"
#include "model/tls.h"
#include "model/topology.h"
#include "model/validity.h"
#include "operations/completion.h"
#include "operations/snapshot/snapshots.h"
#include "operations/volume/design.h"
#include "operations/volume/volumes.h"
#include "scheduler/new_member.h"
#include "scheduler/place_legs.h"

namespace dnvme::daemon {
namespace {

/// Up to this limit, all legs of a multi-active volume switch in one store transaction.
constexpr int kMaxParts = 16;
constexpr std::uint64_t kMinRate = model::kMiB;
constexpr std::uint64_t kMaxRate = 1024 * model::kGiB;

Status check_changes(const v1::VolumeSpec& changes, const v1::Volume& volume) {
    if (!changes.placement().preferred_site().empty()) {
        return fail(Code::invalid,
                    "the controllers stay on their nodes: change the preferred site afterwards "
                    "with 'dnvmectl volume set'");
    }
    if (!model::is_multi_active(volume)) {
        return {};
    }
    if ((changes.legs() != 0 && static_cast<int>(changes.legs()) != volume.legs_size()) ||
        (changes.chunk_bytes() != 0 && changes.chunk_bytes() != volume.chunk_bytes())) {
        return fail(Code::invalid,
                    "a multi-active volume keeps its number of legs and its chunk size: omit "
                    "--legs and --chunk");
    }
    return volume.legs_size() <= kMaxParts
               ? Status()
               : fail(Code::precondition,
                      fmt::format("a multi-active volume with more than {} legs cannot be "
                                  "flattened: export and import a snapshot of it instead",
                                  kMaxParts));
}

/// The settings for one part, without its disks.
v1::Flatten settings_for(const v1::VolumeSpec& changes, const v1::Volume& part) {
    auto flatten = model::converted<v1::Flatten>(with_changes(spec_of(part), changes));
    if (part.has_leg_of()) {
        flatten.set_legs(1);
    }
    flatten.mutable_placement()->clear_preferred_site();
    flatten.set_since_unix_s(unix_now());
    return flatten;
}

/// Adds the pinned disks of part @p number of @p parts to its settings.
Status add_pins(const v1::VolumeSpec& changes, std::uint32_t number, std::uint32_t parts,
                v1::Flatten& flatten) {
    std::vector<plan::Pin> pins;
    for (const v1::Pin& pin : changes.pins()) {
        pins.push_back({.leg = pin.leg(), .member = pin.member(), .disk = pin.disk()});
    }
    return model::make_shape(flatten.redundancy(), flatten.members())
        .and_then([&](const model::Shape& shape) {
            return plan::make_pins(pins, parts * flatten.legs(), shape.members);
        })
        .map([&](const plan::Pins& disks) {
            for (std::uint32_t leg = 0; !disks.empty() && leg < flatten.legs(); ++leg) {
                for (const std::string& disk : disks.at(number * flatten.legs() + leg)) {
                    flatten.add_disks(disk);
                }
            }
        });
}

/// The controllers and the settings for hosts stay with @p part.
v1::VolumeSpec spec_of_destination(const model::Cluster& cluster, const v1::Volume& part) {
    const v1::Flatten& flatten = part.flatten();
    v1::VolumeSpec spec = spec_of(part);
    model::clear_fields(spec, flatten);
    model::merge_fields(flatten, spec);
    spec.set_node(model::Topology(cluster).node_of(part));
    spec.set_standbys(0);
    spec.clear_lease_ms();
    spec.clear_labels();
    spec.set_tls(model::has_tls_between_nodes(part) ? v1::TLS_NODES : v1::TLS_NONE);
    spec.mutable_placement()->set_needs_tls(part.placement().needs_tls());
    const int members = std::max(1, flatten.disks_size() / std::max<int>(1, spec.legs()));
    for (int i = 0; i < flatten.disks_size(); ++i) {
        v1::Pin& pin = *spec.add_pins();
        pin.set_leg(static_cast<std::uint32_t>(i / members));
        pin.set_member(static_cast<std::uint32_t>(i % members));
        pin.set_disk(flatten.disks(i));
    }
    return spec;
}

/// Places the destination of a new attempt on the node of the owner, and adds both to @p cluster.
Status add_attempt(const Context& context, model::Cluster& cluster, v1::Volume part,
                   Intent& intent) {
    auto design = design_volume(context.with(cluster), model::destination_name("new"),
                                spec_of_destination(cluster, part));
    if (!design) {
        return pass(design.error());
    }
    v1::Volume& destination = design->volumes.front();
    if (destination.size_bytes() != part.size_bytes()) {
        return fail(Code::invalid,
                    fmt::format("its size cannot be divided among {} legs with this chunk size: "
                                "first resize it to a valid size, such as {}",
                                destination.legs_size(), format_size(destination.size_bytes())));
    }
    if (model::has_parity(destination.redundancy()) && !model::has_parity(part.redundancy()) &&
        model::has_lease(part)) {
        intent.warnings.push_back(fmt::format(
            "with parity, {} fails over automatically only while all its members are available",
            part.name()));
    }
    destination.set_name(model::destination_name(destination.uuid()));
    destination.mutable_copy_of()->set_volume_uuid(part.uuid());
    for (v1::Leg& leg : *destination.mutable_legs()) {
        if (model::has_lease(part)) {
            leg.set_lease_ms(static_cast<std::uint32_t>(model::lease_of(part.legs(0)).count()));
        }
    }
    part.mutable_flatten()->mutable_attempt()->set_destination(destination.uuid());
    model::put(cluster, part);
    model::put(cluster, destination);
    for (const std::string& note : design->notes) {
        intent.notes.push_back(part.has_leg_of() ? fmt::format("{}: new {}", part.name(), note)
                                                 : "new " + note);
    }
    intent.edits.emplace_back(destination);
    return {};
}

bool names_a_layout(const v1::FlattenVolumeRequest& request) {
    return spec_in(request).ByteSizeLong() != 0;
}

Status check_can_flatten(const model::Cluster& cluster, const v1::Volume& volume,
                         const v1::FlattenVolumeRequest& request) {
    if (auto rests = check_not_flattening(cluster, volume); !rests) {
        return rests;
    }
    const auto parts = model::pooled_parts(cluster, volume);
    const bool has_own_legs =
        std::ranges::any_of(parts, [](const auto* part) { return model::is_base(*part); });
    if (has_own_legs && !names_a_layout(request)) {
        return fail(Code::precondition,
                    fmt::format("volume '{}' already has legs of its own: to change them, use "
                                "'dnvmectl volume set' with --redundancy or --legs",
                                volume.name()));
    }
    if (const auto snapshots = model::snapshots_of(cluster, volume); !snapshots.empty()) {
        return fail(Code::precondition,
                    fmt::format("snapshots cannot move with volume '{}': delete '{}' first, or "
                                "create a new clone with --independent",
                                volume.name(), snapshots.front()->name()));
    }
    if (has_own_legs && model::has_dependents(cluster, volume)) {
        return fail(
            Code::precondition,
            fmt::format("clones share the legs of volume '{}': flatten or delete them first",
                        volume.name()));
    }
    if (auto rests = has_own_legs ? check_thins_at_rest(cluster, volume) : Status(); !rests) {
        return rests;
    }
    if (volume.has_transfer() || std::ranges::any_of(parts, &v1::Volume::has_growth)) {
        return fail(Code::conflict, fmt::format("volume '{}' is being resized or transferred: try "
                                                "again when that has ended",
                                                volume.name()));
    }
    return check_no_findings(cluster, volume);
}

std::vector<Edit> without_flatten(const model::Cluster& cluster, const v1::Volume& volume) {
    std::vector<Edit> edits;
    for (const v1::Volume* recorded : model::pooled_parts(cluster, volume)) {
        v1::Volume part = *recorded;
        part.clear_flatten();
        edits.emplace_back(std::move(part));
    }
    return edits;
}

Result<Intent> cancel_flatten(const Context& context, const v1::FlattenVolumeRequest& request,
                              const v1::Volume& volume) {
    if (names_a_layout(request) || request.bytes_per_s() != 0) {
        return fail(Code::invalid, "--cancel cannot be combined with settings for the new legs");
    }
    if (volume.has_origin()) {
        return fail(Code::precondition,
                    fmt::format("volume '{}' is being imported: to cancel that, delete the volume",
                                volume.name()));
    }
    if (!model::is_flattening(context.cluster, volume)) {
        return fail(
            Code::precondition,
            fmt::format("volume '{}' is not being flattened, and is not changing its layout",
                        volume.name()));
    }
    Intent intent;
    intent.what = fmt::format("stop flattening volume '{}'", volume.name());
    intent.edits = without_flatten(context.cluster, volume);
    intent.without = offline_nodes(context);
    intent.finish = show(volume);
    return intent;
}

Intent give_up_destination(const Context& context, v1::Volume part) {
    Intent intent;
    intent.what = fmt::format("give up the new legs of volume '{}'", part.name());
    model::fail_attempt(part, "the new legs did not start within ten minutes", unix_now());
    intent.edits.emplace_back(std::move(part));
    intent.without = offline_nodes(context);
    return intent;
}

}  // namespace

Status check_no_findings(const model::Cluster& cluster, const v1::Volume& volume) {
    for (const v1::Volume* part : model::pooled_parts(cluster, volume)) {
        if (plan::has_scrub_findings(model::base_of(cluster, *part))) {
            return fail(Code::precondition,
                        fmt::format("a scrub has found damage in the legs of volume '{}', which a "
                                    "copy would make permanent: run 'dnvmectl volume repair' first",
                                    volume.name()));
        }
    }
    return {};
}

Status check_copy_rate(std::uint64_t bytes_per_s) {
    if (bytes_per_s != 0 && (bytes_per_s < kMinRate || bytes_per_s > kMaxRate)) {
        return fail(Code::invalid, fmt::format("a rate of {}/s is out of range: use 1M to 1T",
                                               format_size(bytes_per_s)));
    }
    return {};
}

Status check_not_flattening(const model::Cluster& cluster, const v1::Volume& volume) {
    if (!model::is_flattening(cluster, volume)) {
        return check_not_migrating(volume);
    }
    const v1::Volume& part = *model::pooled_parts(cluster, volume).front();
    const std::string cancel = model::is_base(part)
                                   ? fmt::format("set {} --cancel-layout", volume.name())
                                   : fmt::format("flatten {} --cancel", volume.name());
    return fail(
        Code::conflict,
        fmt::format("volume '{}' {}: wait for that{}", volume.name(), model::flatten_words(part),
                    part.has_origin() ? "" : ", or run 'dnvmectl volume " + cancel + "'"));
}

Status begin_flatten(const Context& context, model::Cluster& cluster, const std::string& name,
                     const v1::VolumeSpec& changes, std::uint64_t bytes_per_s, Intent& intent) {
    const v1::Volume& volume = cluster.volumes.at(name);
    if (auto valid =
            check_copy_rate(bytes_per_s).and_then([&] { return check_changes(changes, volume); });
        !valid) {
        return valid;
    }
    intent.starts_jobs = true;
    const auto parts = model::pooled_parts(cluster, volume);
    const auto count = static_cast<std::uint32_t>(parts.size());
    for (std::uint32_t number = 0; number < count; ++number) {
        v1::Volume part = *parts[number];
        *part.mutable_flatten() = settings_for(changes, part);
        part.mutable_flatten()->set_bytes_per_s(bytes_per_s);
        if (auto added = add_pins(changes, number, count, *part.mutable_flatten()).and_then([&] {
                return add_attempt(context, cluster, part, intent);
            });
            !added) {
            return added;
        }
    }
    return {};
}

Result<Intent> flatten_volume(const Context& context, const v1::FlattenVolumeRequest& request) {
    const auto volume = find_writable_volume(context, request.name());
    if (!volume) {
        return pass(volume.error());
    }
    if (request.cancel()) {
        return cancel_flatten(context, request, *volume);
    }
    if (auto possible = check_can_flatten(context.cluster, *volume, request); !possible) {
        return pass(possible.error());
    }
    Intent intent;
    const bool is_clone = !model::is_base(*model::pooled_parts(context.cluster, *volume).front());
    intent.what = fmt::format("{} volume '{}'", is_clone ? "flatten" : "change the layout of",
                              volume->name());
    model::Cluster cluster = context.cluster;
    if (auto begun = begin_flatten(context, cluster, volume->name(), spec_in(request),
                                   request.bytes_per_s(), intent);
        !begun) {
        return pass(begun.error(), intent.what);
    }
    intent.without = offline_nodes(context);
    const model::Topology topology(cluster);
    for (const v1::Volume* part :
         model::pooled_parts(cluster, cluster.volumes.at(volume->name()))) {
        intent.edits.emplace_back(*part);
        intent.owners.push_back(part->flatten().attempt().destination());
        intent.without.erase(topology.node_of(*part));
    }
    intent.undo = [uuid = volume->uuid()](const model::Cluster& now) -> Result<std::vector<Edit>> {
        const v1::Volume* found = model::find_uuid(now.volumes, uuid);
        return found == nullptr ? std::vector<Edit>() : without_flatten(now, *found);
    };
    intent.finish = show(*volume);
    return intent;
}

Result<Intent> retry_flatten(const Context& context, const std::string& part_uuid) {
    const v1::Volume* part = model::find_uuid(context.cluster.volumes, part_uuid);
    if (part != nullptr && model::is_destination_overdue(*part, unix_now())) {
        return give_up_destination(context, *part);
    }
    if (part == nullptr || !model::is_attempt_due(context.cluster, *part, unix_now())) {
        return fail(Code::conflict, "no attempt is due");
    }
    if (auto valid = model::check_valid(context.cluster, *part); !valid) {
        return pass(valid.error());
    }
    Intent intent;
    intent.what = fmt::format("flatten volume '{}' again", part->name());
    model::Cluster cluster = context.cluster;
    if (const auto added = add_attempt(context, cluster, *part, intent); !added) {
        model::fail_attempt(cluster.volumes.at(part->name()), added.error().message(), unix_now());
    }
    intent.edits.emplace_back(cluster.volumes.at(part->name()));
    intent.without = offline_nodes(context);
    return intent;
}

}  // namespace dnvme::daemon
