// SPDX-License-Identifier: Apache-2.0
#include "model/past_failovers.h"

namespace dnvme::model {
namespace {

bool remembers_too_much(const v1::Volume& volume) {
    int receipts = 0;
    for (const v1::Failover& past : volume.past_failovers())
        receipts += past.owner_change().receipts_size();
    const int count = volume.past_failovers_size();
    return count > kPastFailovers || (count > 1 && receipts > kPastReceipts);
}

}  // namespace

void remember_owner_change(v1::Volume& volume, const std::string& node) {
    if (!volume.has_owner_change())
        return;
    v1::Failover& past = *volume.add_past_failovers();
    *past.mutable_owner_change() = volume.owner_change();
    past.set_epoch(volume.epoch());
    past.set_owner(volume.owner());
    past.set_node(node);
    while (remembers_too_much(volume))
        volume.mutable_past_failovers()->DeleteSubrange(0, 1);
}

}  // namespace dnvme::model
