// SPDX-License-Identifier: Apache-2.0
#include "plan/layers/slice/slice.h"

#include "plan/layers/device.h"
#include "plan/state/references.h"

namespace dnvme::plan {

using model::DmKind;

namespace {

class SliceLayer : public Layer {
  public:
    explicit SliceLayer(const Layer* lower) : Layer(lower, Scope::disk, {{.kind = DmKind::ld}}) {}

    [[nodiscard]] std::string top(const LegSpec& spec) const override {
        return reference_to(DmKind::ld, spec.leg.members(0).uuid());
    }
    void add_member_devices(const LegSpec& spec, const v1::LogicalDisk& member,
                            std::vector<DmDevice>& devices) const override {
        if (!spec.remote.contains(member.uuid()))
            devices.push_back(ld_device(member));
    }
};

}  // namespace

DmDevice ld_device(const v1::LogicalDisk& member) {
    return linear_device(DmKind::ld, member.uuid(), disk_reference(member.disk_uuid()),
                         model::slices_of(member));
}

std::unique_ptr<Layer> make_slice_layer(const Layer* lower) {
    return std::make_unique<SliceLayer>(lower);
}

}  // namespace dnvme::plan
