// SPDX-License-Identifier: Apache-2.0
#include "operations/volume/replicas.h"

#include <algorithm>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <google/protobuf/util/message_differencer.h>

#include "base/size.h"
#include "base/uuid.h"
#include "health/node_status.h"
#include "model/topology.h"
#include "operations/completion.h"
#include "operations/volume/design.h"
#include "operations/volume/volumes.h"
#include "status/replica_view.h"

namespace dnvme::daemon {

namespace {

using google::protobuf::util::MessageDifferencer;

constexpr std::uint64_t kReplicaAlignment = 1 << 20;
/// Prevents arithmetic overflow. The limit is far above any size that can be placed.
constexpr std::uint64_t kLargestReplicated = 1ULL << 62U;

/// Builds one intent from the requests for single replicas. It always writes all offered replicas,
/// so that any two changes of a volume conflict.
class ReplicaChange {
  public:
    ReplicaChange(const Context& context, const std::string& name, std::string what)
        : context_(context), plain_(context.cluster) {
        intent_.what = std::move(what);
        intent_.without = offline_nodes(context);
        for (const v1::Volume* replica : model::replicas_of(context.cluster, name)) {
            uuid_ = replica->replica().volume_uuid();
            marks_[replica->name()] = replica->replica();
            plain_.volumes.at(replica->name()).clear_replica();
            if (model::is_offered(*replica)) {
                changed_.insert(replica->name());
            }
        }
    }

    /// The records so far, in which the replicas look like ordinary volumes.
    [[nodiscard]] Context context() const { return context_.with(plain_); }
    Intent& intent() { return intent_; }
    v1::Replica& mark(const std::string& replica) {
        changed_.insert(replica);
        return marks_.at(replica);
    }
    /// The names of the replicas in this state, except those that are being deleted.
    [[nodiscard]] std::vector<std::string> in_state(v1::Replica::State state) const {
        std::vector<std::string> names;
        for (const auto& [name, mark] : marks_) {
            const auto volume = plain_.volumes.find(name);
            if (mark.state() == state && volume != plain_.volumes.end() &&
                !volume->second.deleting()) {
                names.push_back(name);
            }
        }
        return names;
    }
    [[nodiscard]] std::vector<std::string> offered() const {
        std::vector<std::string> names = in_state(v1::Replica::IN_SYNC);
        std::ranges::copy(in_state(v1::Replica::REBUILDING), std::back_inserter(names));
        return names;
    }
    [[nodiscard]] const v1::Volume& volume(const std::string& replica) const {
        return plain_.volumes.at(replica);
    }
    [[nodiscard]] std::string node_of(const std::string& replica) const {
        return model::Topology(plain_).node_of(volume(replica));
    }
    [[nodiscard]] bool is_reachable(const std::string& replica) const {
        const std::string node = node_of(replica);
        const auto* reported = find_volume(context_.statuses, node, volume(replica).uuid());
        return !offline_nodes(context_).contains(node) &&
               (reported == nullptr || reported->health() != v1::HEALTH_DOWN);
    }

    /// Includes the result of a request that was planned with context().
    Status include(Result<Intent> part) {
        if (!part) {
            return pass(part.error());
        }
        for (const Edit& edit : part->edits) {
            apply(plain_, edit);
            if (const auto* volume = std::get_if<v1::Volume>(&edit)) {
                changed_.insert(volume->name());
            } else {
                intent_.edits.push_back(edit);
            }
        }
        std::ranges::move(part->owners, std::back_inserter(intent_.owners));
        std::ranges::move(part->notes, std::back_inserter(intent_.notes));
        intent_.is_awaited |= part->is_awaited;
        parts_.push_back(*std::move(part));
        return {};
    }

    /// Places a new replica, on none of @p excluded and apart from the offered replicas.
    Status add(v1::VolumeSpec spec, const v1::Replica& mark, std::set<std::string> excluded) {
        for (const std::string& other : offered()) {
            excluded.insert(node_of(other));
        }
        const v1::PlacementRules rules = spec.placement();
        for (const std::string& node : excluded) {
            spec.mutable_placement()->add_rules("node!=" + node);
        }
        spec.set_redundancy(v1::REDUNDANCY_NONE);
        spec.set_standbys(0);
        auto design =
            design_volume(context(), model::replica_name(mark.volume_name(), mark.number()), spec);
        if (!design) {
            return pass(design.error(), "cannot place each replica on a node of its own");
        }
        v1::Volume& made = design->volumes.front();
        *made.mutable_placement() = rules;
        uuid_ = mark.volume_uuid();
        marks_[made.name()] = mark;
        Intent part;
        part.edits = {made};
        part.notes = {fmt::format("replica {} is on node {}", made.name(),
                                  model::Topology(plain_).node_of(made))};
        part.owners = {made.uuid()};
        part.undo = [uuid = made.uuid(), state = mark.state()](const model::Cluster& cluster) {
            return state == v1::Replica::IN_SYNC
                       ? undo_create(cluster, uuid)
                       : edit_again(cluster.volumes, uuid, [](v1::Volume& v) {
                             v.clear_hosts();
                             v.set_deleting(true);
                         });
        };
        part.is_awaited = true;
        part.finish = show_served(made);
        return include(std::move(part));
    }

