// SPDX-License-Identifier: Apache-2.0
#include "apart_world.h"

#include <gtest/gtest.h>

#include "model/controllers.h"
#include "model/places.h"
#include "plan/references.h"
#include "sample.h"

namespace dnvme::plan {

using model::DmKind;

MemberHistory waited_out(const std::map<std::string, std::chrono::milliseconds>& waits) {
    MemberHistory history;
    for (const auto& [wait, left] : waits)
        history.expired.insert(wait);
    return history;
}

Apart::Apart(v1::Redundancy redundancy, int legs) : World(nodes_with_disks(4)) {
    v1::Volume& added = add_volume(store, "v0", legs, redundancy);
    for (const char* node : {"n2", "n4"})
        add_standby(added, node);
    EXPECT_TRUE(model::settle(store, added, "n1"));
    attach(added, "h0");
    settle();
}

std::string Apart::down(const std::string& node) {
    const Desired desired = desire(node);
    const auto why = desired.down.find(volume().uuid());
    return why == desired.down.end() ? "" : why->second;
}

std::string Apart::front(std::uint32_t controller) {
    return model::dm_uuid(DmKind::front, model::controllers_of(volume()).at(controller).uuid());
}

bool Apart::has_legs(const std::string& node, std::uint32_t controller) {
    const KernelState& kernel = kernels[node];
    const auto device = kernel.dm.find(front(controller));
    return device != kernel.dm.end() && !dm_devices_below(device->second).empty();
}

std::string Apart::lease(const std::string& node, int leg) {
    const KernelState& kernel = kernels[node];
    const auto device = kernel.dm.find(model::dm_uuid(DmKind::leg, volume().legs(leg).uuid()));
    return device == kernel.dm.end() ? "" : device->second.table.at(0).params;
}

std::string Apart::part(DmKind kind, int number) {
    return "{dm:" + model::dm_uuid(kind, member(number).uuid()) + "}";
}

void Apart::do_without_the_unreceipted() {
    const std::string owner = model::Places(store).node_of(volume());
    const MemberHistory history = waited_out(decide(owner).unreceipted);
    store = with_records(store, decide(owner, history).records, 0);
}

std::vector<std::string> Apart::sentences_of(const std::string& node) {
    return sentences(plan(node));
}

}  // namespace dnvme::plan
