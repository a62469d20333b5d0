// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <initializer_list>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "model/controllers.h"
#include "model/topology.h"
#include "plan/desired/desired.h"
#include "plan/desired/secrets.h"
#include "plan/layers/stack.h"
#include "plan/policy/reach.h"

namespace dnvme::plan {

/// A device that is exported to hosts or to another node.
struct Export {
    std::string uuid;  ///< names the subsystem and the namespace
    std::string nqn;
    std::string serial;
    std::string device_uuid;
    std::string nguid;
    std::set<std::string> hosts;  ///< allowed host NQNs; if empty, no port is created
    std::uint32_t port_offset = 0;
    bool inaccessible = false;
    /// Hosts use all portals, one at a time (plan/state/portals.h). Nodes use only the first.
    bool is_for_hosts = false;
    model::ControllerIds ids{};
    // See NvmetNamespace.
    std::uint64_t size_bytes = 0;
    bool grows = false;
    bool needs_rescan = false;
    std::uint32_t nsid = model::exported_nsid;
    bool tls = false;                         ///< only hosts with a secret are admitted
    std::map<std::string, HostView> views{};  ///< see NvmetSubsystem
};

/// Implements build_desired(). Pure. The constructor arguments must outlive the builder.
class DesiredBuilder {
  public:
    DesiredBuilder(const model::Cluster& cluster, const std::set<std::string>& disks,
                   const Settings& settings, const KernelState& actual,
                   const std::set<std::string>& leased, const std::set<std::string>& offline)
        : cluster_(cluster),
          reach_(cluster, disks, settings.node, actual, offline),
          settings_(settings),
          leased_(leased),
          secrets_(cluster, settings.node, actual) {
        if (const auto node = cluster.nodes.find(settings.node); node != cluster.nodes.end())
            portals_ = {node->second.portals().begin(), node->second.portals().end()};
        desired_.node = settings.node;
        desired_.node_nqn = reach_.node_nqn();
        desired_.drain_ms = settings.drain_ms;
        desired_.confirm_reads = settings.confirm_reads;
        desired_.io_queues = settings.io_queues;
    }

    Desired build() {
        find_link_gates();
        for (const v1::Volume* volume : model::bottom_up(cluster_))
            build(*volume);
        advance_copies();
        secrets_.add_to(desired_.kernel);
        return std::move(desired_);
    }

  private:
    static constexpr const char* kCopyLost = "waits until the interruption of its copy is recorded";

    void build(const v1::Volume& volume);
    void build_whole(const v1::Volume& volume);
    void build_part(const v1::Volume& volume);
    void build_clone(const v1::Volume& volume);
    void serve(const v1::Volume& volume, const v1::Volume& grown);
    [[nodiscard]] bool has_lost_copy(const v1::Volume& volume) const;
    void add_copy(const v1::Volume& volume);
    [[nodiscard]] std::string why_copy_stops(const v1::Volume& volume,
                                             const v1::Volume& destination) const;
    [[nodiscard]] std::string why_copy_fails(const v1::Volume& volume,
                                             const v1::Volume& destination) const;
    std::optional<RecordFlatten::Step> next_copy_step(const v1::Volume& volume,
                                                      const v1::Volume& destination);
    void advance_copies();
    void find_link_gates();
    [[nodiscard]] bool has_link_gate(const v1::Volume& volume,
                                     const std::string& except = "") const;
    void add_migration(const v1::Volume& volume);
    [[nodiscard]] bool may_serve_hosts(const v1::Volume& volume) const;
    void export_link(const v1::Volume& volume);
    void release_term(const v1::Volume& volume);
    void add_mirror(const v1::Volume& volume);
    void steer_mirror(const v1::Volume& volume, const DmDevice& copy);
    [[nodiscard]] bool connect_link(const v1::Volume& volume);
    void record_migration(const v1::Volume& volume, RecordMigration::Step step,
                          std::string reason = "", bool is_identical = false);
    void add_origin(const v1::Volume& volume);
    [[nodiscard]] std::string why_no_origin(const v1::Volume& volume) const;
    void start_move(const v1::Leg& leg, const v1::LogicalDisk& member);
    void build_exports(const v1::Volume& volume, const std::string& node);
    void add_fences(const v1::Volume& volume);
    [[nodiscard]] std::vector<RecordReceipt> pending_receipts(const v1::Volume& volume) const;
    void release(const v1::Volume& volume);
    /// @p most is the size for which the legs have grown.
    void add_controllers(const v1::Volume& volume, std::uint64_t most = UINT64_MAX);
    void report_absent(const v1::Volume& volume);
    [[nodiscard]] bool has_restarted(const v1::Volume& volume);
    [[nodiscard]] const model::Topology& topology() const { return reach_.topology(); }
    [[nodiscard]] std::string why_down(const v1::Volume& volume) const;
    [[nodiscard]] bool may_build_while_connecting(const v1::Volume& volume) const;
    [[nodiscard]] std::string why_locked(const v1::Volume& volume) const;
    void hold_locked_pools(v1::Volume& volume);
    [[nodiscard]] std::string why_no_key(const v1::Leg& leg) const;
    [[nodiscard]] keys::Secret key_of(const v1::Volume& volume, const v1::Leg& leg) const;
    [[nodiscard]] std::string why_unusable(const v1::LogicalDisk& member) const;
    [[nodiscard]] std::string why_unreachable(const v1::Volume& volume) const;
    [[nodiscard]] std::string why_not_served(std::uint32_t port_offset) const;
    [[nodiscard]] std::string why_not_exported(const v1::LogicalDisk& member) const;
    [[nodiscard]] std::set<std::string> missing(const v1::Volume& volume, const v1::Leg& leg) const;
    [[nodiscard]] std::set<std::string> missing_to_start(const v1::Volume& volume,
                                                         const v1::Leg& leg) const;
    [[nodiscard]] std::set<std::string> missing_to_continue(const v1::Volume& volume,
                                                            const v1::Leg& leg) const;
    [[nodiscard]] LeftOut left_out(const v1::Leg& leg) const;
    [[nodiscard]] std::vector<DmDevice> devices_on(const v1::Volume& volume, const v1::Leg& leg,
                                                   const v1::LogicalDisk& member,
                                                   const RemoteMembers& remote) const;
    void add_whole_members(const v1::Volume& volume, const v1::Leg& leg);
    void add_below_gate(const v1::Volume& volume, const v1::Leg& leg,
                        const v1::LogicalDisk& member);
    [[nodiscard]] DmDevice gate_of(const v1::Volume& volume, const v1::Leg& leg,
                                   const v1::LogicalDisk& member) const;
    [[nodiscard]] DmDevice gate_over_leg(const v1::Leg& leg, const v1::LogicalDisk& member) const;
    [[nodiscard]] v1::Volume as_far_as_grown(const v1::Volume& volume);
    void add_entering_whole(const v1::Volume& volume, const v1::Leg& leg,
                            const RemoteMembers& remote);
    std::uint64_t usable_member_bytes(const v1::Volume& volume, const v1::Leg& leg,
                                      std::set<std::string>& late) const;
    [[nodiscard]] std::vector<DmDevice> devices_of(const v1::Volume& volume, const v1::Leg& leg,
                                                   const RemoteMembers& remote) const;
    [[nodiscard]] v1::Volume as_far_as_shown(const v1::Volume& volume, std::uint32_t number,
                                             std::uint64_t most) const;
    void keep_grown(const v1::Volume& volume);
    [[nodiscard]] std::uint64_t sectors_there(const std::string& uuid) const;
    void fill(const v1::Volume& volume);
    void report_balloon(const v1::Volume& volume, const v1::Leg& leg);
    void follow_limits(const v1::Volume& volume);
    void follow_limit(const v1::Volume& volume, const v1::Leg& leg, const v1::LogicalDisk& member);
    void report_growth(const v1::Volume& volume, std::optional<std::uint32_t> controller,
                       std::uint64_t size_bytes);

