// SPDX-License-Identifier: Apache-2.0
#include "plan/policy/leg_paths.h"

#include <algorithm>

#include <linux/dm-dnvme.h>

#include "model/multi_active.h"
#include "model/names.h"
#include "plan/actions/heads.h"
#include "plan/layers/gate/gate.h"
#include "plan/state/references.h"

namespace dnvme::plan {
namespace {

constexpr std::uint32_t kOwnersPriority = 1;
/// After this time, queued I/O returns to the member gate, which holds it. Otherwise a drain or
/// reload above would block on the head, and block the daemon.
constexpr std::uint32_t kQueueTimeoutMs = 5000;
/// Equals the keep-alive timeout of connections between nodes.
constexpr std::uint32_t kHeartbeatTimeoutMs = 5000;

template <class Value>
const Value* entry_of(const std::map<std::string, Value>& map, const std::string& key) {
    const auto found = map.find(key);
    return found == map.end() ? nullptr : &found->second;
}

std::map<std::string, std::string> attributes_for(const std::string& member_uuid) {
    v1::Head head;
    head.set_identity(member_uuid);
    head.set_activation(v1::ACTIVATION_NVME);
    head.mutable_settings()->set_queue_timeout_ms(kQueueTimeoutMs);
    head.mutable_settings()->set_heartbeat_timeout_ms(kHeartbeatTimeoutMs);
    return head_attributes(head);
}

const Connection* preferred_by(const Head& head, const KernelState& actual) {
    for (const auto& [name, path] : head.paths) {
        if (!path.enabled || path.priority != kOwnersPriority)
            continue;
        for (const auto& [nqn, connection] : actual.connections) {
            if (connection.device == path.device)
                return &connection;
        }
    }
    return nullptr;
}

}  // namespace

LegPaths::LegPaths(const model::Topology& topology, const v1::Leg& above, const std::string& node,
                   const KernelState& actual, const std::set<std::string>& offline)
    : above_(above),
      leg_(*topology.below(above)),
      actual_(actual),
      owner_(topology.node_of(leg_)),
      nodes_(topology.controller_nodes(leg_)),
      gate_(kRdataKind.find(actual, above.members(0).uuid())),
      head_(entry_of(actual.heads, model::leg_head_dir(above.members(0).uuid()))) {
    nodes_.erase(node);
    has_head_ = wants_head(offline.contains(owner_));
    // A head cannot open a path that is directly below the gate. It is dropped and reconnected.
    std::erase_if(nodes_, [this](const std::string& other) { return is_below_gate(other); });
}

bool LegPaths::is_below_gate(const std::string& node) const {
    return gate_ != nullptr && logical_disks_below(*gate_).contains(model::path_uuid(above_, node));
}

/// A head is used only if there are several paths, and the current holder of the owner's path keeps
/// it. The exception is a head that has lost that path: it would wait for the acknowledgement of an
/// offline daemon although the leg is served.
bool LegPaths::wants_head(bool is_owner_offline) const {
    if (is_below_gate(owner_))
        return false;
    const Connection* way = connection(owner_);
    if (is_owner_offline && way != nullptr && way->live && gate_ != nullptr &&
        gate_->leg == DNVME_STATE_HELD)
        return false;
    return (head_ != nullptr && head_->enabled) || (actual_.takes_heads && nodes_.size() > 1);
}

std::string LegPaths::nqn(const std::string& node) const {
    return model::logical_disk_nqn(model::path_uuid(above_, node));
}

const Connection* LegPaths::connection(const std::string& node) const {
    return entry_of(actual_.connections, nqn(node));
}

std::string LegPaths::reference() const {
    return has_head_ ? head_reference(above_.members(0).uuid())
                     : nvme_reference(model::path_uuid(above_, owner_));
}

bool LegPaths::lead_there() const {
    const Connection* way = connection(owner_);
    if (way == nullptr || !way->live || way->device.empty() || !model::is_ready_as_leg(leg_))
        return false;
    if (!has_head_)
        return true;
    const HeadPath* path = head_ == nullptr ? nullptr : entry_of(head_->paths, owner_);
    return path != nullptr && head_->enabled && path->enabled && path->device == way->device;
}

std::uint64_t LegPaths::size_bytes() const {
    if (has_head_ && head_ != nullptr)
        return head_->size_bytes;
    const Connection* way = connection(owner_);
    return way == nullptr ? 0 : way->size_bytes;
}

/// Native multipath would block on the first read of a path that does not serve.
std::set<std::string> LegPaths::wanted_nodes() const {
    std::set<std::string> nodes;
    if (model::is_ready_as_leg(leg_) || connection(owner_) != nullptr)
        nodes.insert(owner_);
    if (!has_head_)
        return nodes;
    const bool is_in_use = lead_there();
    for (const std::string& node : nodes_) {
        if (is_in_use || connection(node) != nullptr)
            nodes.insert(node);
    }
    return nodes;
}

/// A head is no larger than its smallest path, so it omits the paths that have not grown yet.
std::optional<Head> LegPaths::wanted_head() const {
    const Connection* first = connection(owner_);
    if (!has_head_ || (head_ == nullptr && (first == nullptr || first->device.empty())))
        return std::nullopt;
    const std::string& identity = above_.members(0).uuid();
    const std::uint64_t least = std::max(size_bytes(), first == nullptr ? 0 : first->size_bytes);
    Head head{.attributes = attributes_for(identity), .paths = {}, .enabled = true};
    for (const std::string& node : nodes_) {
        const Connection* way = connection(node);
        if (way != nullptr && !way->device.empty() && way->size_bytes >= least)
            head.paths[node] = {.device = way->device,
                                .identity = identity,
                                .priority = node == owner_ ? kOwnersPriority : 0,
                                .enabled = true};
    }
    return head;
}

const Connection* connection_below(const DmDevice& gate, const KernelState& actual) {
    if (const auto disks = logical_disks_below(gate); !disks.empty())
        return entry_of(actual.connections, model::logical_disk_nqn(*disks.begin()));
    const auto members = heads_below(gate);
    const Head* head =
        members.empty() ? nullptr : entry_of(actual.heads, model::leg_head_dir(*members.begin()));
    return head == nullptr ? nullptr : preferred_by(*head, actual);
}

}  // namespace dnvme::plan
