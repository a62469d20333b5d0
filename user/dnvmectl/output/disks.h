// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "dnvmectl/output/printer.h"

/// The output of the commands for disks.
namespace dnvme::ctl {

void print_list(const Printer& out, const v1::DiskList& disks);
void print_details(const Printer& out, const v1::DiskView& view);
void print_created(const Printer& out, const v1::DiskView& view);
void print_changed(const Printer& out, const v1::DiskView& view, bool has_cleared_errors);

}  // namespace dnvme::ctl
