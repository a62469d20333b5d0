// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <string>

namespace dnvme::model {

/// Finds a record by uuid in one of the maps of a Cluster. Returns null if there is none.
template <class Record>
const Record* find_uuid(const std::map<std::string, Record>& records, const std::string& uuid) {
    for (const auto& [name, record] : records) {
        if (record.uuid() == uuid)
            return &record;
    }
    return nullptr;
}

}  // namespace dnvme::model
