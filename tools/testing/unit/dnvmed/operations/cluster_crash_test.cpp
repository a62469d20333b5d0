// SPDX-License-Identifier: Apache-2.0
// Like operations/crash_test.cpp, but with three daemons. One of them dies after any number of
// store writes and kernel actions, while the others keep running.
#include <cstdlib>
#include <future>
#include <ostream>

#include <gmock/gmock.h>

#include "fixtures/machine.h"
#include "fixtures/three_nodes.h"
#include "model/controllers.h"
#include "model/frontends.h"
#include "model/layout.h"
#include "model/names.h"
#include "model/owner_change.h"
#include "model/topology.h"
#include "plan/layers/frontend/frontend.h"
#include "status/jobs.h"

namespace dnvme::daemon {
namespace {

/// The node whose daemon dies, and the kind of volume. A multi-active volume has several records.
struct Victim {
    std::string node;
    std::uint32_t actives = 1;
    v1::Mode mode = v1::MODE_UNSPECIFIED;

    [[nodiscard]] bool has_frontends() const { return mode == v1::MODE_ACTIVE_ACTIVE; }
    [[nodiscard]] std::string name() const {
        return node + (actives == 1 ? "" : has_frontends() ? "_fronts" : "_legs");
    }
    friend std::ostream& operator<<(std::ostream& out, const Victim& victim) {
        return out << victim.name();
    }
};

/// n1 receives the requests and owns v1. n2 has the other controller and a member.
class DeathsOfOne : public ThreeNodes, public testing::WithParamInterface<Victim> {
  protected:
    void SetUp() override {
        ThreeNodes::SetUp();
        if (GetParam().actives > 1) {
            carry_out([this] { return remove(); });
            carry_out([this] { return create(); });
        }
    }
    /// For volumes with several records, `make check` tests only a sample of the steps.
    static int stride() {
        return GetParam().actives == 1 || std::getenv("DNVME_TEST_SOAK") != nullptr ? 1 : 5;
    }
    /// Calls @p round for 0, 1, 2 ... steps to live, until the daemon outlives it.
    void walk(const std::function<bool(int)>& round) {
        int steps = 0;
        for (; !HasFailure(); steps += stride()) {
            SCOPED_TRACE(steps);
            if (!round(steps)) {
                break;
            }
        }
        EXPECT_GT(steps, 1) << "too few crash points were tested";
    }

    /// Runs @p request and waits until @p is_done. A daemon that dies meanwhile is restarted.
    /// Returns whether it died.
    bool dies(int steps, const std::function<Status()>& request,
              const std::function<bool()>& is_done) {
        const std::string& victim = GetParam().node;
        node(victim).die_after(steps);
        auto asked = std::async(std::launch::async, request);
        bool died = false;
        EXPECT_TRUE(wires_.eventually([&] {
            const bool answered =
                asked.wait_for(std::chrono::seconds(0)) == std::future_status::ready;
            const bool is_other = victim != "n1";
            if (node(victim).is_dead() && (is_other || answered || node("n1").is_asked())) {
                died = true;
                node(victim).end();
                if (!is_other) {
                    asked.wait();
                }
                start(victim);
            }
            return answered && is_done();
        })) << problem();
        if (node(victim).is_dead()) {
            died = true;
            node(victim).end();
            start(victim);
        }
        node(victim).die_after(kForever);
        EXPECT_TRUE(wires_.eventually(is_done)) << problem();
        return died;
    }

