// SPDX-License-Identifier: Apache-2.0
// The queries. They read the store and build their answers in the calling thread.
#include "base/version.h"
#include "core/daemon.h"
#include "health/health_checks.h"
#include "monitoring/volume_io.h"
#include "status/cluster_status.h"

namespace dnvme::daemon {

Observations::Source Daemon::observation_source() {
    const auto observe = [this](const store::Loaded* records) {
        if (records == nullptr) {
            return agent_.observe_with(noted_.value_or(store::Loaded()));
        }
        const store::Loaded& newest =
            noted_ && noted_->revision > records->revision ? *noted_ : *records;
        return health_.outage() ? agent_.observe_with(newest)
                                : agent_.observe({.records = &newest, .follows = true});
    };
    return {.observe = observe, .is_changing_owner = [this] { return hosts_wait_; }};
}

Result<v1::Info> Daemon::info() {
    // Clients use this call to wait for the first run of the agent.
    if (!has_started_) {
        if (const auto started = thread_.ask<bool>([] { return true; }); !started) {
            return pass(started.error());
        }
    }
    const auto loaded = records();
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
    const auto loaded = records().map(
        [](store::Loaded read) { return std::make_shared<const store::Loaded>(std::move(read)); });
    auto seen = observations_.refresh(loaded.value_or(nullptr));
    if (!seen) {
        return pass(seen.error());
    }
    Inspection inspection{.seen = std::move(*seen),
                          .store = view_store(config_.store, health_.outage())};
    if (!loaded && inspection.store.reachable()) {
        inspection.store.set_reachable(false);
        inspection.store.set_problem(loaded.error().message());
    }
    return inspection;
}

Result<Observations::Shared> Daemon::observe() {
    auto loaded = records();
    if (!loaded) {
        return pass(for_client(loaded.error()));
    }
    return observations_.refresh(std::make_shared<const store::Loaded>(std::move(*loaded)))
        .map_error(for_client);
}

Daemon::Inspection Daemon::last_inspection() {
    return {.seen = observations_.latest().seen,
            .store = view_store(config_.store, health_.outage())};
}

v1::ClusterStatus Daemon::status(const Inspection& inspection) {
    v1::ClusterStatus status;
    *status.mutable_store() = inspection.store;
    if (!inspection.store.reachable()) {
        add_seen(*inspection.seen, false, status);
        return status;
    }
    const std::string starting = in_place_ ? "" : why_not_in_place();
    if (!starting.empty()) {
        *status.add_problems() = health::problem(health::kNodeStarting, node(), starting);
    }
    // The published findings of this node are as old as its last report.
    Observation current = *inspection.seen;
    for (auto* group : {&current.statuses.online, &current.statuses.without_modules}) {
        if (const auto own = group->find(node()); own != group->end()) {
            own->second.clear_problems();
            add_local_problems(config_, current, own->second);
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
