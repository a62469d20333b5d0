// SPDX-License-Identifier: Apache-2.0
// Keeps a thin device that is missing from blocking the other volumes of its pool.
#include <cerrno>

#include "agent/agent_round.h"
#include "model/find_uuid.h"
#include "model/leg_sets.h"

namespace dnvme::daemon {

void Agent::note_lost_thin(Round& round, const plan::Action& action, const Error& why) {
    if (const auto thin = plan::thin_needed_by(action); thin && why.sys_errno() == ENODATA) {
        round.outcome.goes_on |= lost_thins_.insert(*thin).second;
    }
}

/// A pool that starts again may have been repaired. The failure ends a request for a clone; it
/// blocks no action, because those have the scope of the base volume.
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

}  // namespace dnvme::daemon
