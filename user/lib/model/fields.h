// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <google/protobuf/message.h>

/// Copies between messages of different types. Two fields are *common* if they have the same name,
/// the same scalar type and the same cardinality. Messages of different types are converted in the
/// same way, and enums by number. Pure.
namespace dnvme::model {

/// Replaces those common fields of @p to that are set in @p from.
void merge_fields(const google::protobuf::Message& from, google::protobuf::Message& to);

/// Clears the fields of @p message that it has in common with the type of @p other.
void clear_fields(google::protobuf::Message& message, const google::protobuf::Message& other);

/// Returns a new message with the common fields of @p from.
template <class To>
To converted(const google::protobuf::Message& from) {
    To to;
    merge_fields(from, to);
    return to;
}

}  // namespace dnvme::model
