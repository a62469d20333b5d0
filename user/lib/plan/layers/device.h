// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "model/growth.h"
#include "model/names.h"
#include "plan/state/kernel_state.h"

/// Helpers for building dm tables. Pure.
namespace dnvme::plan {

/// A device with one target of @p bytes. @p uuid is that of the member, leg or controller.
DmDevice make_device(model::DmKind kind, const std::string& uuid, std::uint64_t bytes,
                     std::string type, std::string params);
/// A device that concatenates @p pieces of the device with the reference @p below.
DmDevice linear_device(model::DmKind kind, const std::string& uuid, const std::string& below,
                       const std::vector<model::Piece>& pieces);
/// Extends @p device by @p piece of the device with the reference @p below.
void append_linear(DmDevice& device, const std::string& below, const model::Piece& piece);
/// The word by which a table refers to a device of dnvme.
std::string reference_to(model::DmKind kind, const std::string& uuid);
/// Returns @p device truncated to at most @p sectors.
DmDevice cut_to(DmDevice device, std::uint64_t sectors);

}  // namespace dnvme::plan
