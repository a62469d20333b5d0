// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include <google/protobuf/message.h>

#include "target.h"

/// Changes protobuf messages field by field. Most byte-level changes only make them unparsable.
/// Debian has no package of libprotobuf-mutator.
namespace dnvme::fuzz {

using Words = std::vector<std::string>;

/// Adds the values of all string fields in @p message, at any depth.
void collect_words(const google::protobuf::Message& message, Words& words);

/// Sets, adds or clears one field at any depth. A string often gets one of @p words, so that it
/// refers to an existing object.
void mutate_field(google::protobuf::Message& message, const Words& words, Random& random);

}  // namespace dnvme::fuzz
