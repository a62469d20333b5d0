// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <string>
#include <vector>

#include "model/find_uuid.h"
#include "operations/intent.h"

/// What a request does with its record after it was written. By then others may have renamed or
/// deleted it, and given its name to another: it is known by its uuid.
namespace dnvme::daemon {

/// For Intent::undo: the record as @p change leaves it, or nothing if it is gone.
template <class Record, class Change>
std::vector<Edit> edit_again(const std::map<std::string, Record>& records, const std::string& uuid,
                             const Change& change) {
    const Record* found = model::find_uuid(records, uuid);
    if (found == nullptr) {
        return {};
    }
    Record record = *found;
    change(record);
    return {record};
}

/// For Intent::finish: shows the record, however it is by then. Errors: not_found.
decltype(Intent::finish) show(const v1::Node& node);
decltype(Intent::finish) show(const v1::Disk& disk);
decltype(Intent::finish) show(const v1::Volume& volume);
decltype(Intent::finish) show(const v1::Host& host);
decltype(Intent::finish) show(const v1::Head& head);

/// Shows it once its owner serves it, for Intent::is_awaited. Errors: conflict (not yet),
/// not_found.
decltype(Intent::finish) show_served(const v1::Volume& volume);

/// For Intent::check_stands: its owner is still that of @p volume. The leader takes it from one
/// that goes offline or cannot serve it. Errors: conflict, not_found.
decltype(Intent::check_stands) check_keeps_owner(const v1::Volume& volume);

}  // namespace dnvme::daemon