    void add(const v1::Volume& volume, const v1::Leg& leg, const RemoteMembers& remote);
    void add(DmDevice device) { desired_.kernel.dm[device.uuid] = std::move(device); }
    void keep(const v1::LogicalDisk& member);
    void keep_device(const std::string& uuid);
    void reattach_members(const v1::Volume& volume, const v1::Leg& leg);
    void add_controller(const v1::Volume& recorded, std::uint32_t number, std::uint64_t most);
    void add_member(const v1::Volume& volume, const v1::Leg& leg, const v1::LogicalDisk& recorded,
                    const v1::Node& client);
    [[nodiscard]] std::uint64_t served_bytes(const v1::Volume& volume) const;
    void add_export(const Export& wanted);
    /// Returns the port for @p portal with this offset, without any subsystem.
    [[nodiscard]] NvmetPort port_of(std::uint32_t portal, std::uint32_t port_offset) const;
    [[nodiscard]] std::vector<NvmetPort> usable_ports(const Export& wanted);
    void add_ports(const Export& wanted);
    void keep_ports(const v1::Volume& volume);
    void keep_port(std::uint32_t port_offset, std::size_t portals);
    [[nodiscard]] std::vector<const v1::LogicalDisk*> preconnect_of(const v1::Volume& volume) const;
    void preconnect(const v1::Volume& volume);
    void add_preconnects(const v1::Volume& volume);
    void add_connections(const v1::Volume& volume);
    void add_connection(const v1::LogicalDisk& member, const std::string& name,
                        const std::string& nqn, bool tls);
    [[nodiscard]] bool has_path_here(const v1::LogicalDisk& member) const;
    [[nodiscard]] std::uint64_t bytes_to_show(const v1::LogicalDisk& member) const;
    void export_path(const v1::Leg& above, const v1::Node& client);
    void add_paths(const v1::LogicalDisk& member, const LegPaths& paths, bool tls);
    void need_for_legs(const v1::Volume& volume);
    void need(const std::vector<const char*>& modules) {
        desired_.kernel.modules.insert(modules.begin(), modules.end());
    }

    const model::Cluster& cluster_;
    Reach reach_;
    const Settings& settings_;
    const std::set<std::string>& leased_;  ///< see MemberDecisions::leased
    std::vector<v1::Portal> portals_;      ///< this node's portals
    /// The existing disk gates, by the dm uuid of the device below them.
    std::map<std::string, std::set<std::string>> gates_above_;
    Secrets secrets_;
    Desired desired_;
};

}  // namespace dnvme::plan
