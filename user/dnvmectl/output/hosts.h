// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "dnvmectl/output/printer.h"
#include "host/connect.h"

/// The output of the commands for hosts and their connections.
namespace dnvme::ctl {

/// A volume that a host may now connect to.
struct Attachment {
    v1::VolumeView volume;
    v1::HostView host;
    std::string os_brick_json{};  ///< see v1::ConnectionProperties; only for JSON output
};

void print_list(const Printer& out, const v1::HostList& hosts);
void print_details(const Printer& out, const v1::HostView& view);
void print_details(const Printer& out, const v1::HostSecret& secret);
void print_created(const Printer& out, const v1::HostView& view);
/// The authentication of a host was turned on or off, or its secret was rotated.
void print_changed(const Printer& out, const v1::HostView& view, const v1::SetHostRequest& request);
void print_attached(const Printer& out, const Attachment& attachment);
/// Prints the results of `host connect` or `host disconnect`.
void print_connections(const Printer& out, const host::ConnectReport& report, bool is_dry_run);

}  // namespace dnvme::ctl
