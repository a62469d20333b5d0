// SPDX-License-Identifier: Apache-2.0
// The effect of each successful action on a KernelState.
#include <type_traits>
#include <utility>

#include <linux/dm-dnvme.h>

#include "plan/actions/action.h"
#include "plan/layers/stack.h"

namespace dnvme::plan {
namespace {

/// Returns @p device as a probe would report it.
DmDevice as_probed(DmDevice device) {
    for (DmTarget& target : device.table)
        target.params = normalise_params(target.type, target.params);
    device.suspended = false;
    reset_status(device);
    return device;
}

class Applier {
  public:
    explicit Applier(KernelState& state) : state_(state) {}

    void operator()(const LoadModule& a) const { state_.modules.insert(a.module); }
    void operator()(const CreateDm& a) const { state_.dm[a.device.uuid] = as_probed(a.device); }
    void operator()(const ReloadDm& a) const {
        DmDevice& device = state_.dm[a.device.uuid];
        DmDevice reloaded = as_probed(a.device);
        reloaded.opens = device.opens;
        device = std::move(reloaded);
    }
    void operator()(const ResumeDm& a) const { state_.dm[a.uuid].suspended = false; }
    void operator()(const RemoveDm& a) const { state_.dm.erase(a.uuid); }
    void operator()(const Pause& a) const { state_.dm[a.uuid].is_paused = true; }
    void operator()(const Unpause& a) const {
        if (a.after_ms == 0 && state_.dm.contains(a.uuid))
            state_.dm[a.uuid].is_paused = false;
    }
    void operator()(const FailMember& a) const { state_.dm[a.uuid].leg = DNVME_STATE_DEAD; }
    void operator()(const ReleaseMember& a) const { state_.dm[a.uuid].leg = DNVME_STATE_LIVE; }
    void operator()(const HoldErrors& a) const {
        for (const std::string& gate : a.gates) {
            DmDevice& device = state_.dm[gate];
            device = as_assembled(std::move(device));
        }
    }
    void operator()(const Preallocate& a) const {
        if (std::string& states = state_.dm[a.uuid].preallocation; a.leg < states.size())
            states[a.leg] =
                a.is_complete ? DNVME_PREALLOCATION_COMPLETE : DNVME_PREALLOCATION_RUNNING;
    }
    void operator()(const StartCopy& a) const { state_.dm[a.uuid].copy.state = DNVME_COPY_RUNNING; }
    void operator()(const DetachCopy& a) const {
        state_.dm[a.uuid].copy.state = DNVME_COPY_DETACHED;
    }
    void operator()(const CreateNvmetHost& a) const { state_.hosts.insert(a.nqn); }
    void operator()(const SetHostSecret& a) const {
        if (a.secret.empty())
            state_.host_secrets.erase(a.nqn);
        else
            state_.host_secrets[a.nqn] = a.secret;
    }
    void operator()(const RemoveNvmetHost& a) const {
        state_.hosts.erase(a.nqn);
        state_.host_secrets.erase(a.nqn);
    }
    void operator()(const AddPsk& a) const { state_.psks.insert(a.psk.identity); }
    void operator()(const RemovePsk& a) const { state_.psks.erase(a.identity); }
    void operator()(const CreateSubsystem& a) const {
        state_.subsystems[a.nqn] = {
            .nqn = a.nqn, .serial = a.serial, .namespaces = {}, .allowed_hosts = {}, .ids = a.ids};
    }
    void operator()(const RemoveSubsystem& a) const { state_.subsystems.erase(a.nqn); }
    void operator()(const CreateNamespace& a) const {
        state_.subsystems[a.nqn].namespaces[a.nsid] = a.ns;
    }
    void operator()(const AnnounceSize& a) const {
        NvmetNamespace& ns = state_.subsystems[a.nqn].namespaces[a.nsid];
        ns.size_bytes = a.size_bytes;
        ns.grows = a.grows;
    }
    void operator()(const RemoveNamespace& a) const {
        state_.subsystems[a.nqn].namespaces.erase(a.nsid);
    }
    void operator()(const SetHostView& a) const {
        if (a.view == HostView())
            state_.subsystems[a.nqn].views.erase(a.host_nqn);
        else
            state_.subsystems[a.nqn].views[a.host_nqn] = a.view;
    }
    void operator()(const AllowHost& a) const {
        state_.subsystems[a.nqn].allowed_hosts.insert(a.host_nqn);
    }
    void operator()(const DisallowHost& a) const {
        if (a.evicts && state_.connected_hosts && state_.connected_hosts->contains(a.nqn)) {
            state_.connected_hosts->at(a.nqn).erase(a.host_nqn);
            if (state_.connected_hosts->at(a.nqn).empty())
                state_.connected_hosts->erase(a.nqn);
        }
        state_.subsystems[a.nqn].allowed_hosts.erase(a.host_nqn);
    }
    void operator()(const CreatePort& a) const {
        NvmetPort& port = state_.ports[a.port.id] = a.port;
        port.subsystems.clear();
    }
    void operator()(const RemovePort& a) const { state_.ports.erase(a.id); }
    void operator()(const SetAccess& a) const {
        state_.ports[a.port].inaccessible = a.inaccessible;
    }
    void operator()(const LinkSubsystem& a) const { state_.ports[a.port].subsystems.insert(a.nqn); }
    void operator()(const UnlinkSubsystem& a) const {
        state_.ports[a.port].subsystems.erase(a.nqn);
    }
    void operator()(const Connect& a) const { state_.connections[a.connection.nqn] = a.connection; }
    void operator()(const Disconnect& a) const { state_.connections.erase(a.nqn); }
    void operator()(const Reauthenticate& a) const {
        state_.connections[a.connection.nqn].secret = a.connection.secret;
    }
    void operator()(const CreateHead& a) const {
        state_.heads[a.head] = {.attributes = a.attributes, .paths = {}, .enabled = false};
    }
    void operator()(const SetHead& a) const {
        state_.heads[a.head].attributes[a.attribute] = a.value;
    }
    void operator()(const EnableHead& a) const { state_.heads[a.head].enabled = true; }
    void operator()(const DisableHead& a) const {
        Head& head = state_.heads[a.head];
        head.enabled = false;
        for (auto& [name, path] : head.paths)
            path.enabled = false;
    }
    void operator()(const RemoveHead& a) const { state_.heads.erase(a.head); }
    void operator()(const CreatePath& a) const {
        state_.heads[a.head].paths[a.path] = {
            .device = "", .identity = a.identity, .priority = a.priority, .enabled = false};
    }
    void operator()(const SetPriority& a) const { path(a).priority = a.priority; }
    void operator()(const EnablePath& a) const {
        path(a).device = a.device;
        path(a).enabled = true;
    }
    void operator()(const DisablePath& a) const { path(a).enabled = false; }
    void operator()(const RemovePath& a) const { state_.heads[a.head].paths.erase(a.path); }
    // A KernelState does not model the contents of devices and pools, held I/O, or the store.
    void operator()(const Fence& /*a*/) const {}
    void operator()(const FailAll& /*a*/) const {}
    void operator()(const WipeDm& /*a*/) const {}
    void operator()(const WipeRemote& /*a*/) const {}
    void operator()(const ResyncDirty& /*a*/) const {}
    void operator()(const TrustParity& /*a*/) const {}
    void operator()(const CreateThin& /*a*/) const {}
    void operator()(const DeleteThin& /*a*/) const {}
    void operator()(const StoreStep auto& /*a*/) const {}

