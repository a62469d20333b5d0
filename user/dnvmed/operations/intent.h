// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cerrno>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "agent/agent.h"
#include "base/result.h"
#include "dnvme/v1/api.pb.h"
#include "model/controllers.h"
#include "model/names.h"
#include "operations/edit.h"

namespace dnvme::daemon {

/// A local action that runs before the records are written, such as labelling a disk.
struct PreCommitStep {
    std::string sentence;
    std::function<Status()> run;
    /// Reverts the step if the records could not be written. If @p why is Code::unknown, the write
    /// may still have succeeded. May be empty.
    std::function<Status(Code why)> undo;
};

/// The changes that a request asks for, computed on a copy of the model. Building an intent changes
/// nothing.
struct Intent {
    /// The prefix for error messages, such as "create volume 'v1'".
    std::string what;
    /// The decisions that were made, one sentence each.
    std::vector<std::string> notes;
    /// See v1::Plan::warnings.
    std::vector<std::string> warnings{};
    std::vector<PreCommitStep> pre_commit_steps;
    std::vector<Edit> edits;
    /// The edits may be split over several transactions. Each one must be a volume that is valid
    /// without the other edits.
    bool is_divisible = false;
    /// The failure scopes (agent/failure_scopes.h) whose actions must succeed for this request.
    std::vector<std::string> owners;
    /// Returns the edits that revert the request if the plan fails, or an error that says why it
    /// cannot be reverted. If this is empty, the agent keeps retrying.
    std::function<Result<std::vector<Edit>>(const model::Cluster&)> undo;
    /// The uuid of a volume that must not be down for this request. May be empty.
    std::string needs;
    /// That volume must also have all members that are recorded as in-sync.
    bool needs_members = false;
    /// Nodes that are involved, but for which the request does not wait.
    std::set<std::string> without{};
    /// The request takes effect some time after the records are reconciled. finish() is polled
    /// until it succeeds.
    bool is_awaited = false;
    /// Polled while the request waits. An error means that a later decision has superseded the
    /// request, and ends it.
    std::function<Status(const model::Cluster&)> check_stands{};
    /// If set, the request also waits until this is true: the owners record when they are done.
    std::function<bool(const model::Cluster&)> is_recorded{};
    /// Checks that the request took effect, and returns the view of the object. Returns no event
    /// after a delete.
    std::function<Result<std::optional<v1::Event>>(const Observation&)> finish;
    /// Written together with the edits, and deleted if they are reverted. See request_ids.h.
    std::optional<store::Write> request_note{};

    /// The edits start background work, which gets its tasks in the same transaction.
    bool starts_jobs = false;
    std::vector<store::Write> tasks{};  ///< see tasks_started_by()

    struct Recorded {
        std::int64_t revision = 0;
        std::set<std::string> nodes;  ///< the other nodes to wait for
    };
    /// Set if an earlier call has written the records. There are no edits then.
    std::optional<Recorded> resumes{};
};

/// The input from which an operation builds its intent.
struct Context {
    const model::Cluster& cluster;
    sys::Disks& disks;
    sys::Heads& heads;
    const std::string& node;          ///< name of this daemon's node
    const store::Statuses& statuses;  ///< the statuses of all nodes
    /// The result of sys::Kernel::probe_exports() on this node. Null if it is unknown.
    const plan::KernelState* exports = nullptr;
    /// For the notes of request ids only. It outlives the request. Null: ids are ignored.
    store::Store* store = nullptr;

