// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include <google/protobuf/map.h>
#include <google/protobuf/repeated_field.h>

#include "base/result.h"

namespace dnvme::daemon {

using Labels = google::protobuf::Map<std::string, std::string>;

/// Labels that rules of placement can name. Errors: invalid (a key or value that is empty or has a
/// blank, '=', '!' or ',' in it; key "node", which is the node's name).
Status check_labels(const Labels& labels);

/// Takes the keys @p remove away from @p labels, and adds @p set or gives them these values. @p of:
/// whose they are, "node 'n1'". Errors: as check_labels(), invalid (a key is in both), not_found (a
/// key to be removed is not there: it is most likely misspelt).
Status change_labels(Labels& labels, const std::string& of, const Labels& set,
                     const google::protobuf::RepeatedPtrField<std::string>& remove);

}  // namespace dnvme::daemon
