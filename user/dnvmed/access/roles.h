// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string_view>

#include "dnvme/v1/access.pb.h"

/// What each role may call. A method is given by its name without the service. Pure.
namespace dnvme::daemon {

/// A method that no table lists is for admins only.
bool permits(v1::AccessRole role, std::string_view method);
/// Whether @p method changes nothing and returns no secret or volume data.
bool is_query(std::string_view method);
/// Whether @p method may be authorized by the last known credentials while the store is down.
bool works_without_store(std::string_view method);

/// "admin", "operator", "viewer", "host" or "join".
const char* role_name(v1::AccessRole role);
/// Returns "List" for "/package.Service/List".
std::string_view method_of(std::string_view path);

}  // namespace dnvme::daemon
