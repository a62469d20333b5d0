// SPDX-License-Identifier: Apache-2.0
#include <fmt/format.h>
#include <linux/dm-dnvme.h>

#include "base/words.h"
#include "model/moves.h"
#include "model/owner_change.h"
#include "plan/layers/device.h"
#include "plan/layers/gate/gate.h"
#include "plan/layers/thin/thin.h"
#include "plan/state/references.h"

namespace dnvme::plan {

namespace {

class LeaseGateLayer : public Layer {
  public:
    explicit LeaseGateLayer(const Layer* lower) : Layer(lower, Scope::thin, {kLegKind}) {}

    [[nodiscard]] std::string top(const LegSpec& spec) const override {
        return model::has_lease(spec.volume) ? kLegKind.reference(thin_uuid(spec.volume, spec.leg))
                                             : below(spec);
    }
    void add_leg_devices(const LegSpec& spec, std::vector<DmDevice>& devices) const override {
        if (model::has_lease(spec.volume))
            devices.push_back(lease_device(spec, below(spec), spec.left_out));
    }
    void drop_members(DevicePlan& plan, const LegSpec& spec) const override;
};

/// The gate would wait forever for a member that its leg has dropped, even if it only has to drain
/// before it is removed. It keeps its size, because the devices below have not grown yet.
void LeaseGateLayer::drop_members(DevicePlan& plan, const LegSpec& spec) const {
    const v1::Leg& leg = spec.leg;
    const std::string own = thin_uuid(spec.volume, leg);
    const std::string uuid = kLegKind.dm_uuid(own);
    const bool leg_stays = !plan.remove.contains(kThinKind.dm_uuid(own));
    const bool drains =
        plan.remove.contains(uuid) && (!model::is_release_settled(spec.volume) || leg_stays);
    if (!drains && !plan.reload.contains(uuid))
        return;
    const DmDevice& there = plan.actual.dm.at(uuid);
    const std::set<std::string> probed = dm_devices_below(there);
    LeftOut others;
    for (const v1::LogicalDisk& member : leg.members()) {
        const std::string gate = kRdataKind.dm_uuid(model::gate_uuid(member));
        const bool stays =
            drains ? member.sync() != v1::LogicalDisk::STALE : !plan.remove.contains(gate);
        if (!stays || !probed.contains(gate))
            others.insert(member.uuid());
    }
    const DmDevice gate = cut_to(lease_device(spec, below(spec), others), there.sectors());
    if (dm_devices_below(gate) == probed)
        return;
    plan.add(ReloadDm{.device = gate});
    if (!drains && gate == plan.wanted.dm.at(uuid))
        plan.moved.insert(uuid);
}

}  // namespace

DmDevice lease_device(const LegSpec& spec, const std::string& below, const LeftOut& left_out) {
    const v1::Leg& leg = spec.leg;
    std::string probed;
    int count = 0;
    for (const v1::LogicalDisk& member : leg.members()) {
        if (left_out.contains(member.uuid()))
            continue;
        probed += " " + kRdataKind.reference(model::gate_uuid(member));
        count++;
    }
    const std::string options = fmt::format(
        "{} {}{} {} {}{}", DNVME_OPT_LEASE_MS, model::lease_of(leg).count(),
        spec.confirm_reads ? " " DNVME_OPT_CONFIRM_READS : "", DNVME_OPT_PROBE, count, probed);
    return make_device(kLegKind, thin_uuid(spec.volume, leg), leg.size_bytes(), "dnvme",
                       fmt::format("{} {} 1 {} 0 {} {}", leg.epoch(), kGateChunkSectors, below,
                                   split_words(options).size(), options));
}

std::unique_ptr<Layer> make_lease_gate_layer(const Layer* lower) {
    return std::make_unique<LeaseGateLayer>(lower);
}

}  // namespace dnvme::plan
