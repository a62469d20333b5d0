// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "dnvmectl/output/cells.h"
#include "dnvmectl/output/printer.h"

/// The output of the commands for volumes.
namespace dnvme::ctl {

void print_list(const Printer& out, const v1::VolumeList& volumes);
void print_details(const Printer& out, const v1::VolumeView& view, const DisksByUuid& disks);
void print_created(const Printer& out, const v1::VolumeView& view);
/// The settings of a volume were changed.
void print_changed(const Printer& out, const v1::VolumeView& view, bool shows_checksums = false);
/// A flatten was started or has ended.
void print_flattened(const Printer& out, const v1::VolumeView& view);
/// The volume or snapshot @p name was written to an image file.
void print_exported_image(const Printer& out, const std::string& name, const std::string& file,
                          const std::string& format);
/// The owner of a volume was changed.
void print_activated(const Printer& out, const v1::VolumeView& view);
/// The state of a volume's scrub after a request, which the notes of @p plan describe.
void print_scrubbed(const Printer& out, const v1::VolumeView& view, const v1::Plan& plan);

}  // namespace dnvme::ctl
