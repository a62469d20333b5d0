// SPDX-License-Identifier: Apache-2.0
#include "run.h"

#include <sstream>

#include <fmt/format.h>
#include <spdlog/sinks/ostream_sink.h>
#include <spdlog/spdlog.h>

#include "chance.h"
#include "cluster.h"
#include "data_path.h"
#include "health/node_status.h"
#include "model/checksums.h"
#include "model/disk_damage.h"
#include "model/feature_level.h"
#include "model/frontends.h"
#include "model/layout.h"
#include "model/moves.h"
#include "model/owner_change.h"
#include "model/redundancy.h"
#include "model/snapshots.h"
#include "model/sparse.h"
#include "model/topology.h"
#include "plan/layers/checksums/checksums.h"
#include "requests.h"

namespace dnvme::lives {
namespace {

constexpr int kEvents = 150;
constexpr int kMostRounds = 60;
/// The idle rounds after which the cluster counts as settled. Some decisions need two observations.
constexpr int kQuietRounds = 3;

/// Whether a controller on another node than @p lost can become the owner.
bool has_successor(const model::Topology& topology, const v1::Volume& volume,
                   const std::string& lost) {
    for (std::uint32_t number = 0; model::has_controller(volume, number); number++) {
        const std::string node = topology.node_of(volume, number);
        if (node != lost && !topology.is_evacuating(node) && !model::lacks_lease(volume))
            return true;
    }
    return false;
}

/// A leg with parity needs all its members.
bool are_members_enough(const model::Topology& topology, const v1::Volume& volume,
                        const v1::Leg& leg, const std::string& lost) {
    std::vector<bool> left;
    for (const v1::LogicalDisk& member : leg.members())
        left.push_back(member.sync() == v1::LogicalDisk::IN_SYNC &&
                       topology.node_of(member) != lost);
    if (model::has_parity(volume.redundancy()) || !leg.formatted())
        return std::ranges::count(left, false) == 0;
    return model::has_raid(volume.redundancy()) ? model::survives(volume.redundancy(), left)
                                                : left[0];
}

bool can_run_without(const model::Topology& topology, const v1::Volume& volume,
                     const std::string& lost) {
    const bool has_owner =
        model::is_active_active(volume)
            ? topology.node_of(volume) != lost && !topology.is_evacuating(topology.node_of(volume))
            : topology.node_of(volume) != lost || has_successor(topology, volume, lost);
    return has_owner && std::ranges::all_of(volume.legs(), [&](const v1::Leg& leg) {
               const v1::Volume* below = topology.leg(leg.members(0));
               return below != nullptr ? can_run_without(topology, *below, lost)
                                       : are_members_enough(topology, volume, leg, lost);
           });
}

/// Whether the volume must stay available to hosts without node @p lost.
bool outlives(const model::Cluster& cluster, const v1::Volume& volume, const std::string& lost) {
    return !volume.has_leg_of() && !volume.deleting() &&
           !model::first_frontend(cluster, volume).hosts().empty() &&
           can_run_without(model::Topology(cluster), volume, lost);
}

class Life {
  public:
    Life(Protections protections, unsigned seed)
        : cluster_(protections, /*takes_heads=*/seed % 3 == 1, /*encrypts=*/seed % 11 < 3),
          changes_controllers_(seed % 2 == 0),
          changes_rates_(seed % 4 == 2),
          takes_snapshots_(seed % 5 == 2 || seed % 5 == 3),
          spans_disks_(seed % 7 == 3),
          flattens_(seed % 5 == 2),
          corrupts_(seed % 17 >= 4 && seed % 17 < 8),
          returns_space_(seed % 19 >= 2 && seed % 19 < 8) {
        // The other runs with corruption begin with volumes that must be converted.
        if ((flattens_ && seed % 13 > 2) || (corrupts_ && seed % 17 < 6) ||
            (returns_space_ && !corrupts_))
            cluster_.raise_feature_level();
        cluster_.does_upkeep = corrupts_;
    }

    Verdict live();

  private:
    using Event = void (Life::*)(Node& node);

