// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>

#include "plan/layers/layer.h"

namespace dnvme::plan {

/// The metadata and data areas of a pool, the pool, and a thin device in it.
inline constexpr DeviceKind kTmetaKind{.name = "tmeta", .can_bypass_base = true};
inline constexpr DeviceKind kTdataKind{.name = "tdata", .can_bypass_base = true};
inline constexpr DeviceKind kPoolKind{.name = "pool", .is_slow = true, .metadata = &kTmetaKind};
inline constexpr DeviceKind kThinKind{.name = "thin", .is_slow = true};

/// The pool layer: a dm-thin pool for each leg.
std::unique_ptr<Layer> make_pool_layer(const Layer* lower);
/// The thin layer: the thin device of each volume in these pools.
std::unique_ptr<Layer> make_thin_layer(const Layer* lower);

/// Whether a write that finds no free block fails at once, instead of waiting for the pool to grow.
bool fails_when_full(const DmDevice& pool);
/// Changes the table of a desired pool accordingly.
void fail_when_full(DmDevice& pool);

/// "<transaction> <used>/<total metadata> <used>/<total data> <root> rw|ro|out_of_data_space ..."
/// A failed pool reports only "Fail" or "Error".
struct PoolStatus {
    bool failed = false;
    std::uint64_t transaction = 0;
    std::uint64_t used_metadata_blocks = 0;
    std::uint64_t total_metadata_blocks = 0;
    std::uint64_t used_data_blocks = 0;
    std::uint64_t total_data_blocks = 0;
    std::string mode;  ///< "rw", "ro" or "out_of_data_space"
    bool needs_check = false;
};
Result<PoolStatus> parse_pool_status(std::string_view params);

/// "<mapped sectors> <highest mapped sector>|-". A volume in a failed pool reports "Fail".
struct ThinStatus {
    bool failed = false;
    std::uint64_t mapped_sectors = 0;
    std::optional<std::uint64_t> highest_sector;
};
Result<ThinStatus> parse_thin_status(std::string_view params);

/// Computes the space in use from the status line of a pool or a thin device. Errors: unavailable.
Result<v1::PoolSpace> space_in_use(const DmTarget& status);
/// The command that checks the pools of @p volume, for messages.
std::string check_pool_command(const v1::Volume& volume);

/// Returns the reference of the metadata device of pool @p pool_uuid. Empty if that is not a pool.
std::string pool_metadata(const KernelState& kernel, const std::string& pool_uuid);
/// Implements Layer::simulate().
Status simulate_thin(const SimulatedNode& node, const Action& action);

}  // namespace dnvme::plan