    /// The same context with other records, which must outlive the result.
    [[nodiscard]] Context with(const model::Cluster& edited) const {
        return {edited, disks, heads, node, statuses, exports, store};
    }
};

/// Returns the record called @p name. @p noun names its type in the message. Errors: not_found.
template <class Record>
Result<Record> find(const std::map<std::string, Record>& records, const char* noun,
                    const std::string& name) {
    const auto record = records.find(name);
    if (record == records.end()) {
        return fail(Code::not_found, std::string(noun) + " '" + name + "' does not exist");
    }
    return record->second;
}

/// Checks that @p name is well-formed and unused. Errors: invalid, exists.
template <class Record>
Status check_new_name(const std::map<std::string, Record>& records, const char* noun,
                      const std::string& name) {
    if (auto formed = model::check_name(noun, name); !formed) {
        return formed;
    }
    if (records.contains(name)) {
        return fail(Code::exists, std::string(noun) + " '" + name + "' already exists");
    }
    return {};
}

/// Checks that @p record is not being deleted. Errors: precondition, with the errno EBUSY.
template <class Record>
Status check_not_deleting(const char* noun, const Record& record) {
    if (record.deleting()) {
        return pass(
            Error(Code::precondition,
                  std::string(noun) + " '" + record.name() +
                      "' is being deleted: its 'show' command reports what delays the deletion",
                  EBUSY));
    }
    return {};
}

/// Completes a delete request: checks that the agent has erased the record. Errors: internal.
template <class Record>
Result<std::optional<v1::Event>> check_gone(const std::map<std::string, Record>& records,
                                            const std::string& name) {
    if (records.contains(name)) {
        return fail(Code::internal, "the deletion is not complete yet: dnvmed keeps retrying");
    }
    return std::nullopt;
}

/// Checks that node @p name is not being evacuated. Errors: precondition.
Status check_takes_new(const model::Cluster& cluster, const std::string& name);
/// The names of the offline nodes. Never includes this node.
std::set<std::string> offline_nodes(const Context& context);
/// Checks that @p node is the local node, for requests that need its hardware. Such requests are
/// relayed (cluster/relay.h) if that node is online. Errors: precondition (offline), conflict (it
/// has only just come online).
Status check_here(const Context& context, const std::string& node);

Result<Intent> create_node(const Context& context, const v1::CreateNodeRequest& request);
Result<Intent> drain_node(const Context& context, const v1::DrainNodeRequest& request);
Result<Intent> rebalance_node(const Context& context, const v1::RebalanceNodeRequest& request);
Result<Intent> set_maintenance(const Context& context, const v1::SetMaintenanceRequest& request);
Result<Intent> set_node(const Context& context, const v1::SetNodeRequest& request);
Result<Intent> delete_node(const Context& context, const v1::DeleteRequest& request);
Result<Intent> create_disk(const Context& context, const v1::CreateDiskRequest& request);
Result<Intent> set_disk(const Context& context, const v1::SetLabelsRequest& request);
Result<Intent> delete_disk(const Context& context, const v1::DeleteRequest& request);
Result<Intent> replace_disk(const Context& context, const v1::ReplaceDiskRequest& request);
Result<Intent> create_volume(const Context& context, const v1::CreateVolumeRequest& request);
Result<Intent> delete_volume(const Context& context, const v1::DeleteRequest& request);
Result<Intent> attach_volume(const Context& context, const v1::AttachRequest& request);
/// The first step of a detach from a connected host: removes the volume from its discovery log.
Result<Intent> withdraw_volume(const Context& context, const v1::AttachRequest& request);
Result<Intent> detach_volume(const Context& context, const v1::AttachRequest& request);
Result<Intent> activate_volume(const Context& context, const v1::ActivateVolumeRequest& request);
Result<Intent> set_volume(const Context& context, const v1::SetVolumeRequest& request);
Result<Intent> rename_volume(const Context& context, const v1::RenameVolumeRequest& request);
Result<Intent> resize_volume(const Context& context, const v1::ResizeVolumeRequest& request);
Result<Intent> scrub_volume(const Context& context, const v1::ScrubVolumeRequest& request);
/// Starts the scrub of the base volume with this uuid. Errors: conflict (it is not due).
Result<Intent> start_scheduled_scrub(const Context& context, const std::string& uuid,
                                     std::int64_t now_unix_ms);
Result<Intent> repair_volume(const Context& context, const v1::RepairVolumeRequest& request);
Result<Intent> revert_volume(const Context& context, const v1::RevertVolumeRequest& request);
Result<Intent> flatten_volume(const Context& context, const v1::FlattenVolumeRequest& request);
Result<Intent> import_volume(const Context& context, const v1::ImportVolumeRequest& request);

Result<Intent> create_snapshot(const Context& context, const v1::CreateSnapshotRequest& request);
Result<Intent> delete_snapshot(const Context& context, const v1::DeleteRequest& request);

Result<Intent> create_head(const Context& context, const v1::CreateHeadRequest& request);
Result<Intent> set_head(const Context& context, const v1::SetHeadRequest& request);
Result<Intent> delete_head(const Context& context, const v1::DeleteRequest& request);
Result<Intent> create_path(const Context& context, const v1::CreatePathRequest& request);
Result<Intent> set_path(const Context& context, const v1::SetPathRequest& request);
Result<Intent> delete_path(const Context& context, const v1::PathRequest& request);
Result<Intent> activate_path(const Context& context, const v1::PathRequest& request);
Result<Intent> create_host(const Context& context, const v1::CreateHostRequest& request);
Result<Intent> set_host(const Context& context, const v1::SetHostRequest& request);
Result<Intent> set_up_host(const Context& context, const v1::SetUpHostRequest& request);
Result<Intent> delete_host(const Context& context, const v1::DeleteRequest& request);

}  // namespace dnvme::daemon
