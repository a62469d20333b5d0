// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "dnvme/v1/records.pb.h"

namespace dnvme::model {

/// Formats a portal as "192.0.2.1:4420" or "[2001:db8::1]:4420".
inline std::string portal_text(const v1::Portal& portal) {
    const std::string& address = portal.address();
    const bool is_ipv6 = address.find(':') != std::string::npos;
    return (is_ipv6 ? "[" + address + "]" : address) + ":" + std::to_string(portal.port());
}

/// Formats all portals of @p node with portal_text(), separated by commas.
inline std::string portal_list(const v1::Node& node) {
    std::string text;
    for (const v1::Portal& portal : node.portals())
        text += (text.empty() ? "" : ", ") + portal_text(portal);
    return text;
}

}  // namespace dnvme::model
