// SPDX-License-Identifier: Apache-2.0
// Keeps a missing thin device, or a write to a full pool, from blocking the other users of the
// pool.
#include <cerrno>

#include "agent/agent_round.h"
#include "model/find_uuid.h"
#include "model/leg_sets.h"
#include "plan/layers/thin/thin.h"

namespace dnvme::daemon {

void Agent::note_lost_thin(Round& round, const plan::Action& action, const Error& why) {
    if (const auto thin = plan::thin_needed_by(action); thin && why.sys_errno() == ENODATA) {
        round.outcome.goes_on |= lost_thins_.insert(*thin).second;
    }
}

/// Removes missing thin devices from the desired state. They are tried again after their pool has
/// been stopped, because it may have been repaired. The reported failure ends a clone request, but
/// blocks no action, because actions have the failure scope of the base volume.
void Agent::withdraw_absent_thins(Round& round) {
    std::erase_if(lost_thins_, [&](const auto& id) { return !round.actual.dm.contains(id.first); });
    for (const std::string& uuid :
         plan::withdraw_absent_thins(round.decided(), lost_thins_, round.desired)) {
        if (!model::is_base(*model::find_uuid(round.cluster.volumes, uuid))) {
            round.fail(uuid, {Code::precondition,
                              "the snapshot is missing from its thin pool: delete the snapshot"});
        }
    }
}

/// Writes that wait for space fill the queues of their host and delay every drain. They are
/// therefore failed as soon as it is known that the disks have no room.
void Agent::fail_writes_to_full_pools(Round& round) const {
    for (const auto& [name, volume] : model::base_volumes(round.cluster)) {
        const auto growth = last_.failed.find(FailureScopes::of_pool_growth(volume.uuid()));
        if (growth == last_.failed.end() || growth->second.code() != Code::no_space) {
            continue;
        }
        for (const v1::Leg& leg : volume.legs()) {
            const std::string uuid = plan::kPoolKind.dm_uuid(leg.uuid());
            const auto actual = round.actual.dm.find(uuid);
            const auto wanted = round.desired.kernel.dm.find(uuid);
            if (actual != round.actual.dm.end() && wanted != round.desired.kernel.dm.end() &&
                wanted->second.sectors() == actual->second.sectors() &&
                !plan::fails_when_full(wanted->second) &&
                (actual->second.is_exhausted || plan::fails_when_full(actual->second))) {
                plan::fail_when_full(wanted->second);
            }
        }
    }
}

}  // namespace dnvme::daemon
