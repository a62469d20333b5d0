// SPDX-License-Identifier: Apache-2.0
#include "agent/scrubber.h"

#include <algorithm>

#include <fmt/format.h>
#include <google/protobuf/util/message_differencer.h>
#include <spdlog/spdlog.h>

#include "model/cluster_keys.h"
#include "model/find_uuid.h"
#include "model/layout.h"
#include "model/leg_sets.h"
#include "model/names.h"
#include "model/owner_change.h"
#include "model/redundancy.h"
#include "model/slices.h"
#include "model/topology.h"
#include "model/validity.h"
#include "scrub/findings.h"

namespace dnvme::daemon {

namespace {

constexpr std::chrono::milliseconds kScrubPoll{20};
constexpr std::chrono::milliseconds kScrubPausedPoll{1000};
constexpr std::chrono::seconds kScrubRetry{2};
constexpr std::chrono::seconds kScrubSaveInterval{10};
/// A step that exceeds this timeout stops delaying the scrubs of other volumes.
constexpr std::chrono::seconds kScrubStepTimeout{60};
constexpr std::uint64_t kScrubStepsPerSecond = 4;
constexpr std::uint64_t kMaxScrubStep = 64 * model::kMiB;
constexpr int kParallelScrubs = 2;

bool is_same_message(const google::protobuf::Message& a, const google::protobuf::Message& b) {
    return google::protobuf::util::MessageDifferencer::Equals(a, b);
}

/// Whether results that were obtained under one record are valid under the other.
bool has_same_scrub_basis(const v1::Volume& a, const v1::Volume& b) {
    return a.epoch() == b.epoch() && a.deleting() == b.deleting() &&
           a.scrub().current().started_unix_ms() == b.scrub().current().started_unix_ms() &&
           a.scrub().next_unix_s() == b.scrub().next_unix_s() &&
           std::ranges::equal(a.legs(), b.legs(), is_same_message);
}

bool is_scrubbed_by(const model::Topology& topology, const v1::Volume& volume,
                    const std::string& node) {
    return !volume.deleting() && !model::is_multi_active(volume) &&
           topology.node_of(volume) == node && !model::is_invalid(topology, volume) &&
           model::has_served(volume);
}

scrub::MemberDevice find_member_device(const model::Topology& topology,
                                       const v1::LogicalDisk& member, const std::string& node,
                                       const FoundDisks& disks, const plan::KernelState& kernel) {
    scrub::MemberDevice device{.disks = {}, .is_remote = topology.node_of(member) != node};
    const auto connection = kernel.connections.find(model::logical_disk_nqn(member.uuid()));
    const bool is_connected = connection != kernel.connections.end() &&
                              connection->second.size_bytes >= member.size_bytes();
    const std::string remote = is_connected ? connection->second.device : "";
    for (const std::string& uuid : model::disks_of(member)) {
        device.disks[uuid] = {.name = topology.disk_name(uuid),
                              .path = device.is_remote ? remote : disks.path_of(uuid)};
    }
    return device;
}

/// Empty if the leg can be scrubbed.
std::string scrub_obstacle(const v1::Leg& leg, const std::vector<scrub::MemberDevice>& devices,
                           const keys::Secret& key) {
    for (std::size_t i = 0; i < devices.size(); ++i) {
        const v1::LogicalDisk& member = leg.members(static_cast<int>(i));
        if (member.sync() != v1::LogicalDisk::IN_SYNC) {
            return fmt::format("the member on disk {} is not in sync",
                               devices[i].disks.at(member.disk_uuid()).name);
        }
        for (const auto& [uuid, disk] : devices[i].disks) {
            if (disk.path.empty()) {
                return fmt::format("the member on disk {} is not available", disk.name);
            }
        }
    }
    if (leg.has_key() && key.empty()) {
        return "the owner cannot unwrap the key of the pool";
    }
    if (leg.repair().active()) {
        return "the pool is being repaired";
    }
    return leg.formatted() ? "" : "the volume is being created";
}

std::vector<keys::Secret> pool_keys_of(const model::Cluster& cluster, const v1::Volume& volume) {
    std::vector<keys::Secret> all;
    for (const v1::Leg& leg : volume.legs()) {
        all.push_back(
            leg.has_key()
                ? model::unwrap_key(cluster, leg.key(), leg.uuid()).value_or(keys::Secret())
                : keys::Secret());
    }
    return all;
}

bool is_pass_complete(const v1::Volume& volume, const v1::ScrubPass& progress) {
    return progress.leg() >= static_cast<std::uint32_t>(volume.legs_size());
}

}  // namespace

void Scrubber::update(const model::Cluster& cluster, const FoundDisks& disks,
                      const plan::KernelState& kernel) {
    std::map<std::string, Task> before = std::exchange(tasks_, {});
    std::optional<model::Topology> topology;
    for (const auto& [name, volume] : model::base_volumes(cluster)) {
        if (!volume.scrub().has_current() ||
            !is_scrubbed_by(topology ? *topology : topology.emplace(cluster), volume, node_)) {
            continue;
        }
        Task task{.volume = volume, .devices = {}, .pass = volume.scrub().current()};
        for (const v1::Leg& leg : volume.legs()) {
            auto& devices = task.devices.emplace_back();
            for (const v1::LogicalDisk& member : leg.members()) {
                devices.push_back(find_member_device(*topology, member, node_, disks, kernel));
            }
        }
        if (const auto old = before.find(volume.uuid());
            old != before.end() && old->second.devices == task.devices &&
            has_same_scrub_basis(old->second.volume, volume) && !old->second.is_obsolete) {
            task = std::move(old->second);
            task.volume = volume;
        }
        task.keys = pool_keys_of(cluster, volume);
        tasks_.emplace(volume.uuid(), std::move(task));
    }
}

std::optional<std::chrono::milliseconds> Scrubber::run(TimePoint now, std::int64_t now_unix_ms) {
    auto delay = kScrubPausedPoll;
    for (auto& [uuid, task] : tasks_) {
        if (task.is_obsolete) {
            continue;
        }
        collect_step(task, now);
        start_step(task, now);
        save_pass(task, now, now_unix_ms);
        delay = std::min(delay, task.pass.paused().empty() ? kScrubPoll : kScrubPausedPoll);
    }
    return tasks_.empty() ? std::nullopt : std::optional(delay);
}

void Scrubber::collect_step(Task& task, TimePoint now) {
    if (!task.step.valid()) {
        return;
    }
    if (task.step.wait_for(std::chrono::seconds(0)) != std::future_status::ready) {
        if (now - task.step_started > kScrubStepTimeout) {
            task.pass.set_paused("a member answers slowly or not at all");
        }
        return;
    }
    auto progress = task.step.get();
    if (!progress) {
        task.pass.set_paused(progress.error().message());
        task.next_step = now + kScrubRetry;
        return;
    }
    task.pass = std::move(progress->pass);
    task.pass.clear_paused();
    task.next_step =
        task.step_started + std::chrono::microseconds(progress->read_bytes * std::micro::den /
                                                      scrub::rate_of(task.volume.scrub()));
}

/// Whether @p task is among the kParallelScrubs oldest scrubs that are neither paused nor obsolete.
bool Scrubber::has_free_slot(const Task& task) const {
    const auto rank = [](const Task& of) {
        return std::pair(of.pass.started_unix_ms(), std::string_view(of.volume.uuid()));
    };
    return std::ranges::count_if(tasks_, [&](const auto& entry) {
               const Task& other = entry.second;
               return !other.is_obsolete && other.pass.paused().empty() && rank(other) < rank(task);
           }) < kParallelScrubs;
}

void Scrubber::start_step(Task& task, TimePoint now) {
    if (task.step.valid() || now < task.next_step || is_pass_complete(task.volume, task.pass)) {
        return;
    }
    const v1::Leg& leg = task.volume.legs(static_cast<int>(task.pass.leg()));
    const auto& devices = task.devices[task.pass.leg()];
    const keys::Secret& key = task.keys[task.pass.leg()];
    const std::string obstacle = has_free_slot(task) ? scrub_obstacle(leg, devices, key)
                                                     : "other scrubs are running on this node";
    if (!obstacle.empty()) {
        task.pass.set_paused(obstacle);
        task.next_step = now + kScrubRetry;
        return;
    }
    const std::uint64_t budget = scrub::rate_of(task.volume.scrub()) / kScrubStepsPerSecond;
    std::optional<repair::OwnedLeg> checksums;
    if (leg.checksums()) {
        auto owned = repair::OwnedLeg::of(task.volume, leg, key);
        if (!owned) {
            task.pass.set_paused(owned.error().message());
            task.next_step = now + kScrubRetry;
            return;
        }
        checksums = *std::move(owned);
    }
    task.step_started = now;
    task.step = start_step_({.redundancy = task.volume.redundancy(),
                             .leg = leg,
                             .members = devices,
                             .pass = task.pass,
                             .budget_bytes = std::clamp(budget, model::kRaidChunk, kMaxScrubStep),
                             .key = key,
                             .checksums = std::move(checksums)});
}

/// A complete pass is saved at once; next_step then limits the retries.
void Scrubber::save_pass(Task& task, TimePoint now, std::int64_t now_unix_ms) {
    const bool is_complete = is_pass_complete(task.volume, task.pass);
    if (now < (is_complete ? task.next_step : task.next_save) ||
        (!is_complete && is_same_message(task.pass, task.volume.scrub().current()))) {
        return;
    }
    const bool is_saved = edit_record(task, [&](v1::Scrub& record) {
        *record.mutable_current() = task.pass;
        if (is_complete) {
            scrub::complete_pass(record, now_unix_ms);
        }
    });
    task.next_save = now + kScrubSaveInterval;
    if (is_complete) {
        task.is_obsolete |= is_saved;
        task.next_step = now + kScrubRetry;
    }
}

/// The compare-and-swap rejects the results of a former owner, and of a cancelled pass.
bool Scrubber::edit_record(Task& task, const std::function<void(v1::Scrub&)>& edit) {
    const Status saved =
        store::load(store_, {.names = {task.volume.uuid()}})
            .and_then([&](const store::Loaded& loaded) -> Status {
                const v1::Volume* found =
                    model::find_uuid(loaded.cluster.volumes, task.volume.uuid());
                if (found == nullptr || !has_same_scrub_basis(*found, task.volume)) {
                    task.is_obsolete = true;
                    return fail(Code::conflict, "the volume has changed");
                }
                v1::Volume volume = *found;
                edit(*volume.mutable_scrub());
                return store::Change(loaded).put(volume).commit(store_);
            });
    if (!saved) {
        spdlog::info("volume {}: scrub progress was not saved: {}", task.volume.name(),
                     saved.error().message());
    }
    return saved.has_value();
}

}  // namespace dnvme::daemon
