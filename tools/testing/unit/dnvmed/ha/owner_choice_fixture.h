// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <gmock/gmock.h>

#include "fixtures/mirror.h"
#include "ha/owner_choice.h"
#include "model/controllers.h"
#include "model/owner_change.h"
#include "operations/volume/volumes.h"
#include "sim/sim.h"

namespace dnvme::daemon {

/// Polls once a second, as the leader does. The hosts have long been connected to n1 and n2.
struct OwnerChoiceTest : Mirror {
    using seconds = std::chrono::seconds;

    OwnerChoiceTest() {
        see("n1", {"h1", "h2", "h3"});
        see("n2", {"h1", "h2", "h3"});
        EXPECT_FALSE(moves_within(seconds(600)));
    }
    /// @p node reports the hosts that are connected to its controller.
    void see(const std::string& node, const std::vector<std::string>& hosts) {
        auto& connected = *statuses.online[node].mutable_connected();
        connected.Clear();
        v1::ConnectedHosts& reported = *connected.Add();
        reported.add_volumes("uuid-v");
        reported.mutable_addresses()->Assign(hosts.begin(), hosts.end());
    }
    /// Polls until a move is decided. Returns false if there is none within @p most.
    bool moves_within(seconds most) {
        for (const seconds end = time + most; time < end; ++time) {
            const auto found = choice.moves(cluster, statuses, OwnerChoice::Time(time),
                                            std::chrono::milliseconds(time).count());
            if (!found.empty()) {
                EXPECT_THAT(found, testing::SizeIs(1));
                moved = found[0];
                return true;
            }
        }
        return false;
    }
    /// Records the move with its release and receipts. The new owner does not serve yet.
    void begin_owner_change() {
        volume() = moved;
        model::record_release(volume());
        for (const auto& receipt : moved.owner_change().receipts()) {
            model::record_receipt(volume(), receipt.member());
        }
    }
    void move_and_serve() {
        begin_owner_change();
        model::record_served(volume(), 1);
    }

    Result<Intent> by_hand(const v1::ActivateVolumeRequest& request) {
        sys::Simulator kernel;
        return activate_volume({cluster, kernel.disks(), kernel.heads(), "n2", statuses}, request);
    }
    /// The mirror becomes the leg of another volume, with the same controllers.
    void put_volume_on_top() {
        top() = volume();
        top().set_name("top");
        top().set_uuid("uuid-top");
        top().set_redundancy(v1::REDUNDANCY_MULTI_ACTIVE);
        top().mutable_legs(0)->mutable_members()->RemoveLast();
        top().mutable_legs(0)->mutable_members(0)->set_disk_uuid("uuid-v");
        volume().mutable_leg_of()->set_volume_uuid("uuid-top");
        volume().clear_hosts();
    }
    v1::Volume& top() { return cluster.volumes["top"]; }
    /// The owner of the upper volume reports that it cannot reach leg @p number.
    void miss_leg(int number) {
        v1::VolumeStatus& reported = *statuses.online[top().node()].add_volumes();
        reported.set_uuid("uuid-top");
        reported.add_unreached(top().legs(number).members(0).uuid());
    }

    seconds time{1'800'000'000};
    OwnerChoice choice{seconds(0)};
    v1::Volume moved;
};

}  // namespace dnvme::daemon
