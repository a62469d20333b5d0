// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "base/result.h"
#include "dnvme/v1/api.pb.h"
#include "dnvme/v1/membership.pb.h"

/// Limits what a caller with the role host sees. Pure.
namespace dnvme::daemon {

/// Keeps only the host of @p caller in @p all, and the names in @p request if it has any. Errors:
/// not_found, whether or not a requested object exists outside the caller's scope.
Result<v1::HostList> limit_to_host(const v1::CredentialRecord& caller,
                                   const v1::ListRequest& request, const v1::HostList& all);

/// Returns @p request with the names of the volumes of @p own, which is the result of
/// limit_to_host(). Errors: as there.
Result<v1::ListRequest> limit_to_attached(const v1::HostList& own, v1::ListRequest request);

/// Removes the names of other hosts and of their volumes.
void hide_other_hosts(const std::string& host, v1::VolumeView& view);

}  // namespace dnvme::daemon
