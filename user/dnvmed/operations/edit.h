// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <variant>

#include "model/cluster.h"
#include "store/records.h"

namespace dnvme::daemon {

template <class Record>
struct Erase {
    Record record;
};

/// A record to write or to erase.
using Edit = std::variant<v1::Node, v1::Disk, v1::Volume, v1::Host, v1::Head, v1::Snapshot,
                          Erase<v1::Node>, Erase<v1::Disk>, Erase<v1::Volume>, Erase<v1::Snapshot>>;

/// Applies @p edit to an in-memory cluster, or adds it to a store transaction.
void apply(model::Cluster& cluster, const Edit& edit);
void apply(store::Change& change, const Edit& edit);

}  // namespace dnvme::daemon
