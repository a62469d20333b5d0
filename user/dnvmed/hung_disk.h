// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>

#include "model/places.h"
#include "store/statuses.h"

/// Owners that wait for a disk of their own node. A member on another node is given up with the
/// connection to it, but nothing calls back what a disk has: only another owner can go on without
/// it. By what the nodes say. Pure.
namespace dnvme::daemon {

/// What is wrong with a disk of @p node that has an in-sync member of @p volume, and which it is:
/// it does not answer, or with errors. Nothing if there is none.
std::optional<std::string> troubled_member(const model::Places& places,
                                           const store::Statuses& statuses,
                                           const v1::Volume& volume, const std::string& node);

/// Why @p volume does not serve where it is, but could elsewhere, as v1::Handover.reason: it waits
/// for such a member, and all data is on others; or a leg of it was taken from its node for that
/// reason, and what it has sent there does not come back. Nothing: it is not so.
std::optional<std::string> why_stuck(const model::Places& places, const store::Statuses& statuses,
                                     const v1::Volume& volume);

}  // namespace dnvme::daemon
