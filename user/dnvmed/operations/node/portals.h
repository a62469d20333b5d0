// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "operations/intent.h"

/// Validation of the portals of a node, for `node create` and `node set`.
namespace dnvme::daemon {

/// Rewrites the addresses of @p node in canonical form. Errors: invalid (no portal or too many, an
/// address that is malformed, not routable or repeated, a port out of range).
Status normalize_portals(v1::Node& node);

/// Whether @p node is the local node and none of its active interfaces has the address of @p
/// portal.
bool lacks_address(const Context& context, const std::string& node, const v1::Portal& portal);

/// Whether the request replaces, adds or removes portals.
bool changes_portals(const v1::SetNodeRequest& request);

/// Applies the portal changes of @p request to @p node, and adds warnings to @p intent.
/// Errors: invalid, not_found, exists, precondition (see v1::SetNodeRequest).
Status change_portals(const Context& context, const v1::SetNodeRequest& request, v1::Node& node,
                      Intent& intent);

}  // namespace dnvme::daemon
