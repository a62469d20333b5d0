// SPDX-License-Identifier: Apache-2.0
#include "model/past_failovers.h"

namespace dnvme::model {
namespace {

bool remembers_too_much(const v1::Volume& volume) {
    int receipts = 0;
    for (const v1::Failover& past : volume.past_failovers())
        receipts += past.handover().receipts_size();
    const int count = volume.past_failovers_size();
    return count > kPastFailovers || (count > 1 && receipts > kPastReceipts);
}

}  // namespace

void remember_handover(v1::Volume& volume, const std::string& node) {
    if (!volume.has_handover())
        return;
    v1::Failover& past = *volume.add_past_failovers();
    *past.mutable_handover() = volume.handover();
    past.set_epoch(volume.epoch());
    past.set_owner(volume.owner());
    past.set_node(node);
    while (remembers_too_much(volume))
        volume.mutable_past_failovers()->DeleteSubrange(0, 1);
}

}  // namespace dnvme::model