    bool is_there() { return loaded().cluster.volumes.contains("v1"); }
    std::string problem() { return is_there() ? view().problem() : "something is left of it"; }
    /// Whether the volume is either complete and healthy, or removed without leftovers.
    bool is_whole_or_gone() {
        const Observation seen = node("n3").observe();
        if (seen.cluster.volumes.empty()) {
            return is_empty("n1") && is_empty("n2") && is_empty("n3");
        }
        return seen.cluster.volumes.contains("v1") &&
               std::ranges::all_of(seen.cluster.volumes, [&](const auto& entry) {
                   const v1::Volume& there = entry.second;
                   return !there.deleting() && !there.has_growth() && there.legs(0).formatted() &&
                          view_volume(seen, there).health() == v1::HEALTH_OK &&
                          is_shown(seen.cluster, there);
               });
    }
    bool is_empty(const std::string& name) {
        const plan::KernelState kernel = node(name).kernel();
        return kernel.dm.empty() && kernel.subsystems.empty() && kernel.connections.empty();
    }
    /// Whether each controller has the size and the hosts of the record.
    bool is_shown(const model::Cluster& cluster, const v1::Volume& wanted) {
        const auto controllers = model::controllers_of(wanted);
        for (std::uint32_t number = 0; number < controllers.size(); ++number) {
            const auto kernel = node(model::Topology(cluster).node_of(wanted, number)).kernel();
            const auto frontend =
                kernel.dm.find(plan::kFrontendKind.dm_uuid(controllers[number].uuid()));
            const auto exported =
                kernel.subsystems.find(model::exported_nqn(wanted, controllers[number]));
            const bool has_hosts = exported != kernel.subsystems.end() &&
                                   std::ssize(exported->second.allowed_hosts) ==
                                       model::first_frontend(cluster, wanted).hosts_size();
            if (frontend == kernel.dm.end() || has_hosts != !wanted.has_leg_of() ||
                frontend->second.sectors() * model::kSector != wanted.size_bytes()) {
                return false;
            }
        }
        return true;
    }
    bool is_whole_or_gone_after(int steps, const std::function<Status()>& request) {
        return dies(steps, request, [this] { return is_whole_or_gone(); });
    }

    Status create() {
        v1::CreateVolumeRequest request;
        request.set_name("v1");
        request.set_size_bytes(1ULL << 30);
        request.set_redundancy(v1::REDUNDANCY_RAID1);
        request.set_node("n1");
        request.set_legs(GetParam().actives);
        request.set_actives(GetParam().actives);
        request.set_mode(GetParam().mode);
        request.set_standbys(1);
        request.mutable_placement()->add_rules("node!=n3");
        return node("n1").run(daemon::create_volume, request);
    }
    Status remove() { return node("n1").delete_volume("v1"); }
    /// Runs @p request without a crash. Retries, as a restarted daemon may have no status yet.
    void carry_out(const std::function<Status()>& request) {
        ASSERT_TRUE(wires_.eventually([&] { return wires_.during(request).has_value(); }));
        ASSERT_TRUE(wires_.eventually([this] { return is_whole_or_gone(); })) << problem();
    }
};

TEST_P(DeathsOfOne, CreateSurvivesCrashAtAnyStep) {
    walk([this](int steps) {
        if (is_there()) {
            carry_out([this] { return remove(); });
        }
        return is_whole_or_gone_after(steps, [this] { return create(); });
    });
    EXPECT_TRUE(is_there());
}

TEST_P(DeathsOfOne, DeleteSurvivesCrashAtAnyStep) {
    walk([this](int steps) {
        if (!is_there()) {
            carry_out([this] { return create(); });
        }
        return is_whole_or_gone_after(steps, [this] { return remove(); });
    });
    EXPECT_FALSE(is_there());
}

TEST_P(DeathsOfOne, AttachSurvivesCrashAtAnyStep) {
    ASSERT_DONE(node("n1").create_host("h1"));
    v1::AttachRequest request;
    request.set_volume("v1");
    request.set_host("h1");
    request.set_retries(GetParam().has_frontends() ? v1::RETRIES_ASK : v1::RETRIES_UNSPECIFIED);
    walk([&](int steps) {
        if (!volume().hosts().empty()) {
            carry_out([this] { return node("n1").detach("v1", "h1"); });
        }
        return is_whole_or_gone_after(steps,
                                      [&] { return node("n1").run(attach_volume, request); });
    });
    EXPECT_THAT(volume().hosts(), testing::ElementsAre("h1"));
}

TEST_P(DeathsOfOne, ResizeSurvivesCrashAtAnyStep) {
    v1::ResizeVolumeRequest request;
    request.set_name("v1");
    request.set_add_bytes(1ULL << 26);
    std::uint64_t before = 0;
    walk([&](int steps) {
        before = volume().size_bytes();
        return is_whole_or_gone_after(steps,
                                      [&] { return node("n1").run(resize_volume, request); });
    });
    EXPECT_EQ(volume().size_bytes(), before + request.add_bytes());
}

using DeathsOfOneOfTwo = DeathsOfOne;

/// Each round removes the only standby and adds it again.
TEST_P(DeathsOfOneOfTwo, StandbyChangeSurvivesCrashAtAnyStep) {
    v1::SetVolumeRequest request;
    request.set_name("v1");
    const auto has_them = [this] {
        const v1::Volume wanted = volume();
        const bool exported =
            node("n2").kernel().subsystems.contains(model::subsystem_nqn(wanted.uuid()));
        return view().health() == v1::HEALTH_OK && is_shown(loaded().cluster, wanted) &&
               !model::lacks_lease(wanted) && exported != wanted.standbys().empty();
    };
    walk([&](int steps) {
        bool died = false;
        for (int turn = 0; turn < 2; ++turn) {
            request.set_standbys(volume().standbys().empty() ? 1 : 0);
            died |= dies(
                steps, [&] { return node("n1").run(set_volume, request); }, has_them);
        }
        return died;
    });
}

/// Each round moves the volume there and back, so the victim is both the old and the new owner.
TEST_P(DeathsOfOneOfTwo, OwnerChangeSurvivesCrashAtAnyStep) {
    walk([this](int steps) {
        bool died = false;
        for (int turn = 0; turn < 2; ++turn) {
            const std::uint32_t other = 1 - volume().owner();
            died |= dies(
                steps, [&] { return node("n1").activate("v1", other); },
                [this] {
                    return is_whole_or_gone() && list_jobs(node("n3").observe()).jobs().empty();
                });
        }
        return died;
    });
}

/// n1 is lost. The leader and the new owner die while its volume goes to n2.
class DeathsInFailover : public ThreeNodes, public testing::WithParamInterface<int> {
  public:
    /// More steps than a failover takes.
    static constexpr int kSteps = 30;

