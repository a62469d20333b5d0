// SPDX-License-Identifier: Apache-2.0
#include "roll_call.h"

#include <spdlog/spdlog.h>

#include "relay.h"
#include "store/notes.h"
#include "store/statuses.h"

namespace dnvme::daemon {

Status RollCall::call(const std::string& node) {
    Alarm& alarm = calls_.try_emplace(node, thread_).first->second;
    if (alarm.is_set()) {
        return {};
    }
    const auto snapshot = store_.list(store::status_key(node));
    if (!snapshot) {
        return pass(snapshot.error());
    }
    const store::Entry* status = store::find_entry(*snapshot, store::status_key(node));
    if (status == nullptr) {
        return {};
    }
    v1::RelayedRequest request;
    request.set_roll_call(true);
    const store::Write write = request_for(node, request, status->lease);
    const auto revision = store_.transact({}, {write});
    if (!revision) {
        return pass(revision.error());
    }
    spdlog::info("the connections of node {} have ended: calling its daemon", node);
    return alarm.set(patience_, [this, node, write, revision = *revision] {
        conclude(node, {.key = write.key, .mod_revision = revision}, write.lease);
    });
}

/// Where the store does not answer, nothing is known: the lease runs out by itself, or not.
void RollCall::conclude(const std::string& node, const store::Compare& request,
                        store::LeaseId lease) {
    const auto taken_back =
        store_.transact({request}, {{.key = request.key, .value = std::nullopt}});
    if (taken_back && store_.revoke(lease)) {
        spdlog::warn("node {} is offline: it has not answered a roll call within {} ms", node,
                     patience_.count());
    }
}

}  // namespace dnvme::daemon