    void draw_events();
    void happen();
    void reconcile(Node& node);
    void die(Node& node);
    void ask(Node& node);
    void look_at_requests(Node& node);
    void write(Node& /*node*/);
    void lead(Node& /*node*/) { cluster_.lead(); }
    void rebuild(Node& node) { DataPath(cluster_.network).finish_rebuilds(node.machine); }
    void fill(Node& node) { node.machine.fill_pools(); }
    void return_space(Node& node) {
        if (node.is_free())
            cluster_.return_space(node);
    }
    void let_time_pass(Node& /*node*/);
    void lose_power(Node& node);
    void cut_off(Node& node);
    void cut_storage_links(Node& node);
    void pause(Node& node);
    void unplug(Node& node);
    void corrupt(Node& node);
    void repair(Node& node);
    void repair_all(Node& /*node*/);
    void settle_once(Node& /*node*/) { run_all(); }

    void request(Node& node, const daemon::Planner& planner);
    void request(const daemon::Planner& planner);
    bool run_all();
    void run_a_while();
    bool run_long();
    void settle();
    void do_without(Node& lost);
    void start_from_parity(const v1::Volume& volume, Node& owner);
    void recover();
    void expect_well(const v1::Volume& volume);
    void expect_at_rest();
    void delete_all();
    void check(const model::Cluster& records) {
        ledger().check(records);
        if (model::feature_level(records.self) >= model::kChecksumLevel)
            cluster_.check_limits();
        cluster_.network.thin_ledger.check(records);
    }
    Ledger& ledger() { return cluster_.network.ledger; }
    bool goes_on() { return ledger().violations().empty(); }

