// SPDX-License-Identifier: Apache-2.0
#include "spread_world.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "model/fronts.h"
#include "model/names.h"
#include "model/places.h"
#include "model/spread.h"
#include "plan/leg_paths.h"
#include "sample.h"

namespace dnvme::plan {

using model::DmKind;
using testing::Contains;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Not;

LegsWorld::LegsWorld(bool heads) : World(nodes_with_disks(3)) {
    takes_heads = heads;
    for (int i = 0; i < 2; i++) {
        v1::Volume& leg = add_volume(store, model::leg_name("v0", i), 1, v1::REDUNDANCY_RAID1);
        add_standby(leg, "n3");
        EXPECT_TRUE(model::settle(store, leg, i == 0 ? "n1" : "n2"));
        legs_.push_back(leg);
    }
    v1::Volume& top = store.volumes["v0"];
    top.set_uuid(sample_uuid("ee", 50));
    top.set_name("v0");
    top.set_epoch(1);
    top.set_chunk_bytes(65536);
    top.set_size_bytes(2 * legs_[0].size_bytes());
    top.set_port_offset(50);
    attach(top, "h0");
    model::stand_on(top, legs_);
    for (const v1::Volume& leg : legs_)
        store.volumes[leg.name()] = leg;
}

v1::Volume& LegsWorld::leg(int number) {
    return store.volumes.at(model::leg_name("v0", number));
}

std::string LegsWorld::way(const std::string& node, const v1::Volume& volume, int number) {
    const KernelState& kernel = kernels[node];
    const std::string uuid = volume.legs(number).members(0).uuid();
    const auto device = kernel.dm.find(model::dm_uuid(DmKind::rdata, uuid));
    return device == kernel.dm.end() ? "" : device->second.table.at(0).params;
}

std::string LegsWorld::local(int number) {
    return "{dm:" + model::dm_uuid(DmKind::gate, member(number)) + "}";
}

std::string LegsWorld::address(const std::string& node, int number) {
    const KernelState kernel = probe(node);
    const DmDevice& gate = kernel.dm.at(model::dm_uuid(DmKind::rdata, member(number)));
    const Connection* way = connection_below(gate, kernel);
    return way != nullptr && way->live ? way->address : "";
}

std::string LegsWorld::front(const v1::Volume& volume) {
    return model::dm_name(DmKind::front, volume.uuid());
}

void LegsWorld::settle_without_a_break(const std::string& kept) {
    for (int i = 0; i < 12; i++) {
        for (const char* node : {"n1", "n2", "n3"}) {
            EXPECT_THAT(sentences(plan(node)),
                        Not(Contains(HasSubstr("remove dm device " + kept))));
            run(node);
            expect_one_client();
        }
    }
    settle();
    expect_one_client();
}

void LegsWorld::expect_one_client() const {
    EXPECT_THAT(exposed(), IsEmpty());
    for (const auto& [name, volume] : store.volumes) {
        for (const v1::Leg& leg : volume.legs()) {
            for (const v1::LogicalDisk& member : leg.members())
                EXPECT_LE(clients_of(member).size(), 1U) << name;
        }
    }
}

SpreadWorld::SpreadWorld(bool heads) : LegsWorld(heads) {
    add_standby(top(), "n2");
    add_standby(top(), "n3");
    EXPECT_TRUE(model::settle(store, top(), "n1"));
    settle();
}

FrontsWorld::FrontsWorld(bool heads) : LegsWorld(heads) {
    top().set_mode(v1::MODE_ACTIVE_ACTIVE);
    EXPECT_TRUE(model::settle(store, top(), "n1"));
    v1::Volume front = model::make_front(top(), 1, legs_);
    front.set_port_offset(60);
    EXPECT_TRUE(model::settle(store, front, "n2"));
    store.volumes[front.name()] = front;
    settle();
}

}  // namespace dnvme::plan
