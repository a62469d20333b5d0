// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <string>
#include <vector>

#include "model/find_uuid.h"
#include "operations/intent.h"

/// Callbacks that use the record of a request after it was written. They find the record by uuid,
/// because another request may have renamed or deleted it and reused its name.
namespace dnvme::daemon {

/// For Intent::undo: returns the record with @p change applied, or no edit if it was deleted.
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

/// For Intent::finish: returns the current view of the object. Errors: not_found.
decltype(Intent::finish) show(const v1::Node& node);
decltype(Intent::finish) show(const v1::Disk& disk);
decltype(Intent::finish) show(const v1::Volume& volume);
decltype(Intent::finish) show(const v1::Host& host);
decltype(Intent::finish) show(const v1::Head& head);

/// Like show(), but succeeds only when the owner serves the volume. For use with
/// Intent::is_awaited. Errors: conflict (not served yet), not_found.
decltype(Intent::finish) show_served(const v1::Volume& volume);

/// For Intent::check_stands: checks that the owner is still the one in @p volume. The leader
/// replaces an owner that goes offline or cannot serve the volume. Errors: conflict, not_found.
decltype(Intent::check_stands) check_keeps_owner(const v1::Volume& volume);

}  // namespace dnvme::daemon