    Cluster cluster_;
    const bool changes_controllers_;
    const bool changes_rates_;
    const bool takes_snapshots_;
    const bool spans_disks_;
    const bool flattens_;
    const bool corrupts_;
    const bool returns_space_;
    std::vector<Event> events_;
    bool is_interrupted_ = false;  ///< an event is running between two steps of a daemon
    std::size_t writes_ = 0;
};

/// Each run draws its own event frequencies, some of them zero. If every run had all faults, hardly
/// any request would succeed.
void Life::draw_events() {
    const auto often = [&](std::size_t times, Event event) {
        events_.insert(events_.end(), times, event);
    };
    often(30, &Life::reconcile);
    often(10, &Life::write);
    often(8, &Life::lead);
    often(4 + below(16), &Life::ask);
    often(1 + below(6), &Life::rebuild);
    often(1 + below(6), &Life::let_time_pass);
    often(2 + below(12), &Life::repair);
    for (const Event event :
         {&Life::die, &Life::look_at_requests, &Life::repair_all, &Life::settle_once})
        often(below(6), event);
    for (const Event event : {&Life::lose_power, &Life::cut_off, &Life::cut_storage_links,
                              &Life::pause, &Life::unplug, &Life::fill})
        often(one_in(3) ? 0 : below(4), event);
    often(corrupts_ ? 6 : 0, &Life::corrupt);
    for (const Event event : {&Life::fill, &Life::return_space, &Life::rebuild})
        often(returns_space_ ? 8 : 0, event);
}

/// Runs a random event on a random node, with a bias toward owners.
void Life::happen() {
    const model::Cluster records = cluster_.records();
    check(records);
    // Only a record can make all nodes agree on the length of a lease (invariant 5).
    for (const auto& [name, volume] : records.volumes) {
        if (model::has_lease(volume) && !std::ranges::all_of(volume.legs(), &v1::Leg::has_lease_ms))
            cluster_.network.ledger.note(name + " has a lease whose length is not recorded");
    }
    const std::string node = records.volumes.empty() || one_in(2)
                                 ? one_of(records.nodes).first
                                 : model::Topology(records).node_of(one_of(records.volumes).second);
    (this->*one_of(events_))(cluster_.nodes.at(node));
}

void Life::write(Node& /*node*/) {
    for (auto& [name, node] : cluster_.nodes) {
        const std::size_t acknowledged = cluster_.write(node).size();
        if (acknowledged > 0)
            spdlog::info("* {} acknowledges a write", name);
        writes_ += acknowledged;
    }
}

void Life::reconcile(Node& node) {
    if (!node.is_free())
        return;
    spdlog::info("* {} runs", node.name);
    node.reconcile();
    spdlog::info("* {} has run", node.name);
}

void Life::die(Node& node) {
    if (!node.is_free())
        return;
    node.steps_to_live = below(15);
    reconcile(node);
}

void Life::request(Node& node, const daemon::Planner& planner) {
    cluster_.tell_statuses();
    const Status begun = node.ask(planner);
    spdlog::info("* {} answers: {}", node.name, begun ? "begun" : begun.error().message());
}

void Life::ask(Node& node) {
    if (node.is_free() && changes_rates_ && one_in(3))
        request(node, set_rebuild_rate("v1"));
    if (node.is_free() && flattens_ && one_in(2))
        request(node, any_flatten_request(cluster_.records()));
    else if (node.is_free() && takes_snapshots_ && !one_in(3))
        request(node, any_snapshot_request(cluster_.records()));
    else if (node.is_free())
        request(node, any_request(cluster_.records(), changes_controllers_));
}

void Life::look_at_requests(Node& node) {
    cluster_.tell_statuses();
    if (node.is_free())
        node.look_at_requests(one_in(3));
}

void Life::let_time_pass(Node& /*node*/) {
    spdlog::info("* time passes");
    cluster_.let_time_pass();
}

void Life::lose_power(Node& node) {
    if (node.is_busy)
        return;
    spdlog::info("* {} loses its power", node.name);
    node.lose_power();
}

void Life::cut_off(Node& node) {
    spdlog::info("* {} is cut off", node.name);
    node.machine.is_cut_off = true;
    node.reaches_store = false;
}

void Life::cut_storage_links(Node& node) {
    spdlog::info("* {} reaches only the store", node.name);
    node.machine.is_cut_off = true;
}

/// The node resumes without noticing the pause, and its hosts write before its daemon runs.
void Life::pause(Node& node) {
    if (node.is_busy)
        return;
    spdlog::info("* {} is paused", node.name);
    node.machine.is_cut_off = node.is_paused = true;
    node.reaches_store = false;
    run_a_while();
    repair(node);
    write(node);
}

void Life::unplug(Node& node) {
    const std::string path = fmt::format("/dev/sim{}", below(2));
    spdlog::info("* {} loses {}", node.name, path);
    node.machine.drives.unplug(path);
}

/// Damages the members with checksums on the node. At most one disk gets enough damage to fail.
void Life::corrupt(Node& node) {
    cluster_.raise_feature_level();
    const bool is_severe = one_in(4) && cluster_.network.repaired.size() == 1 &&
                           model::failing_disks(cluster_.records()).empty();
    cluster_.record_repairs(is_severe ? model::kFailingBlocks : 1);
    for (const auto& [uuid, device] : node.machine.kernel.dm) {
        if (plan::is_kind(uuid, plan::kSumsKind) && one_in(2)) {
            spdlog::info("* the disk of {} damages {}", node.name, uuid);
            cluster_.network.damaged.insert(plan::parse_dm_uuid(uuid)->uuid);
        }
    }
}

void Life::repair(Node& node) {
    spdlog::info("* {} is well", node.name);
    node.machine.is_cut_off = node.is_paused = false;
    node.reaches_store = true;
    for (const char* path : {"/dev/sim0", "/dev/sim1"})
        node.machine.drives.plug(path);
    node.start();
}

void Life::repair_all(Node& /*node*/) {
    for (auto& [name, node] : cluster_.nodes)
        repair(node);
    run_a_while();
}

/// Returns whether anything was done.
bool Life::run_all() {
    bool any = cluster_.lead();
    for (auto& [name, node] : cluster_.nodes) {
        writes_ += cluster_.write(node).size();
        rebuild(node);
        if (!node.is_free())
            continue;
        spdlog::info("* {} runs", name);
        any |= node.reconcile().done > 0;
    }
    check(cluster_.records());
    return any;
}

void Life::run_a_while() {
    for (std::uint32_t rounds = below(8); rounds > 0 && goes_on(); rounds--) {
        cluster_.let_time_pass();
        run_all();
    }
}

/// Returns whether the daemons have converged.
bool Life::run_long() {
    int quiet = 0;
    for (int round = 0; round < kMostRounds && quiet < kQuietRounds && goes_on(); round++) {
        cluster_.let_time_pass();
        const bool has_worked = run_all();
        // The first run after a long time is full.
        for (int i = 0; cluster_.network.protections.plans_partially && has_worked && i < 2; i++)
            run_all();
        quiet = has_worked ? 0 : quiet + 1;
    }
    return quiet == kQuietRounds;
}

void Life::settle() {
    if (!run_long())
        ledger().note("the daemons never come to an end");
}

/// Runs a request to completion while there are no faults.
void Life::request(const daemon::Planner& planner) {
    request(one_of(cluster_.nodes).second, planner);
    settle();
}

/// The remaining nodes must serve every volume that they can, regardless of operations in progress.
void Life::do_without(Node& lost) {
    spdlog::info("* no more faults, but that {} is lost", lost.name);
    for (auto& [name, node] : cluster_.nodes) {
        node.between_steps = nullptr;
        repair(node);
    }
    if (one_in(2))
        lose_power(lost);
    else
        cut_off(lost);
    run_long();
    std::set<std::string> served;
    for (auto& [name, node] : cluster_.nodes)
        served.merge(cluster_.write(node));
    const model::Cluster records = cluster_.records();
    for (const auto& [name, volume] : records.volumes) {
        if (outlives(records, volume, lost.name) && !served.contains(model::namespace_of(volume)))
            ledger().note(fmt::format("without {} nobody serves {}", lost.name, name));
    }
}

/// Follows the documented procedure: if the volume is partly built, its node is rebooted first.
void Life::start_from_parity(const v1::Volume& volume, Node& owner) {
    const v1::VolumeStatus* reported = daemon::find_volume(owner.status, volume.uuid());
    if (reported == nullptr || reported->waits().empty())
        return;
    if (reported->built()) {
        lose_power(owner);
        repair(owner);
        settle();
    }
    request(trust_parity(cluster_.records().volumes.at(volume.name())));
}

void Life::recover() {
    spdlog::info("* no more faults");
    for (auto& [name, node] : cluster_.nodes)
        repair(node);
    settle();
    const model::Cluster records = cluster_.records();
    for (const auto& [name, volume] : records.volumes) {
        if (model::is_base(volume) && model::has_parity(volume.redundancy()) &&
            !model::is_in_sync(volume))
            start_from_parity(volume, cluster_.nodes.at(model::Topology(records).node_of(volume)));
    }
    for (const auto& [name, volume] : cluster_.records().volumes) {
        if (!model::is_part(volume) && volume.hosts().empty() && !volume.has_retained())
            request(attach(name));
    }
    for (const auto& [name, volume] : cluster_.records().volumes)
        expect_well(volume);
    expect_at_rest();
}

void Life::expect_at_rest() {
    cluster_.network.thin_ledger.check_at_rest(cluster_.records());
    for (const auto& [name, node] : cluster_.nodes) {
        if (node.machine.has_pause())
            ledger().note("in the end a frontend is paused on " + name);
    }
}

void Life::expect_well(const v1::Volume& volume) {
    const auto expect = [&](bool holds, const std::string& otherwise) {
        if (holds || !goes_on())
            return;
        spdlog::info("* its record: {}", volume.ShortDebugString());
        ledger().note(fmt::format("in the end {} {}", volume.name(), otherwise));
    };
    const model::Cluster records = cluster_.records();
    Node& owner = cluster_.nodes.at(model::Topology(records).node_of(volume));
    const bool is_fenced_frontend =
        volume.fenced() && model::Topology(records).is_evacuating(owner.name);
    expect(!volume.deleting(), "is not gone");
    expect(!volume.has_flatten() ||
               std::ranges::any_of(records.nodes,
                                   [](const auto& node) { return node.second.has_evacuation(); }),
           "is still being flattened");
    if (volume.has_copy_of())
        return;
    expect(is_fenced_frontend || volume.has_leg_of() || model::is_retained(records, volume) ||
               cluster_.write(owner).contains(model::namespace_of(volume)),
           "does not serve");
    expect(model::is_in_sync(volume), "is not in sync");
    expect(!corrupts_ || !model::has_checksums(volume) ||
               std::ranges::none_of(volume.legs(), model::is_moving),
           "still moves a member");
    expect(std::ranges::none_of(volume.legs(), model::has_balloon_work), "still returns space");
    expect(model::is_over(volume), "still changes its owner");
    expect(is_fenced_frontend || !volume.has_growth(), "still grows");
    for (const auto& [name, node] : cluster_.nodes) {
        for (const v1::Failure& failure : node.status.failures())
            expect(false, fmt::format("fails on {}: {}", name, failure.message()));
    }
}

/// Snapshots are deleted before or after their volumes.
void Life::delete_all() {
    const auto delete_snapshots = [this](bool all) {
        for (const auto& [name, snapshot] : cluster_.records().snapshots) {
            if (all || one_in(2))
                request(delete_snapshot(name));
        }
    };
    delete_snapshots(false);
    for (const auto& [name, volume] : cluster_.records().volumes) {
        if (model::is_part(volume))
            continue;
        request(one_of(cluster_.nodes).second, detach(name));
        request(delete_volume(name));
        expect_at_rest();
    }
    delete_snapshots(true);
    for (const auto& [name, node] : cluster_.nodes) {
        const plan::KernelState& left = node.machine.kernel;
        if (!left.dm.empty() || !left.subsystems.empty() || !left.ports.empty() ||
            !left.connections.empty() || !left.heads.empty() ||
            !cluster_.records().volumes.empty() || !cluster_.records().snapshots.empty())
            return ledger().note("something is left on " + name + ", or in the store");
    }
}

Verdict Life::live() {
    draw_events();
    request(create_volume("v1"));
    request(attach("v1"));
    // Most members then exceed one disk. A request is refused if they would exceed both.
    for (int i = 0; spans_disks_ && i < 2; i++)
        request(resize("v1", 1000 * model::kGiB));
    if (writes_ == 0)
        ledger().note("the first volume takes no write while all is well");
    for (const char* name : {"v3", "v4"}) {
        if (cluster_.network.protections.plans_partially) {
            request(create_volume(name));
            request(attach(name));
        }
    }
    if (flattens_) {
        request(clone("c1", "v1"));
        request(attach("c1"));
    }
    for (auto& [name, node] : cluster_.nodes) {
        node.between_steps = [this, name = name] {
            if (is_interrupted_ || !one_in(20))
                return;
            is_interrupted_ = true;
            happen();
            is_interrupted_ = false;
            spdlog::info("* {} goes on", name);
        };
    }
    writes_ = 0;
    for (int i = 0; i < kEvents && goes_on(); i++)
        happen();
    const std::size_t writes = writes_;
    if (goes_on())
        do_without(one_of(cluster_.nodes).second);
    if (goes_on())
        recover();
    if (goes_on())
        delete_all();
    return {.violations = ledger().violations(),
            .story = "",
            .writes = writes,
            .compared_plans = cluster_.network.compared_plans};
}

}  // namespace

Verdict live(unsigned seed, Protections protections) {
    std::ostringstream story;
    const auto before = spdlog::default_logger();
    spdlog::set_default_logger(std::make_shared<spdlog::logger>(
        "story", std::make_shared<spdlog::sinks::ostream_sink_st>(story)));
    spdlog::set_pattern("%L %v");
    begin_with(seed);
    Verdict verdict = Life(protections, seed).live();
    spdlog::set_default_logger(before);
    verdict.story = story.str();
    return verdict;
}

}  // namespace dnvme::lives
