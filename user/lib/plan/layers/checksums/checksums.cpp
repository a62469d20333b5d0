// SPDX-License-Identifier: Apache-2.0
#include "plan/layers/checksums/checksums.h"

#include <fmt/format.h>
#include <linux/dm-dnvme-member.h>

#include "model/checksums.h"
#include "plan/layers/copy/copy.h"
#include "plan/layers/gate/gate.h"
#include "plan/layers/gate_table.h"

namespace dnvme::plan {

namespace {

/// Whether all data of @p member will be written before it is read. Only then may the target
/// replace a missing header, which makes the member read as zeroes.
bool is_disposable(const DevicePlan& plan, const v1::Leg& leg, const v1::LogicalDisk& member) {
    // The owner builds a local member only in the plan that starts its rebuild or its copy.
    const bool is_unused = member.sync() == v1::LogicalDisk::STALE ||
                           plan.create.contains(kRdataKind.dm_uuid(model::gate_uuid(member))) ||
                           plan.create.contains(kCopyKind.dm_uuid(member.uuid()));
    return !leg.formatted() || (member.partial() && !member.bitmap_covers() && is_unused);
}

class ChecksumLayer : public Layer {
  public:
    explicit ChecksumLayer(const Layer* lower) : Layer(lower, Scope::disk, {kSumsKind}) {}

    void add_member_devices(const LegSpec& /*spec*/, const v1::LogicalDisk& member,
                            std::vector<DmDevice>& devices) const override {
        if (!member.checksums())
            return;
        const std::string below = take_base(member, devices);
        devices.push_back(make_device(
            kSumsKind, member.uuid(), model::device_bytes(true, model::data_bytes(member)),
            DNVME_MEMBER_TARGET, fmt::format("{} {}", below, member.uuid())));
    }

    void build_member(DevicePlan& plan, const LegSpec& spec,
                      const v1::LogicalDisk& member) const override {
        const std::string uuid = kSumsKind.dm_uuid(member.uuid());
        if (!plan.create.contains(uuid) || !is_disposable(plan, spec.leg, member))
            return plan.build(uuid);
        DmDevice device = plan.wanted.dm.at(uuid);
        device.table.at(0).params += " " DNVME_MEMBER_OPT_FORMAT;
        plan.add(CreateDm{.device = std::move(device)});
    }

    void normalise(std::string_view type, std::vector<std::string>& words) const override {
        if (type == DNVME_MEMBER_TARGET)
            std::erase(words, DNVME_MEMBER_OPT_FORMAT);
    }

    [[nodiscard]] std::vector<SizeRequirement> requirements(const DmTarget& target) const override {
        if (target.type != DNVME_MEMBER_TARGET)
            return {};
        const Extent base = base_extent(target);
        return {{.reference = std::string(base.disk), .sectors = base.end()}};
    }
};

}  // namespace

std::unique_ptr<Layer> make_checksum_layer(const Layer* lower) {
    return std::make_unique<ChecksumLayer>(lower);
}

}  // namespace dnvme::plan
