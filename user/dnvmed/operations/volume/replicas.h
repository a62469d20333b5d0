// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <optional>
#include <string>

#include "model/md_superblock.h"
#include "model/replicas.h"
#include "operations/intent.h"

/// The requests for host-mirrored volumes. See Documentation/internals/replicas.md. Except for
/// create_replicated(), they require is_replicated().
namespace dnvme::daemon {

inline bool is_replicated(const model::Cluster& cluster, const std::string& name) {
    return !model::replicas_of(cluster, name).empty();
}

/// The result of comparing the superblocks.
struct Examination {
    /// The v1::Replica of each replica at that time, by uuid. Any change voids the result.
    std::map<std::string, v1::Replica> records;
    model::Freshness freshness;
};

Result<Intent> create_replicated(const Context& context, const v1::CreateVolumeRequest& request);
Result<Intent> delete_replicated(const Context& context, const v1::DeleteRequest& request);
/// Errors: precondition (it is not stale).
Result<Intent> delete_stale_replica(const Context& context, const v1::Volume& replica);
Result<Intent> resize_replicated(const Context& context, const std::string& name,
                                 std::uint64_t bytes);

/// Whether attach_replicated() needs an examination.
bool needs_examination(const model::Replicas& replicas, const v1::AttachRequest& request);
/// Offers the host the replicas that are in sync and reachable. The others become stale. Errors
/// include conflict (@p examination is missing or void).
Result<Intent> attach_replicated(const Context& context, const v1::AttachRequest& request,
                                 const Result<Examination>& examination);
/// Applies @p verb, which is withdraw_volume() or detach_volume(), to all offered replicas.
Result<Intent> detach_replicated(const Context& context, const v1::AttachRequest& request,
                                 Result<Intent> (*verb)(const Context&, const v1::AttachRequest&));

Result<Intent> record_examination(const Context& context, const std::string& name,
                                  const Examination& examination);
/// The two steps of ReportReplicas.
Result<Intent> record_array(const Context& context, const v1::ReportReplicasRequest& request);
Result<Intent> replace_replica(const Context& context, const v1::ReportReplicasRequest& request);

/// Checks that the host-mirrored volume @p name is attached to @p host. Errors: not_found,
/// precondition.
Status check_replicated_for(const model::Cluster& cluster, const std::string& name,
                            const std::string& host);

/// For Intent::finish: returns the view of the volume with this uuid. Errors: not_found.
decltype(Intent::finish) show_replicated(const std::string& uuid);

}  // namespace dnvme::daemon
