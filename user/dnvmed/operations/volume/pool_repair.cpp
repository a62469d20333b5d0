// SPDX-License-Identifier: Apache-2.0
#include "operations/volume/pool_repair.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/unix_time.h"
#include "model/find_uuid.h"
#include "model/pool_repair.h"
#include "model/redundancy.h"
#include "model/topology.h"
#include "operations/volume/volumes.h"

namespace dnvme::daemon {
namespace {

/// Also writes the records that hold the hosts, so that a concurrent attach conflicts.
Status check_unused(const Context& context, const v1::Volume& part, Intent& intent) {
    const model::Cluster& cluster = context.cluster;
    for (const v1::Volume* user : model::volumes_on(cluster, model::leg_set_of(part))) {
        const auto whole = cluster.volumes.find(model::name_of_whole(*user));
        if (whole == cluster.volumes.end()) {
            continue;
        }
        if (!whole->second.hosts().empty()) {
            return fail(Code::precondition,
                        fmt::format("the repair stops the pools, but '{}' is attached: detach it "
                                    "first from {}",
                                    whole->first, fmt::join(whole->second.hosts(), ", ")));
        }
        if (auto stays = check_not_migrating(*user); !stays) {
            return stays;
        }
        if (user->has_flatten()) {
            return fail(Code::precondition,
                        fmt::format("volume '{0}' is being copied out of the pools: run 'dnvmectl "
                                    "volume flatten {0} --cancel' first",
                                    whole->first));
        }
        if (model::is_multi_active(whole->second)) {
            intent.edits.emplace_back(whole->second);
        }
    }
    if (!std::ranges::all_of(part.legs(), &v1::Leg::formatted)) {
        return fail(Code::precondition, "the volume is still being created and holds no data");
    }
    const std::string owner = model::Topology(cluster).node_of(part);
    if (offline_nodes(context).contains(owner)) {
        return fail(Code::precondition,
                    fmt::format("node '{}' owns the pools and is offline: start it, or run "
                                "'dnvmectl volume activate'",
                                owner));
    }
    return {};
}

}  // namespace

Result<Intent> repair_pools(const Context& context, const v1::CheckPoolsRequest& request) {
    const auto volume = find_own_volume(context, request.name());
    if (!volume) {
        return pass(volume.error());
    }
    const bool is_running = !check_not_in_repair(context.cluster, *volume);
    Intent intent;
    intent.what = fmt::format("repair the pools of volume '{}'", volume->name());
    for (const v1::Volume* part : model::pooled_parts(context.cluster, *volume)) {
        if (Status unused = check_unused(context, *part, intent); !unused) {
            return pass(unused.error(), intent.what);
        }
        v1::Volume base = model::base_of(context.cluster, *part);
        for (int i = 0; !is_running && i < base.legs_size(); ++i) {
            v1::PoolRepair& repair = *base.mutable_legs(i)->mutable_repair();
            repair.set_requested_unix_ms(std::max(unix_now_ms(), repair.requested_unix_ms() + 1));
            repair.set_active(true);
            repair.clear_result();
        }
        intent.needs = base.uuid();
        intent.owners.push_back(base.uuid());
        intent.edits.emplace_back(std::move(base));
    }
    intent.starts_jobs = true;
    intent.notes.emplace_back(
        is_running ? "a repair is already in progress, and continues"
                   : "the pools are stopped and checked, and only damaged metadata is rewritten");
    for (const auto& [name, node] : context.cluster.nodes) {
        intent.without.insert(name);
    }
    return intent;
}

Status check_not_in_repair(const model::Cluster& cluster, const v1::Volume& volume) {
    if (std::ranges::none_of(model::pooled_parts(cluster, volume),
                             [](const v1::Volume* part) { return model::is_in_repair(*part); })) {
        return {};
    }
    return fail(Code::conflict,
                fmt::format("the pools of volume '{0}' are being repaired: wait for that with "
                            "'dnvmectl volume check-pool {0} --repair'",
                            model::name_of_whole(volume)));
}

Status check_in_pools(const model::Cluster& cluster, const v1::Snapshot& snapshot) {
    for (const v1::Snapshot::Part& part : snapshot.parts()) {
        const v1::Volume* base = model::find_uuid(cluster.volumes, part.leg_set());
        if (base == nullptr) {
            continue;
        }
        if (Status rests = check_not_in_repair(cluster, *base); !rests) {
            return rests;
        }
        if (std::ranges::any_of(base->legs(), [&](const v1::Leg& leg) {
                return std::ranges::count(leg.repair().result().missing_thin_ids(), part.thin_id());
            })) {
            return fail(Code::precondition,
                        fmt::format("snapshot '{}' is missing from its thin pool: delete it",
                                    snapshot.name()));
        }
    }
    return {};
}

}  // namespace dnvme::daemon