    /// Withdraws a replica from the host. One that was never complete is deleted.
    void drop(const std::string& replica) {
        const bool is_partial = marks_.at(replica).state() == v1::Replica::REBUILDING;
        mark(replica).set_state(v1::Replica::STALE);
        plain_.volumes.at(replica).clear_hosts();
        plain_.volumes.at(replica).clear_detaching_hosts();
        intent_.warnings.push_back(
            fmt::format("replica {} on node {} is stale", replica, node_of(replica)));
        if (is_partial) {
            discard(replica);
        }
    }

    /// Deletes a stale replica in the background. A node removes the devices that have no record.
    void discard(const std::string& replica) {
        if (offline_nodes(context_).contains(node_of(replica))) {
            intent_.edits.emplace_back(Erase<v1::Volume>{context_.cluster.volumes.at(replica)});
            plain_.volumes.erase(replica);
        } else {
            changed_.insert(replica);
            plain_.volumes.at(replica).set_deleting(true);
        }
    }

    /// Returns the intent. With @p shows, its last event contains the view of the volume.
    Intent finish(bool shows = true) {
        for (const std::string& name : changed_) {
            if (const auto found = plain_.volumes.find(name); found != plain_.volumes.end()) {
                *found->second.mutable_replica() = marks_.at(name);
                intent_.edits.emplace_back(found->second);
            }
        }
        if (std::ranges::any_of(parts_, [](const Intent& part) { return bool(part.undo); })) {
            intent_.undo = [parts = parts_](const model::Cluster& cluster) {
                return undo_all(parts, cluster);
            };
        }
        intent_.finish = [parts = parts_, shows, shown = show_replicated(uuid_)](
                             const Observation& seen) -> Result<std::optional<v1::Event>> {
            for (const Intent& part : parts) {
                if (auto done = part.finish(seen); !done) {
                    return done;
                }
            }
            return shows ? shown(seen) : std::optional<v1::Event>();
        };
        return std::move(intent_);
    }

  private:
    /// Applies only the first undo of each replica, because undoing its creation also undoes its
    /// attach.
    static Result<std::vector<Edit>> undo_all(const std::vector<Intent>& parts,
                                              const model::Cluster& cluster) {
        std::vector<Edit> all;
        std::set<std::string> done;
        for (const Intent& part : parts) {
            const auto edits = part.undo ? part.undo(cluster) : std::vector<Edit>();
            if (!edits) {
                return edits;
            }
            std::ranges::copy_if(*edits, std::back_inserter(all), [&](const Edit& edit) {
                return done.insert(std::get<v1::Volume>(edit).uuid()).second;
            });
        }
        return all;
    }

