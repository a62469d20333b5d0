// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>

#include "plan/layers/layer.h"

/// The RAID layer: dm-raid over the members of a leg.
namespace dnvme::plan {

std::unique_ptr<Layer> make_raid_layer(const Layer* lower);

DmDevice raid_device(const v1::Leg& leg, v1::Redundancy redundancy, const LeftOut& left_out = {});
/// Returns @p raid with @p member omitted.
DmDevice without_member(DmDevice raid, const v1::LogicalDisk& member);
/// Returns @p raid with the options that rebuild the members @p indices from the others.
DmDevice with_rebuild(DmDevice raid, const std::set<int>& indices);
/// Returns @p raid as loaded for its first assembly; never use it for a later one.
///
/// Mirrors need no initial sync, because their metadata is wiped and dm-thin zeroes every block
/// that it allocates. Parity must match the existing contents of the members, so a parity table is
/// unchanged and md computes all parity. Blocks written in the meantime get their parity
/// immediately.
DmDevice for_first_assembly(DmDevice raid, v1::Redundancy redundancy);

/// Removes the options that affect only the first sync: sync, nosync and rebuild <i>.
std::vector<std::string> normalise_raid(const std::vector<std::string>& words);
/// The size that each data device of the array must have.
std::vector<SizeRequirement> raid_requirements(const DmTarget& target);

}  // namespace dnvme::plan