  protected:
    /// Both daemons die after @p steps. Each restarted daemon lives @p more steps longer than its
    /// predecessor. Returns the number of crashes.
    int fail_over(int steps, int more) {
        node("n2").inject([](sys::Simulator& machine) { machine.have_peers({}); });
        nodes_.erase("n1");
        std::map<std::string, int> lives{{"n2", steps}, {"n3", steps}};
        for (const auto& [name, life] : lives) {
            node(name).die_after(life);
        }
        int deaths = 0;
        EXPECT_TRUE(wires_.eventually([&] {
            for (auto& [name, life] : lives) {
                if (node(name).is_dead()) {
                    node(name).end();
                    start(name, life += more);
                    ++deaths;
                }
            }
            return volume().owner_change().served_unix_ms() != 0;
        })) << view().problem();
        EXPECT_EQ(volume().owner(), 1U);
        EXPECT_EQ(volume().legs(0).members(0).sync(), v1::LogicalDisk::STALE);
        return deaths;
    }
};

TEST_F(DeathsInFailover, FailoverCompletesDespiteRepeatedCrashes) {
    EXPECT_GT(fail_over(0, 1), 5) << "too few crashes were injected";
}

TEST_P(DeathsInFailover, FailoverCompletesAfterCrashAtStep) {
    fail_over(GetParam(), kForever / 2);
}

INSTANTIATE_TEST_SUITE_P(Daemon, DeathsInFailover, testing::Range(0, DeathsInFailover::kSteps));
INSTANTIATE_TEST_SUITE_P(Daemon, DeathsOfOne,
                         testing::Values(Victim{"n1"}, Victim{"n2"}, Victim{"n1", 2},
                                         Victim{"n2", 2}, Victim{"n1", 2, v1::MODE_ACTIVE_ACTIVE},
                                         Victim{"n2", 2, v1::MODE_ACTIVE_ACTIVE}),
                         testing::PrintToStringParamName());
INSTANTIATE_TEST_SUITE_P(Daemon, DeathsOfOneOfTwo, testing::Values(Victim{"n1"}, Victim{"n2"}),
                         testing::PrintToStringParamName());

}  // namespace
}  // namespace dnvme::daemon
