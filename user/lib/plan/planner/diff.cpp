// SPDX-License-Identifier: Apache-2.0
#include "plan/planner/diff.h"

#include <algorithm>
#include <utility>

#include "model/controllers.h"
#include "model/frontends.h"
#include "model/migration.h"
#include "model/moves.h"
#include "model/multi_active.h"
#include "model/names.h"
#include "model/redundancy.h"
#include "model/validity.h"
#include "plan/desired/psks.h"
#include "plan/layers/stack.h"
#include "plan/state/references.h"

namespace dnvme::plan {
namespace {

/// Marks the existing objects of a volume that is down as desired, because they may still be
/// serving. Only detached hosts and previous owners lose their access.
class Keeper {
  public:
    Keeper(const Desired& desired, const KernelState& actual, KernelState& wanted)
        : desired_(desired), actual_(actual), wanted_(wanted) {}

    void keep(const v1::Volume& volume, const std::set<std::string>& attached) {
        for (const std::string& uuid : all_parts(volume))
            keep_device(uuid);
        if (const DmDevice* copy = find_copy(actual_, volume))
            keep_device(copy->uuid);
        if (const std::string link = model::link_to_export(volume.migration()); !link.empty()) {
            keep_device(kGateKind.dm_uuid(link));
            keep_member(model::logical_disk_nqn(link));
        }
        for (const v1::Controller& controller : model::controllers_of(volume)) {
            // A standby follows its volume, though a member on its node cannot be exported.
            const std::string nqn = model::exported_nqn(volume, controller);
            if (!wanted_.subsystems.contains(nqn))
                keep_export(nqn, attached);
        }
        if (!model::is_base(volume))
            return;
        for (const v1::Leg& leg : volume.legs()) {
            for (const v1::LogicalDisk& member : model::LogicalDisks(leg)) {
                if (!desired_.fence.contains(kGateKind.dm_uuid(member.uuid())))
                    keep_member(model::logical_disk_nqn(member.uuid()));
            }
        }
    }

    /// Keeps both ends of the paths to legs that are volumes.
    void keep_paths(const model::Cluster& cluster, const v1::Volume& volume) {
        for (const v1::Leg& leg : volume.legs()) {
            if (leg.members().empty())
                continue;
            for (const auto& [name, node] : cluster.nodes)
                keep_member(model::logical_disk_nqn(model::path_uuid(leg, name)));
        }
    }

  private:
    /// Also keeps all devices below it, because an array may still contain a replaced member.
    void keep_device(const std::string& uuid) {
        const auto there = actual_.dm.find(uuid);
        if (there == actual_.dm.end() || desired_.fence.contains(uuid))
            return;
        const auto& [kept, is_new] = wanted_.dm.insert(*there);
        for (const std::string& below : dm_devices_below(kept->second))
            keep_device(below);
        if (is_kind(uuid, kRdataKind)) {
            keep_member(model::logical_disk_nqn(parse_dm_uuid(uuid)->uuid));
        } else {
            for (const std::string& member : logical_disks_below(kept->second))
                keep_member(model::logical_disk_nqn(member));
        }
        for (const std::string& member : heads_below(kept->second))
            keep_head(model::leg_head_dir(member));
    }
    void keep_head(const std::string& name) {
        if (const auto there = actual_.heads.find(name); there != actual_.heads.end())
            wanted_.heads.insert(*there);
    }
    /// Keeps the export of a member, or the connection to it. Entries that are already desired take
    /// precedence, even while the volume is down.
    void keep_member(const std::string& nqn) {
        if (const auto there = actual_.connections.find(nqn); there != actual_.connections.end())
            wanted_.connections.insert(*there);
        const auto there = actual_.subsystems.find(nqn);
        if (there != actual_.subsystems.end() && !wanted_.subsystems.contains(nqn))
            keep_export(nqn, there->second.allowed_hosts);
    }
    void keep_export(const std::string& nqn, const std::set<std::string>& attached) {
        const auto there = actual_.subsystems.find(nqn);
        if (there == actual_.subsystems.end())
            return;
        NvmetSubsystem& kept = wanted_.subsystems[nqn] = there->second;
        std::erase_if(kept.allowed_hosts, [&](const auto& h) { return !attached.contains(h); });
        wanted_.hosts.insert(kept.allowed_hosts.begin(), kept.allowed_hosts.end());
        for (const auto& [id, port] : actual_.ports) {
            if (port.subsystems.contains(nqn) && !kept.allowed_hosts.empty())
                keep_link(port, nqn);
        }
    }
    void keep_link(NvmetPort port, const std::string& nqn) {
        port.subsystems.clear();
        wanted_.ports.emplace(port.id, port).first->second.subsystems.insert(nqn);
    }

    const Desired& desired_;
    const KernelState& actual_;
    KernelState& wanted_;
};

KernelState with_down_volumes(const model::Cluster& cluster, Desired& desired,
                              const KernelState& actual) {
    KernelState wanted = std::move(desired.kernel);
    const model::Topology topology(cluster);
    Keeper keeper(desired, actual, wanted);
    for (const auto& [name, volume] : cluster.volumes) {
        if (!desired.down.contains(volume.uuid()))
            continue;
        keeper.keep(volume, model::attached_hosts(cluster, volume));
        // For a valid volume, the desired state already has the right paths.
        if (model::is_multi_active(volume) && model::is_invalid(topology, volume))
            keeper.keep_paths(cluster, volume);
    }
    return wanted;
}

void diff_psks(Diff& diff, const KernelState& actual) {
    diff.remove_psks = actual.psks;
    for (auto& [identity, psk] : psks_for(diff.wanted)) {
        diff.wanted.psks.insert(identity);
        if (diff.remove_psks.erase(identity) == 0)
            diff.add_psks.push_back(std::move(psk));
    }
}

}  // namespace

Diff diff(const model::Cluster& cluster, Desired& desired, const KernelState& actual) {
    Diff diff;
    diff.wanted = with_down_volumes(cluster, desired, actual);
    std::set_difference(diff.wanted.modules.begin(), diff.wanted.modules.end(),
                        actual.modules.begin(), actual.modules.end(),
                        std::inserter(diff.load_modules, diff.load_modules.end()));
    diff_dm(diff, cluster, desired, actual);
    diff_nvmet(diff, cluster, desired, actual);
    diff_connections(diff, desired.node_nqn, actual);
    diff_psks(diff, actual);
    return diff;
}

}  // namespace dnvme::plan