  private:
    template <class A>
    [[nodiscard]] HeadPath& path(const A& a) const {
        return state_.heads[a.head].paths[a.path];
    }

    KernelState& state_;
};

/// Undoes actions by restoring the objects that they name.
class Restorer {
  public:
    Restorer(KernelState& state, const KernelState& before) : state_(state), before_(before) {}

    template <class A>
    void operator()(const A& a) const {
        if constexpr (requires { a.device.uuid; })
            copy(&KernelState::dm, a.device.uuid);
        if constexpr (requires { a.uuid; })
            copy(&KernelState::dm, a.uuid);
        if constexpr (std::is_same_v<A, HoldErrors>) {
            for (const std::string& gate : a.gates)
                copy(&KernelState::dm, gate);
        }
        if constexpr (requires { a.nqn; }) {
            copy(&KernelState::subsystems, a.nqn);
            copy(&KernelState::connections, a.nqn);
            copy(&KernelState::hosts, a.nqn);
            copy(&KernelState::host_secrets, a.nqn);
        }
        if constexpr (std::is_same_v<A, AddPsk>)
            copy(&KernelState::psks, a.psk.identity);
        if constexpr (std::is_same_v<A, RemovePsk>)
            copy(&KernelState::psks, a.identity);
        if constexpr (requires { a.connection; })
            copy(&KernelState::connections, a.connection.nqn);
        if constexpr (requires { a.port.id; })
            copy(&KernelState::ports, a.port.id);
        else if constexpr (requires { a.port; })
            copy(&KernelState::ports, a.port);
        if constexpr (std::is_same_v<A, RemovePort>)
            copy(&KernelState::ports, a.id);
        if constexpr (requires { a.head; })
            copy(&KernelState::heads, a.head);
        if constexpr (requires { a.module; })
            copy(&KernelState::modules, a.module);
    }

  private:
    /// Restores one entry of a map or a set.
    template <class Entries>
    void copy(Entries KernelState::*entries, const typename Entries::key_type& key) const {
        (state_.*entries).erase(key);
        const auto there = (before_.*entries).find(key);
        if (there != (before_.*entries).end())
            (state_.*entries).insert(*there);
    }

    KernelState& state_;
    const KernelState& before_;
};

}  // namespace

void apply_to(KernelState& state, const Action& action) {
    std::visit(Applier(state), action);
}

void undo(KernelState& state, const KernelState& before, const Action& action) {
    std::visit(Restorer(state, before), action);
}

}  // namespace dnvme::plan
