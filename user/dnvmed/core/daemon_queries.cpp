// SPDX-License-Identifier: Apache-2.0
// The queries. They read the store and build their answers in the calling thread.
#include "base/unix_time.h"
#include "base/version.h"
#include "core/daemon.h"
#include "health/health_checks.h"
#include "model/multi_active.h"
#include "model/redundancy.h"
#include "model/topology.h"
#include "monitoring/volume_io.h"
#include "status/cluster_status.h"

namespace dnvme::daemon {

namespace {

/// How long the later pages of a list may use the probe of an earlier page.
constexpr std::int64_t kReuseProbeMs = 2000;

/// Omits the local volumes that were created after the probe, because they would appear to be down.
Observation with_newer_records(const Observation& seen, store::Loaded records) {
    const model::Topology topology(records.cluster);
    std::set<std::string> probed;
    for (const auto& [name, volume] : seen.cluster.volumes) {
        probed.insert(volume.uuid());
    }
    std::erase_if(records.cluster.volumes, [&](const auto& entry) {
        const v1::Volume& volume = entry.second;
        return !probed.contains(volume.uuid()) && !model::is_part(volume) &&
               !model::is_multi_active(volume) && topology.node_of(volume) == seen.node;
    });
    return with_records(seen, std::move(records));
}

}  // namespace

Observations::Source Daemon::observation_source() {
    const auto observe = [this](std::int64_t revision) {
        // The catalog already has that revision, so the store is not needed.
        auto known = indexed_.catalog()->load(agent_.scope());
        if (revision == 0 || !known || health_.outage()) {
            return agent_.observe_with(known ? std::move(*known)
                                             : noted_.value_or(store::Loaded()));
        }
        return agent_.observe({.records = &*known, .revision = 0});
    };
    return {.observe = observe, .is_changing_owner = [this] { return triggers_.hosts_wait(); }};
}

Result<v1::Info> Daemon::info() {
    // Clients use this call to wait for the first run of the agent.
    if (!has_started_) {
        if (const auto started = thread_.ask<bool>([] { return true; }); !started) {
            return pass(started.error());
        }
    }
    const auto loaded = records({});
    if (!loaded) {
        return pass(for_client(loaded.error()));
    }
    v1::Info info;
    info.set_version(std::string(version()));
    info.set_node(config_.node);
    info.set_cluster_uuid(loaded->cluster.self.uuid());
    info.set_simulated(simulated_);
    return info;
}

Result<Daemon::Inspection> Daemon::inspect() {
    const auto revision = indexed_.catalog()->update(fail_fast_, store::kNewest);
    const auto seen = observations_.refresh(revision.value_or(0));
    if (!seen) {
        return pass(seen.error());
    }
    auto all = catalog().load({.is_everything = true});
    Inspection inspection{.seen = all ? with_newer_records(**seen, std::move(*all)) : **seen,
                          .store = store_view()};
    if (!revision && inspection.store.reachable()) {
        inspection.store.set_reachable(false);
        inspection.store.set_problem(revision.error().message());
    }
    return inspection;
}

Result<Observation> Daemon::observe(const Selector& select, bool may_reuse) {
    const auto probe = [&](std::int64_t revision) -> Result<Observations::Shared> {
        const Observations::Latest latest = observations_.latest();
        if (may_reuse && latest.seen && latest.seen->revision >= last_own_change_ &&
            std::abs(unix_now_ms() - latest.published_unix_ms) < kReuseProbeMs) {
            return latest.seen;
        }
        return observations_.refresh(revision);
    };
    return indexed_.catalog()
        ->update(fail_fast_, store::kNewest)
        .and_then(probe)
        .and_then([&](const Observations::Shared& seen) {
            return select()
                .and_then([&](const store::Scope& scope) { return catalog().load(scope); })
                .map(
                    [&](store::Loaded read) { return with_newer_records(*seen, std::move(read)); });
        })
        .map_error(for_client);
}

std::optional<Daemon::Inspection> Daemon::last_inspection() {
    const Observations::Shared seen = observations_.latest().seen;
    if (!seen) {
        return std::nullopt;
    }
    auto all = catalog().load({.is_everything = true});
    return Inspection{.seen = all ? with_newer_records(*seen, std::move(*all)) : *seen,
                      .store = store_view()};
}

v1::StoreView Daemon::store_view() {
    return view_store(config_.store, health_.outage());
}

v1::ClusterStatus Daemon::status(Inspection& inspection) {
    v1::ClusterStatus status;
    *status.mutable_store() = inspection.store;
    if (!inspection.store.reachable()) {
        add_seen(inspection.seen, false, status);
        return status;
    }
    const std::string starting = in_place_ ? "" : why_not_in_place();
    if (!starting.empty()) {
        *status.add_problems() = health::problem(health::kNodeStarting, node(), starting);
    }
    // Recompute the problems of this node, because the published ones date from its last report.
    Observation& current = inspection.seen;
    for (auto* group : {&current.statuses.online, &current.statuses.without_modules}) {
        if (const auto own = group->find(node()); own != group->end()) {
            own->second.clear_problems();
            add_own_problems(current, own->second);
        }
    }
    add_seen(current, true, status);
    for (v1::NodeView& view : *status.mutable_nodes()) {
        if (!starting.empty() && view.node().name() == node()) {
            view.set_problem(starting);
        }
    }
    return status;
}

v1::NodeIo Daemon::read_io() {
    if (const auto seen = observations_.latest().seen) {
        return read_volume_io(*seen, simulated_ ? read_simulated_gate : read_kernel_gate);
    }
    v1::NodeIo io;
    io.set_node(node());
    io.set_problem("the daemon is starting");
    return io;
}

}  // namespace dnvme::daemon
