// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <string>
#include <vector>

#include <google/protobuf/message.h>

namespace dnvme::lives {

/// Changes one field of @p message after the other, at any depth, to each value at the edges of its
/// type, and calls @p use with what it has done. Strings become each of @p words, too. In the end
/// the message is as it was.
void spoil(google::protobuf::Message& message, const std::vector<std::string>& words,
           const std::function<void(const std::string& how)>& use);

}  // namespace dnvme::lives
