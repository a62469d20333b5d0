// SPDX-License-Identifier: Apache-2.0
#include "unfenced_kernel.h"

#include <variant>

#include "model/names.h"
#include "plan/layers/gate/gate.h"

namespace dnvme::test {

namespace {

template <class A>
concept OnExport = plan::OneOf<A, plan::RemoveNamespace, plan::DisallowHost, plan::RemoveSubsystem,
                               plan::CreateSubsystem, plan::CreateNamespace>;

/// The export of a member by its gate; empty for any other device.
std::string export_of(const std::string& gate) {
    const auto identity = plan::parse_dm_uuid(gate);
    return identity && identity->kind == plan::kGateKind ? model::logical_disk_nqn(identity->uuid)
                                                         : "";
}

}  // namespace

struct UnfencedKernel::Runner {
    UnfencedKernel& kernel;

    template <class A>
    Status operator()(const A& a) const {
        if constexpr (OnExport<A>) {
            if (kernel.exports_.contains(a.nqn)) {
                return {};
            }
        }
        return kernel.machine().run(a);
    }
    /// Does not wait for the commands of detached hosts.
    Status operator()(plan::AllowHost a) const {
        a.follows_evictions = false;
        if (a.host_nqn == a.nqn) {
            kernel.links_.insert(a.nqn);
        }
        return kernel.exports_.contains(a.nqn) ? Status() : kernel.machine().run(a);
    }
    /// A link has no fence request. Its removal starts with this step and drains it.
    Status operator()(const plan::UnlinkSubsystem& a) const {
        if (kernel.links_.contains(a.nqn)) {
            kernel.left_.insert(plan::kGateKind.dm_uuid(model::uuid_in_nqn(a.nqn).value_or("")));
            kernel.exports_.insert(a.nqn);
        }
        return kernel.exports_.contains(a.nqn) ? Status() : kernel.machine().run(a);
    }
    Status operator()(const plan::RemovePort& a) const {
        return kernel.links_.empty() ? kernel.machine().run(a) : Status();
    }
    Status operator()(const plan::FailAll& a) const {
        return kernel.left_.contains(a.uuid) ? Status() : kernel.machine().run(a);
    }
    Status operator()(const plan::RemoveDm& a) const {
        return kernel.left_.contains(a.uuid) ? Status() : kernel.machine().run(a);
    }
    /// Reloads a gate that was kept, so that the next owner shares it with the previous one.
    Status operator()(const plan::CreateDm& a) const {
        return kernel.left_.erase(a.device.uuid) == 0
                   ? kernel.machine().run(a)
                   : kernel.machine().run(plan::ReloadDm{.device = a.device});
    }
    /// An export that was kept is still linked.
    Status operator()(const plan::LinkSubsystem& a) const {
        return kernel.exports_.erase(a.nqn) == 0 ? kernel.machine().run(a) : Status();
    }
    /// Ignores the failure to remove a host that a kept export still admits.
    Status operator()(const plan::RemoveNvmetHost& a) const {
        const Status removed = kernel.machine().run(a);
        return kernel.exports_.empty() ? removed : Status();
    }
};

Status UnfencedKernel::run(const plan::Action& action) {
    return std::visit(Runner{*this}, action);
}

/// The agent asks for either frontends or gates.
std::vector<sys::FenceResult> UnfencedKernel::fence_all(const std::vector<plan::Fence>& fences) {
    std::vector<sys::FenceResult> receipts;
    for (const plan::Fence& fence : fences) {
        const auto identity = plan::parse_dm_uuid(fence.uuid);
        if (!identity || identity->kind != plan::kGateKind) {
            return machine().fence_all(fences);
        }
        left_.insert(fence.uuid);
        exports_.insert(model::logical_disk_nqn(identity->uuid));
        receipts.emplace_back(sys::FenceReceipt{.epoch = fence.epoch, .drained = true});
    }
    return receipts;
}

void UnfencedKernel::count_opens(plan::KernelState& state, const std::set<std::string>& uuids) {
    machine().count_opens(state, uuids);
    for (const std::string& uuid : uuids) {
        if (exports_.contains(export_of(uuid)) && state.dm.contains(uuid)) {
            --state.dm.at(uuid).opens;
        }
    }
}

Result<plan::KernelState> UnfencedKernel::probe(const std::vector<sys::BlockDevice>& labelled) {
    auto state = machine().probe(labelled);
    if (!state) {
        return state;
    }
    for (const std::string& device : left_) {
        state->dm.erase(device);
    }
    for (const std::string& nqn : exports_) {
        state->subsystems.erase(nqn);
        for (auto& [id, port] : state->ports) {
            port.subsystems.erase(nqn);
        }
    }
    return state;
}

}  // namespace dnvme::test
