// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "plan/desired/desired.h"

/// A thin device that is unavailable gets a table that fails all I/O. The devices above it are
/// built as usual, so it delays neither the other volumes of its pool nor an owner change. Pure.
namespace dnvme::plan {

/// The dm uuid of a pool, and a thin id.
using ThinId = std::pair<std::string, std::uint32_t>;

/// Returns the thin device that @p action opens or copies. If the action fails with ENODATA, the
/// pool lacks that device.
std::optional<ThinId> thin_needed_by(const Action& action);

/// Removes the pools that are being repaired from @p desired, and replaces the tables of their thin
/// devices and of those in @p lost. Returns the uuids of the volumes whose pending thin device
/// cannot be created because its origin is lost.
std::set<std::string> withdraw_absent_thins(const model::Cluster& cluster,
                                            const std::set<ThinId>& lost, Desired& desired);

/// Whether @p device has such a table.
inline bool is_absent_thin(const DmDevice& device) {
    return !device.table.empty() && device.table[0].type == "error";
}

}  // namespace dnvme::plan
