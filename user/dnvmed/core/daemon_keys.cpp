// SPDX-License-Identifier: Apache-2.0
// The methods of Daemon that distribute and rotate the cluster key.
#include <array>
#include <thread>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/unix_time.h"
#include "core/daemon.h"
#include "operations/keys.h"
#include "operations/remote_nodes.h"

namespace dnvme::daemon {

namespace {

constexpr std::chrono::seconds kKeyTimeout{60};
constexpr std::chrono::milliseconds kPollKeys{250};
constexpr std::array kRotationSteps{
    "create a new cluster key",
    "pass it to all nodes, which authenticate with new secrets",
    "wrap the keys of encrypted pools and the secrets of hosts with it",
};

v1::Event rotation_plan() {
    v1::Event event;
    event.mutable_plan()->mutable_actions()->Assign(kRotationSteps.begin(), kRotationSteps.end());
    event.mutable_plan()->add_warnings(
        "copies of cluster.key become outdated: save a new copy after the rotation");
    return event;
}

v1::Event rotation_step(std::uint32_t done) {
    v1::Event event;
    event.mutable_step()->set_done(done);
    event.mutable_step()->set_total(kRotationSteps.size());
    event.mutable_step()->add_actions(kRotationSteps.at(done - 1));
    return event;
}

Status check_all_online(const store::Loaded& records) {
    if (records.cluster.nodes.empty()) {
        return fail(Code::precondition, "the cluster has no key yet: create a node first");
    }
    return check_online(store::offline_nodes(records.cluster, records.statuses), records.statuses);
}

}  // namespace

void Daemon::update_keys(const store::Loaded& records) {
    if (!in_place_) {
        return;
    }
    const KeyKeeper::News news = keys_.update(records, unix_now_ms());
    agent_.use_keys(keys_.ring(), keys_.failure());
    repairer_.use_keys(keys_.ring());
    const plan::KernelState& kernel = agent_.kernel();
    if (news.changes_plan && !(kernel.hosts.empty() && kernel.connections.empty() &&
                               agent_.records().cluster.volumes.empty())) {
        triggers_.reconcile_soon();
    }
    if (news.changes_status) {
        reporter_.report_in(std::chrono::milliseconds(0));
    }
}

Result<std::shared_ptr<const keys::KeyRing>> Daemon::key_ring() {
    return thread_.ask<std::shared_ptr<const keys::KeyRing>>([this] { return keys_.ring(); });
}

/// Returns the uuid of the cluster.
Result<std::string> Daemon::wait_until_key_is_adopted() {
    const auto deadline = std::chrono::steady_clock::now() + kKeyTimeout;
    while (true) {
        const auto ring = key_ring();
        const auto loaded = ring ? records({}) : pass(ring.error());
        if (auto online = loaded.and_then(check_all_online); !online) {
            return pass(online.error());
        }
        const std::string& cluster = loaded->cluster.self.uuid();
        const std::string id = (*ring)->current(cluster);
        const auto behind = id.empty() ? std::set{node()} : nodes_behind(*loaded, id);
        if (behind.empty()) {
            return cluster;
        }
        if (std::chrono::steady_clock::now() > deadline) {
            return fail(Code::precondition,
                        fmt::format("node {} has not adopted the cluster key: see 'dnvmectl "
                                    "status', and then repeat the command",
                                    fmt::join(behind, ", ")));
        }
        std::this_thread::sleep_for(kPollKeys);
    }
}

Status Daemon::rewrap_all() {
    Status done;
    while (done) {
        done = carry_out({rewrap_secrets}, false, [](const Burst& /*burst*/) { return true; });
    }
    return done.error().code() == Code::exists ? Status() : done;
}

/// Allows one rotation at a time. With overlapping rotations, a node would reauthenticate with a
/// secret that the target has just replaced.
Status Daemon::rotate_key(bool dry_run, const Listener& listener) {
    const std::unique_lock only(rotation_, std::try_to_lock);
    if (!only) {
        return fail(Code::precondition, "the cluster key is already being rotated");
    }
    const auto cluster = wait_until_key_is_adopted();
    if (!cluster) {
        return pass(cluster.error(), "rotate the cluster key");
    }
    listener({rotation_plan()});
    if (dry_run) {
        return {};
    }
    const Status rotated = thread_
                               .ask<std::string>([&] {
                                   auto id = keys_.rotate(*cluster, unix_now_ms());
                                   agent_.use_keys(keys_.ring(), keys_.failure());
                                   triggers_.reconcile_soon();
                                   reporter_.report_in(std::chrono::milliseconds(0));
                                   return id;
                               })
                               .and_then([&](const std::string& /*id*/) {
                                   listener({rotation_step(1)});
                                   return wait_until_key_is_adopted();
                               })
                               .and_then([&](const std::string& /*cluster*/) {
                                   listener({rotation_step(2)});
                                   return rewrap_all();
                               });
    if (!rotated) {
        return pass(rotated.error(), "rotate the cluster key");
    }
    listener({rotation_step(3)});
    return {};
}

}  // namespace dnvme::daemon
