// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "base/result.h"
#include "base/whole_file.h"
#include "dnvme/v1/access.pb.h"

/// A context file is a v1::ClientContext in JSON, with the field names of the .proto file.
namespace dnvme::api {

/// Errors: invalid (the file is missing, unreadable or malformed). They never quote the contents.
Result<v1::ClientContext> read_context(const std::string& path);

/// Creates a file that only its owner can read. Errors: exists, no_space, internal.
Status write_context(const std::string& path, const v1::ClientContext& context,
                     IfThere if_there = IfThere::refuse);

}  // namespace dnvme::api
