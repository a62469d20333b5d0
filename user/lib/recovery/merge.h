// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <string>
#include <vector>

#include "dnvme/v1/records.pb.h"
#include "store/backup.h"

/// Combines copies of different ages into one set of records. Pure.
namespace dnvme::recovery {

/// The copies, by the uuid of their disk. There must be at least one.
using Copies = std::map<std::string, store::Backup>;

struct Merged {
    v1::BackupHeader newest;                    ///< of the copy with the highest revision
    std::map<std::string, v1::Record> records;  ///< by key
    std::vector<std::string> left_out;          ///< see v1::RecoveryReport
};

/// Takes the common records from the newest copy, and each other record from the newest copy that
/// has it. A record is left out if a newer copy would have it if it still existed, or if a newer
/// volume has its name.
Merged merge_copies(const Copies& copies);

}  // namespace dnvme::recovery
