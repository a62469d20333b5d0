// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <string_view>

/// The records of an export or import: a volume and a host with the same name, "transfer:NODE:ID".
/// No name that a user chooses contains a colon. See Documentation/internals/transfer.md. Pure.
namespace dnvme::model {

inline constexpr std::string_view kTransferPrefix = "transfer:";

/// @p node is the node whose daemon serves the call.
inline std::string transfer_name(const std::string& node, const std::string& id) {
    return std::string(kTransferPrefix) + node + ":" + id;
}

inline bool is_transfer_name(std::string_view name) {
    return name.starts_with(kTransferPrefix);
}

/// Precondition: is_transfer_name().
inline std::string node_of_transfer(const std::string& name) {
    return name.substr(kTransferPrefix.size(), name.rfind(':') - kTransferPrefix.size());
}

}  // namespace dnvme::model