    const Context& context_;
    model::Cluster plain_;
    std::string uuid_;
    std::map<std::string, v1::Replica> marks_;  ///< by the name of the replica
    std::set<std::string> changed_;
    std::vector<Intent> parts_;
    Intent intent_;
};

/// Checks that @p spec has only options that apply to each replica. Errors: invalid.
Status check_replica_options(v1::VolumeSpec spec) {
    spec.clear_size_bytes();
    spec.clear_sector_bytes();
    spec.clear_thin();
    spec.clear_encrypt();
    spec.clear_checksums();
    spec.clear_labels();
    spec.mutable_placement()->clear_rules();
    if (spec.placement().ByteSizeLong() == 0) {
        spec.clear_placement();
    }
    if (spec.legs() == 1) {  // more legs would share nodes with other replicas
        spec.clear_legs();
    }
    return spec.ByteSizeLong() == 0
               ? Status()
               : fail(Code::invalid,
                      "a volume with replicas takes only --size, --sector-size, --thin, --encrypt, "
                      "--no-checksums, --label, --include and --exclude: omit the other options");
}

Result<std::uint64_t> replicated_size(std::uint64_t bytes) {
    if (bytes == 0 || bytes > kLargestReplicated) {
        return fail(Code::invalid, fmt::format("a size of {} is not possible", format_size(bytes)));
    }
    return (bytes + kReplicaAlignment - 1) / kReplicaAlignment * kReplicaAlignment;
}

v1::AttachRequest for_replica(v1::AttachRequest request, const std::string& replica) {
    request.set_volume(replica);
    request.clear_force_stale();
    return request;
}

Status apply_examination(ReplicaChange& change, const model::Replicas& replicas,
                         const Examination& examination) {
    for (const v1::Volume* replica : replicas) {
        const auto then = examination.records.find(replica->uuid());
        if (then == examination.records.end() ||
            !MessageDifferencer::Equals(then->second, replica->replica())) {
            return fail(Code::conflict, "the replicas changed while they were examined: try again");
        }
    }
    for (const v1::Volume* replica : replicas) {
        if (examination.freshness.current.contains(replica->uuid())) {
            v1::Replica& mark = change.mark(replica->name());
            mark.set_state(v1::Replica::IN_SYNC);
            mark.set_has_array(mark.has_array() || examination.freshness.has_array);
            if (replica->hosts().empty()) {
                mark.clear_open_attachment();
            }
        } else if (model::is_offered(*replica)) {
            change.drop(replica->name());
        }
    }
    return {};
}

/// The host will write without the unreachable replicas. It needs all of them to create the array.
Status drop_unreachable(ReplicaChange& change, const std::string& name) {
    std::vector<std::string> missing;
    for (const std::string& replica : change.offered()) {
        if (!change.is_reachable(replica)) {
            missing.push_back(
                fmt::format("replica {} on node {}", replica, change.node_of(replica)));
            change.drop(replica);
        }
    }
    const auto in_sync = change.in_state(v1::Replica::IN_SYNC);
    if (in_sync.empty()) {
        return fail(Code::precondition,
                    fmt::format("volume '{}' waits for {}: see 'dnvmectl status'", name,
                                fmt::join(missing, " or ")));
    }
    if (const v1::Replica& mark = change.mark(in_sync.front());
        !mark.has_array() && in_sync.size() < mark.count()) {
        return fail(
            Code::precondition,
            fmt::format(
                "volume '{}' is still empty, and its host needs all replicas to create the array: "
                "wait for those that are down, or delete the volume and create it again",
                name));
    }
    return {};
}

}  // namespace

Result<Intent> create_replicated(const Context& context, const v1::CreateVolumeRequest& request) {
    const std::uint32_t count = request.replicas() == 0 ? 2 : request.replicas();
    if (count > model::kMaxReplicas) {
        return fail(Code::invalid, fmt::format("{} replicas are not possible: expected 1 to {}",
                                               count, model::kMaxReplicas));
    }
    v1::CreateVolumeRequest single = request;
    single.clear_replicas();
    if (single.mode() == v1::MODE_HOST_MIRRORED) {
        single.clear_mode();
    }
    v1::VolumeSpec each = spec_in(single);
    if (!request.source().empty() || request.independent()) {
        return fail(Code::invalid, "a clone cannot have replicas: omit --replicas and --mode");
    }
    const auto bytes =
        check_replica_options(each).and_then([&] { return replicated_size(request.size_bytes()); });
    if (!bytes) {
        return pass(bytes.error());
    }
    if (count == 1) {
        single.set_redundancy(v1::REDUNDANCY_NONE);
        return create_volume(context, single);
    }
    each.set_size_bytes(model::replica_bytes(*bytes));
    ReplicaChange change(context, request.name(),
                         fmt::format("create volume '{}'", request.name()));
    v1::Replica mark;
    mark.set_volume_uuid(make_uuid());
    mark.set_volume_name(request.name());
    mark.set_volume_bytes(*bytes);
    mark.set_count(count);
    mark.set_state(v1::Replica::IN_SYNC);
    for (std::uint32_t number = 0; number < count; ++number) {
        mark.set_number(number);
        if (auto added = change.add(each, mark, {}); !added) {
            return pass(added.error());
        }
    }
    change.intent().without.clear();
    return change.finish();
}

Result<Intent> delete_replicated(const Context& context, const v1::DeleteRequest& request) {
    const model::Replicas replicas = model::replicas_of(context.cluster, request.name());
    if (const v1::Volume& reference = model::reference_replica(replicas);
        !reference.hosts().empty()) {
        return fail(Code::precondition,
                    fmt::format("volume '{}' is attached: detach it first from {}", request.name(),
                                reference.hosts(0)));
    }
    ReplicaChange change(context, request.name(),
                         fmt::format("delete volume '{}'", request.name()));
    for (const v1::Volume* replica : replicas) {
        v1::DeleteRequest one = request;
        one.set_name(replica->name());
        one.set_force(request.force() || !model::is_offered(*replica));
        if (auto planned = change.include(delete_volume(change.context(), one)); !planned) {
            return pass(planned.error());
        }
    }
    return change.finish(false);
}

Result<Intent> delete_stale_replica(const Context& context, const v1::Volume& replica) {
    if (model::is_offered(replica)) {
        return fail(Code::precondition, fmt::format("cannot delete '{}': {}", replica.name(),
                                                    model::how_to_move_replica(replica)));
    }
    ReplicaChange change(context, model::listed_name(replica),
                         fmt::format("delete replica '{}'", replica.name()));
    change.discard(replica.name());
    return change.finish(false);
}

Result<Intent> resize_replicated(const Context& context, const std::string& name,
                                 std::uint64_t bytes) {
    const auto size = replicated_size(bytes);
    if (!size) {
        return pass(size.error());
    }
    const v1::Volume& reference =
        model::reference_replica(model::replicas_of(context.cluster, name));
    if (auto stays = check_not_deleting("volume", reference); !stays) {
        return pass(stays.error());
    }
    if (*size <= reference.replica().volume_bytes()) {
        return fail(Code::invalid,
                    fmt::format("volume '{}' has {} and cannot shrink: specify a larger size", name,
                                format_size(reference.replica().volume_bytes())));
    }
    ReplicaChange change(context, name, fmt::format("resize volume '{}'", name));
    for (const std::string& replica : change.offered()) {
        change.mark(replica).set_volume_bytes(*size);
        v1::ResizeVolumeRequest one;
        one.set_name(replica);
        one.set_size_bytes(model::replica_bytes(*size));
        if (one.size_bytes() <= change.volume(replica).size_bytes()) {
            continue;  // an earlier rounding has made it large enough
        }
        if (auto planned = change.include(resize_volume(change.context(), one)); !planned) {
            return pass(planned.error());
        }
    }
    change.intent().without.clear();
    return change.finish();
}

bool needs_examination(const model::Replicas& replicas, const v1::AttachRequest& request) {
    const v1::Volume& reference = model::reference_replica(replicas);
    return reference.hosts().empty() && !reference.deleting() &&
           (request.force_stale() || !reference.replica().open_attachment().empty());
}

Result<Intent> attach_replicated(const Context& context, const v1::AttachRequest& request,
                                 const Result<Examination>& examination) {
    const std::string& name = request.volume();
    const model::Replicas replicas = model::replicas_of(context.cluster, name);
    const v1::Volume& reference = model::reference_replica(replicas);
    const bool is_new = reference.hosts().empty();
    if (!is_new && reference.hosts(0) == request.host() && reference.detaching_hosts().empty()) {
        return fail(Code::exists, fmt::format("volume '{}' is already attached to host '{}'", name,
                                              request.host()));
    }
    ReplicaChange change(context, name,
                         fmt::format("attach volume '{}' to host '{}'", name, request.host()));
    Status planned =
        find(context.cluster.hosts, "host", request.host())
            .and_then([&](const auto&) { return check_not_deleting("volume", reference); })
            .and_then([&] { return check_no_other_host(reference, request.host()); });
    if (planned && needs_examination(replicas, request)) {
        planned = examination.and_then(
            [&](const Examination& result) { return apply_examination(change, replicas, result); });
    }
    if (planned && is_new) {
        planned = drop_unreachable(change, name);
    }
    const std::string attachment = make_uuid();
    for (const std::string& replica : change.offered()) {
        change.mark(replica).set_open_attachment(attachment);
        planned = planned.and_then([&] {
            return change.include(attach_volume(change.context(), for_replica(request, replica)));
        });
    }
    return planned.map([&] { return change.finish(); });
}

/// A replica on an offline node may still admit the host. It cannot be examined before its node
/// has applied the detach, and is not offered without an examination.
Result<Intent> detach_replicated(const Context& context, const v1::AttachRequest& request,
                                 Result<Intent> (*verb)(const Context&, const v1::AttachRequest&)) {
    ReplicaChange change(
        context, request.volume(),
        fmt::format("detach volume '{}' from host '{}'", request.volume(), request.host()));
    Status planned = check_replicated_for(context.cluster, request.volume(), request.host());
    for (const std::string& replica : change.offered()) {
        planned = planned.and_then(
            [&] { return change.include(verb(change.context(), for_replica(request, replica))); });
    }
    return planned.map([&] { return change.finish(); });
}

Result<Intent> record_examination(const Context& context, const std::string& name,
                                  const Examination& examination) {
    ReplicaChange change(context, name, fmt::format("examine the replicas of volume '{}'", name));
    return apply_examination(change, model::replicas_of(context.cluster, name), examination)
        .map([&] { return change.finish(); });
}

Result<Intent> record_array(const Context& context, const v1::ReportReplicasRequest& request) {
    const std::string& name = request.volume();
    if (auto attached = check_replicated_for(context.cluster, name, request.host()); !attached) {
        return pass(attached.error());
    }
    ReplicaChange change(context, name, fmt::format("record the array of volume '{}'", name));
    std::uint32_t count = 0;
    for (const std::string& replica : change.offered()) {
        const std::string uuid = change.volume(replica).uuid();
        v1::Replica& mark = change.mark(replica);
        mark.set_has_array(true);
        count = mark.count();
        if (std::ranges::count(request.in_sync(), uuid) != 0) {
            mark.set_state(v1::Replica::IN_SYNC);
        } else if (mark.state() == v1::Replica::IN_SYNC ||
                   std::ranges::count(request.faulty(), uuid) != 0 ||
                   !change.is_reachable(replica)) {
            change.drop(replica);
        }
    }
    const std::size_t in_sync = change.in_state(v1::Replica::IN_SYNC).size();
    if (in_sync == 0) {
        return fail(Code::precondition,
                    fmt::format("the array of volume '{0}' has only stale replicas: stop it, and "
                                "run 'dnvmectl host connect {0}'",
                                name));
    }
    for (const std::string& stale : change.in_state(v1::Replica::STALE)) {
        if (in_sync >= count) {
            change.discard(stale);
        }
    }
    return change.finish();
}

/// A stale replica is the last resort of the operator, so it is kept during the rebuild unless its
/// space is needed.
Result<Intent> replace_replica(const Context& context, const v1::ReportReplicasRequest& request) {
    const std::string& name = request.volume();
    if (auto attached = check_replicated_for(context.cluster, name, request.host()); !attached) {
        return pass(attached.error());
    }
    const model::Replicas replicas = model::replicas_of(context.cluster, name);
    const v1::Volume& reference = model::reference_replica(replicas);
    ReplicaChange change(context, name, fmt::format("replace a replica of volume '{}'", name));
    if (change.offered().size() >= reference.replica().count() ||
        !reference.detaching_hosts().empty()) {
        return change.finish();
    }
    v1::Replica mark = reference.replica();
    mark.set_number(replicas.back()->replica().number() + 1);
    mark.set_state(v1::Replica::REBUILDING);
    const std::vector<std::string> stale = change.in_state(v1::Replica::STALE);
    std::set<std::string> suspects;
    for (const std::string& replica : stale) {
        suspects.insert(change.node_of(replica));
    }
    const Status added = change.add(spec_of(reference), mark, suspects).or_else([&](const Error&) {
        return change.add(spec_of(reference), mark, {});
    });
    const auto spare = std::ranges::find_if(
        stale, [&](const std::string& replica) { return change.is_reachable(replica); });
    if (!added && added.error().code() == Code::no_space && spare != stale.end()) {
        change.discard(*spare);
        return change.finish();
    }
    if (added && stale.size() > mark.count()) {
        change.discard(stale.front());  // a host must not be able to fill the disks
    }
    v1::AttachRequest attach;
    attach.set_volume(model::replica_name(name, mark.number()));
    attach.set_host(request.host());
    return added.and_then([&] { return change.include(attach_volume(change.context(), attach)); })
        .map([&] { return change.finish(); });
}

Status check_replicated_for(const model::Cluster& cluster, const std::string& name,
                            const std::string& host) {
    const model::Replicas replicas = model::replicas_of(cluster, name);
    if (replicas.empty()) {
        return fail(Code::not_found, fmt::format("there is no host-mirrored volume '{}'", name));
    }
    if (std::ranges::count(model::reference_replica(replicas).hosts(), host) == 0) {
        return fail(Code::precondition,
                    fmt::format("volume '{}' is not attached to host '{}'", name, host));
    }
    return {};
}

decltype(Intent::finish) show_replicated(const std::string& uuid) {
    return [uuid](const Observation& seen) -> Result<std::optional<v1::Event>> {
        const v1::Volume* replica = model::find_replica_of(seen.cluster, uuid);
        if (replica == nullptr) {
            return fail(Code::not_found, "the volume was deleted during the operation");
        }
        v1::Event event;
        *event.mutable_volume() =
            view_replicated(seen, model::replicas_of(seen.cluster, model::listed_name(*replica)));
        return event;
    };
}

}  // namespace dnvme::daemon
