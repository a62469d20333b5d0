// SPDX-License-Identifier: Apache-2.0
#include "operations/request_ids.h"

#include <algorithm>
#include <cctype>
#include <memory>

#include <fmt/format.h>
#include <google/protobuf/io/coded_stream.h>
#include <google/protobuf/io/zero_copy_stream_impl_lite.h>

#include "base/unix_time.h"
#include "dnvme/v1/requests.pb.h"
#include "keys/cipher.h"
#include "model/frontends.h"
#include "model/leg_sets.h"
#include "model/owner_change.h"
#include "model/roles.h"
#include "model/snapshots.h"
#include "model/topology.h"
#include "operations/completion.h"
#include "operations/node/maintenance.h"
#include "operations/remote_nodes.h"
#include "operations/request_limits.h"
#include "operations/volume/replicas.h"
#include "status/jobs.h"
#include "status/remote_status.h"
#include "status/space.h"
#include "store/notes.h"

namespace dnvme::daemon {

namespace {

using google::protobuf::Message;
using Finish = decltype(Intent::finish);
using Finished = Result<std::optional<v1::Event>>;

constexpr const char* kRequestIdPrefix = "/dnvme/.request_ids/";
constexpr std::size_t kMaxRequestIdLength = 128;
/// Below etcd's limit of operations in one transaction.
constexpr std::size_t kMostForgotten = 100;

Status check_request_id(const std::string& id) {
    const auto is_allowed = [](unsigned char c) {
        return std::isalnum(c) != 0 || c == '-' || c == '_' || c == '.';
    };
    if (id.size() > kMaxRequestIdLength || !std::ranges::all_of(id, is_allowed)) {
        return fail(Code::invalid,
                    fmt::format("the request id is invalid: use at most {} letters, digits, '-', "
                                "'_' and '.', such as a UUID",
                                kMaxRequestIdLength));
    }
    return {};
}

std::string fingerprint_of(const std::string& method, const Message& request) {
    std::string bytes;
    {
        google::protobuf::io::StringOutputStream sink(&bytes);
        google::protobuf::io::CodedOutputStream stream(&sink);
        stream.SetSerializationDeterministic(true);
        request.SerializeToCodedStream(&stream);
    }
    return keys::derive(keys::Secret(method), bytes).reveal();
}

/// The name of the object that @p request returns or deletes. Empty if it has a default name.
// NOLINTNEXTLINE(misc-no-recursion): an import contains a request for its volume
std::string subject_of(const Message& request) {
    for (const char* name : {"with", "head", "volume", "name"}) {
        if (const auto* field = request.GetDescriptor()->FindFieldByName(name)) {
            const google::protobuf::Reflection& access = *request.GetReflection();
            return field->message_type() == nullptr ? access.GetString(request, field)
                                                    : subject_of(access.GetMessage(request, field));
        }
    }
    return "";
}

/// Searches the existing records first, and then the new records in @p edits.
template <class Record>
std::string uuid_of_subject(const std::map<std::string, Record>& records, const std::string& name,
                            const std::vector<Edit>& edits) {
    if (const auto record = records.find(name); record != records.end()) {
        return record->second.uuid();
    }
    for (const Edit& edit : edits) {
        const auto* record = std::get_if<Record>(&edit);
        if (record != nullptr && (name.empty() || record->name() == name)) {
            return record->uuid();
        }
    }
    return "";
}

std::string object_of(const model::Cluster& cluster, const std::string& method,
                      const Message& request, const std::vector<Edit>& edits) {
    const std::string_view noun = noun_of_method(method);
    const std::string name = subject_of(request);
    if (method == "CreateSnapshot") {
        const auto is_snapshot = [](const Edit& e) {
            return std::holds_alternative<v1::Snapshot>(e);
        };
        const auto first = std::ranges::find_if(edits, is_snapshot);
        return first == edits.end() ? "" : std::get<v1::Snapshot>(*first).group();
    }
    for (const Edit& edit : edits) {
        if (const auto* volume = std::get_if<v1::Volume>(&edit);
            volume != nullptr && noun == "Volume" && volume->has_replica()) {
            return volume->replica().volume_uuid();
        }
    }
    return noun == "Volume"     ? uuid_of_subject(cluster.volumes, name, edits)
           : noun == "Snapshot" ? uuid_of_subject(cluster.snapshots, name, edits)
           : noun == "Host"     ? uuid_of_subject(cluster.hosts, name, edits)
           : noun == "Node"     ? uuid_of_subject(cluster.nodes, name, edits)
           : noun == "Disk"     ? uuid_of_subject(cluster.disks, name, edits)
                                : uuid_of_subject(cluster.heads, name, edits);
}

tl::unexpected<Error> still_in_progress() {
    return fail(Code::conflict, "the request is still in progress: repeat it to keep waiting");
}

Finish finish_snapshots(const std::string& group) {
    return [group](const Observation& seen) -> Finished {
        v1::Event event;
        for (const v1::Snapshot* snapshot : model::snapshot_group(seen.cluster, group)) {
            if (!model::is_ready(seen.cluster, *snapshot)) {
                return still_in_progress();
            }
            *event.mutable_snapshots()->add_snapshots() = view_snapshot(seen, *snapshot);
        }
        return event.has_snapshots() ? Finished(event) : still_in_progress();
    };
}

bool is_being_changed(const Observation& seen, const v1::Volume& volume,
                      const v1::RequestNote& note) {
    const auto is_part_of_request = [&](const v1::Job& job) {
        return job.id().ends_with(volume.uuid()) &&
               (job.kind() == v1::Job::CREATE || job.kind() == v1::Job::RESIZE ||
                job.kind() == v1::Job::OWNER_CHANGE);
    };
    // A volume that is down has no resize job.
    return (note.method() == "ResizeVolume" && volume_state(seen, volume).size_bytes == 0) ||
           std::ranges::any_of(model::pooled_parts(seen.cluster, volume),
                               &v1::Volume::has_pending_thin) ||
           std::ranges::any_of(list_jobs(seen).jobs(), is_part_of_request);
}

/// A repeated request does not wait for offline nodes, except for those that serve the volume.
/// Their kernels may still have the old state, and so admit a host that was detached.
Status check_servers_online(const Observation& seen, const v1::Volume& volume,
                            const v1::RequestNote& note) {
    const model::Topology topology(seen.cluster);
    for (const v1::Volume* frontend : model::frontends_of(seen.cluster, volume)) {
        const std::string node = topology.node_of(*frontend);
        if (node != seen.node && !seen.statuses.online.contains(node) &&
            !model::is_fence_complete(*frontend) && std::ranges::count(note.nodes(), node) != 0) {
            return fail(Code::conflict,
                        fmt::format("node '{}' is offline and may not have applied the request: "
                                    "repeat it when the node is back or the volume has failed over",
                                    node));
        }
    }
    return {};
}

Finish finish_volume(const v1::Volume& volume, const v1::RequestNote& note) {
    if (note.confirmed()) {
        return show(volume);
    }
    return [uuid = volume.uuid(), note,
            shown = note.awaits_volume() ? show_served(volume)
                                         : show(volume)](const Observation& seen) -> Finished {
        const v1::Volume* now = model::find_uuid(seen.cluster.volumes, uuid);
        if (now == nullptr) {
            return shown(seen);
        }
        return check_servers_online(seen, *now, note).and_then([&]() -> Finished {
            return is_being_changed(seen, *now, note) ? still_in_progress() : shown(seen);
        });
    };
}

Finish finish_replicas(const model::Replicas& replicas, const v1::RequestNote& note) {
    std::vector<Finish> steps;
    for (const v1::Volume* replica : replicas) {
        if (model::is_offered(*replica)) {
            steps.push_back(finish_volume(*replica, note));
        }
    }
    steps.push_back(show_replicated(note.object()));
    return [steps](const Observation& seen) {
        Finished last;
        for (const Finish& step : steps) {
            last = last ? step(seen) : last;
        }
        return last;
    };
}

/// Empty if the object does not exist any more.
Finish finish_object(const model::Cluster& cluster, const v1::RequestNote& note) {
    const std::string& uuid = note.object();
    if (const auto* volume = model::find_uuid(cluster.volumes, uuid)) {
        return volume->has_retained() ? Finish() : finish_volume(*volume, note);
    }
    if (const auto* replica = model::find_replica_of(cluster, uuid)) {
        return finish_replicas(model::replicas_of(cluster, model::listed_name(*replica)), note);
    }
    if (model::find_uuid(cluster.snapshots, uuid) != nullptr ||
        !model::snapshot_group(cluster, uuid).empty()) {
        return finish_snapshots(uuid);
    }
    if (const auto* node = model::find_uuid(cluster.nodes, uuid)) {
        const auto& leaving = note.leaving_volumes();
        return node->has_evacuation() && !note.confirmed()
                   ? show_left(*node, {leaving.begin(), leaving.end()})
                   : show(*node);
    }
    const auto shown = [&](const auto& records) {
        const auto* record = model::find_uuid(records, uuid);
        return record == nullptr ? Finish() : show(*record);
    };
    for (const Finish& finish :
         {shown(cluster.hosts), shown(cluster.disks), shown(cluster.heads)}) {
        if (finish) {
            return finish;
        }
    }
    return {};
}

bool deletes_object(const v1::RequestNote& note) {
    return note.method().starts_with("Delete") && note.method() != "DeletePath";
}

/// Whether the request may delete its object. The last detach of a snapshot deletes its volume.
bool may_end_object(const v1::RequestNote& note) {
    return deletes_object(note) || note.method() == "DetachVolume";
}

/// Whether the volume is about to be removed. This includes a clone whose creation has failed.
bool is_volume_ending(const model::Cluster& cluster, const v1::RequestNote& note) {
    const v1::Volume* volume = model::find_uuid(cluster.volumes, note.object());
    return volume != nullptr &&
           (volume->deleting() || (model::is_read_only(*volume) && volume->hosts().empty()));
}

std::string confirmed_value(v1::RequestNote note) {
    note.set_confirmed(true);
    return note.SerializeAsString();
}

/// Returns the current state of the note that was read as @p entry. Errors: conflict (the request
/// was rolled back), and those of Store.
Result<store::Entry> reread(store::Store& store, const store::Entry& entry,
                            const v1::RequestNote& note) {
    return store.list(entry.key).and_then([&](const store::Snapshot& all) -> Result<store::Entry> {
        const store::Entry* now = store::find_entry(all, entry.key);
        if (now == nullptr ||
            (now->mod_revision != entry.mod_revision && now->value != confirmed_value(note))) {
            return fail(Code::conflict, "the request failed and was rolled back: repeat it");
        }
        return *now;
    });
}

/// The first call may still be running on another node. This write conflicts with its rollback.
Status confirm(store::Store& store, const store::Entry& entry, const v1::RequestNote& note) {
    return reread(store, entry, note).and_then([&](const store::Entry& now) -> Status {
        const std::string value = confirmed_value(note);
        if (now.value == value) {
            return {};
        }
        return store
            .transact({{.key = now.key, .mod_revision = now.mod_revision}},
                      {{.key = now.key, .value = value}})
            .map([](std::int64_t /*revision*/) {});
    });
}

Finished finish_repeat(const Observation& seen, const v1::RequestNote& note) {
    const Finish shown = finish_object(seen.cluster, note);
    if (!shown) {
        return may_end_object(note) ? Finished(std::nullopt) : still_in_progress();
    }
    return deletes_object(note) || is_volume_ending(seen.cluster, note) ? still_in_progress()
                                                                        : shown(seen);
}

Intent resume(const Context& context, const store::Entry& entry, const v1::RequestNote& note) {
    Intent intent;
    intent.what = fmt::format("repeat {}", note.method());
    intent.notes = {"this request was recorded before, so nothing is changed again"};
    intent.resumes = {.revision = entry.mod_revision, .nodes = {}};
    if (!note.confirmed()) {
        intent.owners = {note.scopes().begin(), note.scopes().end()};
        intent.resumes->nodes = {note.nodes().begin(), note.nodes().end()};
        intent.resumes->nodes.erase(context.node);
    }
    store::Store* store = context.store;
    intent.check_stands = [store, entry, note](const model::Cluster& cluster) {
        return reread(*store, entry, note).and_then([&](const store::Entry& /*now*/) -> Status {
            if (!may_end_object(note) &&
                (!finish_object(cluster, note) || is_volume_ending(cluster, note))) {
                return fail(Code::not_found,
                            "its object was deleted or discarded since: use a new request id");
            }
            return {};
        });
    };
    intent.finish = [store, entry, note](const Observation& seen) {
        return finish_repeat(seen, note).and_then([&](const std::optional<v1::Event>& event) {
            return confirm(*store, entry, note).map([&] { return event; });
        });
    };
    return intent;
}

}  // namespace

Result<Intent> plan_request(const Context& context, const std::string& method,
                            const Message& request, const std::string& id,
                            const std::function<Result<Intent>(const Message&)>& planner) {
    const std::unique_ptr<Message> resolved(request.New());
    resolved->CopyFrom(request);
    // Some planners refuse every field that they do not expect.
    resolved->GetReflection()->ClearField(resolved.get(),
                                          request.GetDescriptor()->FindFieldByName("request_id"));
    if (auto valid = check_request_limits(*resolved); !valid) {
        return pass(valid.error());
    }
    resolve_ids(context.cluster, method, *resolved);
    if (id.empty() || context.store == nullptr) {
        return planner(*resolved);
    }
    // Read the request id after the records, so that every request they reflect is found.
    const std::string key = kRequestIdPrefix + id + "/";
    const auto known = check_request_id(id).and_then([&] { return context.store->list(key); });
    if (!known) {
        return pass(known.error());
    }
    v1::RequestNote note;
    if (const store::Entry* entry = store::find_entry(*known, key)) {
        if (!note.ParseFromString(entry->value) ||
            note.fingerprint() != fingerprint_of(method, request)) {
            return fail(Code::invalid,
                        fmt::format("the request id {} belongs to a different {} request: use a "
                                    "new id",
                                    id, note.method()));
        }
        return resume(context, *entry, note);
    }
    return planner(*resolved).map([&](Intent intent) {
        note.set_method(method);
        note.set_fingerprint(fingerprint_of(method, request));
        note.set_time_unix_s(unix_now());
        note.set_object(object_of(context.cluster, method, *resolved, intent.edits));
        for (const auto& node : others_of(context.cluster, intent.edits, context.statuses, "")) {
            if (!intent.without.contains(node)) {
                note.add_nodes(node);
            }
        }
        note.mutable_scopes()->Assign(intent.owners.begin(), intent.owners.end());
        note.set_awaits_volume(intent.is_awaited);
        if (method == "SetMaintenance" && intent.is_awaited) {
            const auto leaving = volumes_that_leave(context, subject_of(request));
            note.mutable_leaving_volumes()->Assign(leaving.begin(), leaving.end());
        }
        intent.request_note = {.key = key, .value = note.SerializeAsString()};
        return intent;
    });
}

/// Returns the object of a recorded request. Store errors are ignored; plan_request() reports them.
std::set<std::string> recorded_object(store::Store& store, const std::string& id) {
    if (id.empty() || !check_request_id(id)) {
        return {};
    }
    const auto known = store.list(kRequestIdPrefix + id + "/");
    v1::RequestNote note;
    if (!known || known->entries.empty() || !note.ParseFromString(known->entries.front().value)) {
        return {};
    }
    return {note.object()};
}

Result<bool> forget_expired_requests(store::Store& store, std::int64_t now_unix_s) {
    const auto all = store.list(kRequestIdPrefix);
    if (!all) {
        return pass(all.error());
    }
    std::vector<store::Compare> compares;
    std::vector<store::Write> deletions;
    for (const store::Entry& entry : all->entries) {
        v1::RequestNote note;
        if (deletions.size() < kMostForgotten &&
            (!note.ParseFromString(entry.value) ||
             note.time_unix_s() < now_unix_s - kRequestIdLifetimeS)) {
            compares.push_back({.key = entry.key, .mod_revision = entry.mod_revision});
            deletions.push_back({.key = entry.key, .value = std::nullopt});
        }
    }
    if (deletions.empty()) {
        return false;
    }
    return store.transact(compares, deletions).map([&](std::int64_t /*revision*/) {
        return deletions.size() == kMostForgotten;
    });
}

}  // namespace dnvme::daemon
