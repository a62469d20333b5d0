// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "dnvmectl/cli/session.h"

/// Reads and writes disk images with qemu-img.
namespace dnvme::ctl {

struct Image {
    std::string path;
    std::string format;  ///< "raw" or "qcow2"; empty: detect it, or take it from the file name
};

/// Creates the volume of @p request with the contents of @p image, and prints it. The size defaults
/// to that of the image. Errors: invalid (the image has another format, or refers to other files),
/// precondition (qemu-img is missing), and those of the daemon.
Status import_image(Session& session, const Image& image, v1::CreateVolumeRequest request);

}  // namespace dnvme::ctl
