// SPDX-License-Identifier: Apache-2.0
#include "model/parity.h"

#include <fmt/format.h>

#include "model/controllers.h"
#include "model/redundancy.h"
#include "model/slices.h"

namespace dnvme::model {

bool trusts_parity(const v1::Volume& volume) {
    return volume.owner_change().trusts_parity() && volume.owner_change().served_unix_ms() == 0;
}

bool may_start_degraded(const v1::Volume& volume) {
    return has_parity(volume.redundancy()) ? trusts_parity(volume) : has_raid(volume.redundancy());
}

bool outlives_its_owner(const v1::Volume& volume) {
    return !has_parity(volume.redundancy()) || is_in_sync(volume) || !is_multi_node(volume);
}

Result<std::vector<Gap>> find_gaps(const v1::Volume& volume, const std::set<std::string>& disks) {
    std::vector<Gap> gaps;
    for (int leg = 0; leg < volume.legs_size(); leg++) {
        if (!volume.legs(leg).formatted())
            return fail(Code::precondition, fmt::format("leg {} has never run", leg));
        std::vector<bool> there;
        for (const v1::LogicalDisk& member : volume.legs(leg).members()) {
            there.push_back(member.sync() == v1::LogicalDisk::IN_SYNC && is_within(member, disks));
            if (!there.back())
                gaps.push_back({.leg = leg, .member = member});
        }
        if (!survives(volume.redundancy(), there))
            return fail(
                Code::precondition,
                fmt::format("leg {} lacks more members than its parity can reconstruct", leg));
    }
    if (gaps.empty())
        return fail(Code::precondition, "nothing is missing: all its members are available");
    return gaps;
}

void trust_parity(v1::Volume& volume) {
    volume.mutable_owner_change()->set_trusts_parity(true);
    for (v1::Leg& leg : *volume.mutable_legs())
        forget_bitmaps(leg);
}

std::string how_to_trust_parity(const v1::Volume& volume, const std::string& controller) {
    return fmt::format(
        "to start a parity volume without a member, run 'dnvmectl {} activate {} --controller {} "
        "--force-stale'",
        !volume.has_leg_of() ? "volume" : "leg", volume.name(), controller);
}

}  // namespace dnvme::model
