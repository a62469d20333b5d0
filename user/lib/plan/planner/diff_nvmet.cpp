// SPDX-License-Identifier: Apache-2.0
#include <algorithm>

#include "model/names.h"
#include "plan/desired/secrets.h"
#include "plan/layers/stack.h"
#include "plan/planner/diff.h"
#include "plan/state/portals.h"

namespace dnvme::plan {
namespace {

class NvmetDiff {
  public:
    NvmetDiff(Diff& diff, const model::Cluster& cluster, const Desired& desired,
              const KernelState& actual)
        : diff_(diff),
          cluster_(cluster),
          desired_(desired),
          wanted_(diff.wanted),
          actual_(actual) {}

    /// Plans removals first, then disconnects, then relinks: each depends on the one before.
    void run() {
        for (const RecordRelease& record : desired_.releases) {
            for (const v1::Volume* volume : model::volumes_on(cluster_, record.volume_uuid)) {
                for (std::string& frontend : frontend_parts(*volume))
                    releasing_.insert(std::move(frontend));
            }
        }
        for (const auto& [nqn, subsystem] : actual_.subsystems)
            remove_from(subsystem);
        find_postponed_moves();
        for (const auto& [id, port] : actual_.ports)
            cut(port);
        for (const auto& [nqn, subsystem] : wanted_.subsystems)
            create_in(subsystem);
        for (const auto& [id, port] : wanted_.ports)
            link(port);
        change_hosts();
    }

  private:
    void remove_from(const NvmetSubsystem& subsystem);
    void find_postponed_moves();
    void cut(const NvmetPort& port);
    void create_in(const NvmetSubsystem& subsystem);
    void link(const NvmetPort& port);
    void change_hosts();

    [[nodiscard]] bool needs_removal(const NvmetSubsystem& subsystem) const;
    [[nodiscard]] bool changes_owner(const NvmetSubsystem& subsystem) const;
    [[nodiscard]] bool needs_removal(const NvmetSubsystem& subsystem, std::uint32_t nsid) const;
    [[nodiscard]] bool has_served(const std::string& nqn, const std::string& frontend) const;
    [[nodiscard]] bool needs_removal(const NvmetPort& port) const;
    [[nodiscard]] bool yields(const NvmetPort& port) const;
    [[nodiscard]] bool replaces_removed_portal(const NvmetPort& port) const;
    [[nodiscard]] bool keeps_address(const NvmetPort& port) const;
    [[nodiscard]] bool is_postponed(const NvmetPort& port) const;
    [[nodiscard]] bool is_removable(const NvmetPort& port) const;
    [[nodiscard]] bool waits_for_address(const NvmetPort& port) const;
    [[nodiscard]] bool can_evict(const NvmetSubsystem& subsystem) const;
    [[nodiscard]] bool must_cut(const std::string& nqn) const;
    [[nodiscard]] bool is_fenced(const std::string& nqn) const;
    [[nodiscard]] bool is_ours(const std::string& host_nqn) const;

