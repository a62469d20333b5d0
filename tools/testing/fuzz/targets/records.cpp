// SPDX-License-Identifier: Apache-2.0
// Records and statuses in the store. The input is a v1::BackupContents with their keys and values.
#include "api/inventory.h"
#include "example_cluster.h"
#include "ha/failover.h"
#include "ha/owner_choice.h"
#include "health/node_status.h"
#include "rebalance/auto_rebuild.h"
#include "rebalance/node_rebalance.h"
#include "status/cluster_events.h"
#include "status/cluster_status.h"
#include "tasks/listing.h"

namespace dnvme::fuzz {

namespace {

void query(const daemon::Observation& seen) {
    v1::ClusterStatus status;
    daemon::add_seen(seen, true, status);
    (void)daemon::make_status(seen, {}, 0);
    (void)daemon::list_nodes(seen, {});
    (void)daemon::list_disks(seen, {});
    (void)daemon::list_volumes(seen, {});
    (void)daemon::list_snapshots(seen, {});
    (void)daemon::list_heads(seen, {});
    (void)daemon::list_hosts(seen.cluster, {});
    (void)daemon::list_jobs(seen, {}, {});
}

void lead(const store::Loaded& loaded) {
    const auto now = std::chrono::steady_clock::now();
    const std::chrono::seconds delay(1);
    (void)daemon::takeovers(loaded.cluster, loaded.statuses);
    (void)daemon::next_steps(loaded.cluster, loaded.statuses);
    (void)daemon::rebalance_nodes(loaded.cluster, loaded.statuses);
    (void)daemon::OwnerChoice(delay).moves(loaded.cluster, loaded.statuses, now, 0);
    (void)daemon::AutoRebuild(delay).steps(loaded.cluster, loaded.statuses, now);
}

}  // namespace

std::vector<std::string> seeds() {
    return example_contents();
}

std::string mutate(std::string input, Random& random) {
    return mutate_contents(std::move(input), random);
}

void run(std::string_view input) {
    v1::BackupContents contents;
    if (!contents.ParseFromString(std::string(input))) {
        return;
    }
    std::vector<store::Write> writes;
    for (const v1::BackupRecord& record : contents.records()) {
        writes.push_back({.key = record.key(), .value = record.value()});
    }
    const auto store = store::open_sqlite(":memory:").value();
    const auto before = store->transact({}, writes).and_then([&](std::int64_t /*revision*/) {
        return store::load(*store);
    });
    if (!before) {
        return;
    }
    lead(*before);
    const auto machine = machine_for(*store);
    daemon::Agent agent(*store, *machine, {.node = "n1"});
    agent.use_keys(example_keys(before->cluster.self.uuid()));
    agent.reconcile();
    if (const auto seen = agent.observe()) {
        query(*seen);
    }
    const auto after = store::load(*store);
    require(after.has_value(), "the agent wrote a record that cannot be loaded");
    (void)daemon::cluster_events(*before, *after, 0);
}

}  // namespace dnvme::fuzz
