// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <string_view>

namespace dnvme {

/// Returns a new random UUID, in lower case with hyphens.
std::string make_uuid();

/// Returns a name-based UUID (RFC 4122, version 5), which is the same on every machine.
/// Precondition: is_uuid(space).
std::string derive_uuid(const std::string& space, std::string_view name);

/// Returns the exclusive or of three UUIDs, or @p uuid if an argument is not a UUID. The result of
/// three random UUIDs is a valid random UUID. A second call with the same masks restores @p uuid.
std::string xor_uuids(const std::string& uuid, std::string_view mask1, std::string_view mask2);

/// Whether @p text is a UUID in lower case with hyphens, the form that all records use.
bool is_uuid(std::string_view text);

}  // namespace dnvme