    Diff& diff_;
    const model::Cluster& cluster_;
    const Desired& desired_;
    const KernelState& wanted_;
    const KernelState& actual_;
    std::set<std::string> releasing_;  ///< dm uuids of frontends
    std::set<std::string> postponed_;  ///< NQNs of subsystems that stay on their present ports
};

bool NvmetDiff::needs_removal(const NvmetSubsystem& subsystem) const {
    const auto wanted = wanted_.subsystems.find(subsystem.nqn);
    return wanted == wanted_.subsystems.end() || subsystem.serial != wanted->second.serial ||
           wanted->second.ids != subsystem.ids || changes_owner(subsystem);
}

/// Whether the subsystem exports a member that is being fenced off, or a path whose gate is
/// recreated. Commands left in a cut connection must not find its namespace (invariant 1).
/// Precondition: the subsystem is desired.
bool NvmetDiff::changes_owner(const NvmetSubsystem& subsystem) const {
    if (desired_.preconnects.contains(subsystem.nqn))
        return !subsystem.namespaces.empty();
    return std::ranges::any_of(
        wanted_.subsystems.at(subsystem.nqn).namespaces, [&](const auto& ns) {
            const std::string& device = ns.second.device_uuid;
            return desired_.fence.contains(device) ||
                   (diff_.remove_dm.contains(device) && is_kind(device, kGateKind));
        });
}

/// Whether this is the export of a releasing owner that is fenced now or was cut in an earlier run.
/// Removing its namespace waits for all commands left in the connections, which must not reach the
/// legs if they return (invariant 6).
bool NvmetDiff::has_served(const std::string& nqn, const std::string& frontend) const {
    const auto is_linked = [&](const auto& port) { return port.second.subsystems.contains(nqn); };
    return releasing_.contains(frontend) &&
           (diff_.fence.contains(frontend) || std::ranges::none_of(actual_.ports, is_linked));
}

bool NvmetDiff::needs_removal(const NvmetSubsystem& subsystem, std::uint32_t nsid) const {
    const NvmetNamespace& ns = subsystem.namespaces.at(nsid);
    if (needs_removal(subsystem) || diff_.remove_dm.contains(ns.device_uuid) ||
        has_served(subsystem.nqn, ns.device_uuid))
        return true;
    const auto& wanted = wanted_.subsystems.at(subsystem.nqn).namespaces;
    const auto same = wanted.find(nsid);
    return same == wanted.end() || same->second != ns;
}

bool NvmetDiff::keeps_address(const NvmetPort& port) const {
    const auto wanted = wanted_.ports.find(port.id);
    return wanted != wanted_.ports.end() && wanted->second.address == port.address &&
           wanted->second.service == port.service;
}

bool NvmetDiff::needs_removal(const NvmetPort& port) const {
    return !keeps_address(port) || wanted_.ports.at(port.id).tls != port.tls || yields(port) ||
           replaces_removed_portal(port);
}

/// Whether the port opens because the open portal of its controller was removed from the node. It
/// is then created anew, which the kernel allows only after all commands that came through the
/// removed portal have completed (invariant 6). Precondition: the port is wanted.
bool NvmetDiff::replaces_removed_portal(const NvmetPort& port) const {
    constexpr int kIdsOfPortal = model::kMaxPortOffset + 1;
    if (!port.inaccessible || wanted_.ports.at(port.id).inaccessible)
        return false;
    for (int id = port.id % kIdsOfPortal; id <= UINT16_MAX; id += kIdsOfPortal) {
        const auto other = actual_.ports.find(static_cast<std::uint16_t>(id));
        if (other != actual_.ports.end() && !other->second.inaccessible &&
            !wanted_.ports.contains(other->first))
            return true;
    }
    return false;
}

/// Whether host I/O moves to another portal of the same controller. The I/O from this portal must
/// complete first (invariant 6), even if an earlier run cut it. Removing the port waits for that.
bool NvmetDiff::yields(const NvmetPort& port) const {
    const auto wanted = wanted_.ports.find(port.id);
    return !port.inaccessible && wanted != wanted_.ports.end() && wanted->second.inaccessible &&
           std::any_of(wanted_.ports.begin(), wanted_.ports.end(), [&](const auto& entry) {
               const NvmetPort& other = entry.second;
               return !other.inaccessible && other.subsystems == wanted->second.subsystems;
           });
}

/// The kernel removes a port only after all closing connections on this node have ended, and blocks
/// other port changes until then. So the port stays, closed, while a member gate holds I/O.
bool NvmetDiff::is_removable(const NvmetPort& port) const {
    return wanted_.ports.contains(port.id) || !holds_io(actual_);
}

void NvmetDiff::remove_from(const NvmetSubsystem& subsystem) {
    const bool whole = needs_removal(subsystem);
    if (whole)
        diff_.remove_subsystems.insert(subsystem.nqn);
    for (const auto& [nsid, ns] : subsystem.namespaces) {
        if (needs_removal(subsystem, nsid))
            diff_.remove_namespaces.emplace(subsystem.nqn, nsid);
    }
    for (const std::string& host : subsystem.allowed_hosts) {
        if (whole || !wanted_.subsystems.at(subsystem.nqn).allowed_hosts.contains(host))
            (can_evict(subsystem) ? diff_.evict : diff_.disallow).emplace(subsystem.nqn, host);
    }
    for (const auto& [host, view] : subsystem.views) {
        if (!whole && !wanted_.subsystems.at(subsystem.nqn).views.contains(host) &&
            !wanted_.subsystems.at(subsystem.nqn).allowed_hosts.contains(host))
            diff_.remove_views.emplace(subsystem.nqn, host);
    }
}

/// Hosts of a volume are evicted one by one. Exports of members change their client by a cut, and
/// the cut of a fenced frontend must not wait for an eviction.
bool NvmetDiff::can_evict(const NvmetSubsystem& subsystem) const {
    const auto is_frontend = [](const auto& ns) {
        return is_kind(ns.second.device_uuid, kFrontendKind);
    };
    return actual_.connected_hosts && !is_fenced(subsystem.nqn) && !needs_removal(subsystem) &&
           std::ranges::any_of(subsystem.namespaces, is_frontend);
}

/// A fenced frontend will fail its held I/O, and no host may see these errors.
bool NvmetDiff::is_fenced(const std::string& nqn) const {
    const auto subsystem = actual_.subsystems.find(nqn);
    return subsystem != actual_.subsystems.end() &&
           std::any_of(subsystem->second.namespaces.begin(), subsystem->second.namespaces.end(),
                       [&](const auto& ns) { return diff_.fence.contains(ns.second.device_uuid); });
}

/// Whether hosts must be disconnected, because they lose access or a part of the export is removed.
bool NvmetDiff::must_cut(const std::string& nqn) const {
    const auto of_subsystem = [&](const auto& entry) { return entry.first == nqn; };
    return diff_.remove_subsystems.contains(nqn) || is_fenced(nqn) ||
           std::any_of(diff_.remove_namespaces.begin(), diff_.remove_namespaces.end(),
                       of_subsystem) ||
           std::any_of(diff_.disallow.begin(), diff_.disallow.end(), of_subsystem);
}

/// A subsystem may open on another address or TCP port only after its old port was removed
/// (invariant 6). While a gate holds I/O that removal would block, so the subsystem keeps serving
/// where it is.
void NvmetDiff::find_postponed_moves() {
    if (!holds_io(actual_))
        return;
    std::set<std::string> exported;
    for (const auto& [id, port] : wanted_.ports)
        exported.insert(port.subsystems.begin(), port.subsystems.end());
    for (const auto& [id, port] : actual_.ports) {
        for (const std::string& nqn : port.subsystems) {
            if (!keeps_address(port) && exported.contains(nqn) && !must_cut(nqn))
                postponed_.insert(nqn);
        }
    }
}

bool NvmetDiff::is_postponed(const NvmetPort& port) const {
    return std::ranges::any_of(port.subsystems,
                               [&](const std::string& nqn) { return postponed_.contains(nqn); });
}

void NvmetDiff::cut(const NvmetPort& port) {
    if (is_postponed(port))
        return;
    const bool whole = needs_removal(port);
    if (whole && is_removable(port))
        diff_.remove_ports.insert(port.id);
    for (const std::string& nqn : port.subsystems) {
        if (whole || must_cut(nqn) || !wanted_.ports.at(port.id).subsystems.contains(nqn))
            diff_.unlink.emplace(port.id, nqn);
    }
}

/// A new size is announced when it changes, and again when all controllers have grown.
bool is_to_be_announced(const NvmetNamespace& wanted, const NvmetNamespace& there) {
    return wanted.size_bytes != 0 &&
           (wanted.size_bytes != there.size_bytes || (there.grows && !wanted.grows));
}

void NvmetDiff::create_in(const NvmetSubsystem& subsystem) {
    const auto there = actual_.subsystems.find(subsystem.nqn);
    const bool whole =
        there == actual_.subsystems.end() || diff_.remove_subsystems.contains(subsystem.nqn);
    if (whole)
        diff_.create_subsystems.insert(subsystem.nqn);
    for (const auto& [nsid, ns] : subsystem.namespaces) {
        if (whole || !there->second.namespaces.contains(nsid) ||
            diff_.remove_namespaces.contains({subsystem.nqn, nsid}))
            diff_.create_namespaces.emplace(subsystem.nqn, nsid);
        else if (is_to_be_announced(ns, there->second.namespaces.at(nsid)))
            diff_.announce.emplace(subsystem.nqn, nsid);
    }
    for (const std::string& host : subsystem.allowed_hosts) {
        if (whole || !there->second.allowed_hosts.contains(host))
            diff_.allow.emplace(subsystem.nqn, host);
        if (subsystem.view_of(host) != (whole ? HostView() : there->second.view_of(host)))
            diff_.set_views.emplace(subsystem.nqn, host);
    }
    if (!whole && there->second.allowed_hosts != subsystem.allowed_hosts &&
        can_evict(there->second))
        diff_.with_evictions.insert(subsystem.nqn);
}

/// A port whose address is missing cannot listen, and must not delay another portal that can.
bool NvmetDiff::waits_for_address(const NvmetPort& port) const {
    return !has_address(port, actual_) &&
           std::ranges::any_of(wanted_.ports, [&](const auto& entry) {
               return entry.second.subsystems == port.subsystems &&
                      has_address(entry.second, actual_);
           });
}

void NvmetDiff::link(const NvmetPort& port) {
    if (is_postponed(port))
        return;
    const auto there = actual_.ports.find(port.id);
    const bool whole = there == actual_.ports.end() || diff_.remove_ports.contains(port.id);
    if (whole)
        diff_.create_ports.insert(port.id);
    else if (there->second.inaccessible != port.inaccessible)
        diff_.set_access.insert(port.id);
    if (waits_for_address(port))
        return;
    for (const std::string& nqn : port.subsystems) {
        if (whole || !there->second.subsystems.contains(nqn) ||
            diff_.unlink.contains({port.id, nqn}))
            diff_.link.emplace(port.id, nqn);
    }
}

/// Host entries in nvmet have no marker. One is ours only if a record or a subsystem of ours names
/// it.
bool NvmetDiff::is_ours(const std::string& host_nqn) const {
    return std::any_of(cluster_.hosts.begin(), cluster_.hosts.end(),
                       [&](const auto& host) { return host.second.nqn() == host_nqn; }) ||
           std::any_of(
               cluster_.nodes.begin(), cluster_.nodes.end(),
               [&](const auto& node) { return model::node_nqn(node.second.uuid()) == host_nqn; }) ||
           std::any_of(actual_.subsystems.begin(), actual_.subsystems.end(),
                       [&](const auto& subsystem) {
                           return subsystem.second.allowed_hosts.contains(host_nqn);
                       });
}

void NvmetDiff::change_hosts() {
    for (const std::string& nqn : actual_.hosts) {
        if (!wanted_.hosts.contains(nqn) && is_ours(nqn))
            diff_.remove_hosts.insert(nqn);
    }
    for (const std::string& nqn : wanted_.hosts) {
        if (!actual_.hosts.contains(nqn))
            diff_.create_hosts.insert(nqn);
        if (secret_of_host(wanted_, nqn) != secret_of_host(actual_, nqn))
            diff_.set_secrets.insert(nqn);
    }
}

}  // namespace

void diff_nvmet(Diff& diff, const model::Cluster& cluster, const Desired& desired,
                const KernelState& actual) {
    NvmetDiff(diff, cluster, desired, actual).run();
}

}  // namespace dnvme::plan
