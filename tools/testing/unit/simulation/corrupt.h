// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <string>
#include <vector>

#include <google/protobuf/message.h>

namespace dnvme::lives {

/// Sets each field of @p message in turn, at any depth, to each boundary value of its type, and
/// calls @p use with a description of the change. Strings are also set to each of @p words. The
/// message is restored afterwards.
void corrupt(google::protobuf::Message& message, const std::vector<std::string>& words,
             const std::function<void(const std::string& how)>& use);

}  // namespace dnvme::lives
