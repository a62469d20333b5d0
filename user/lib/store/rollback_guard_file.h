// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <string>
#include <utility>

#include "base/result.h"
#include "store/rollback_guard.h"

namespace dnvme::store {

/// The file that stores a node's RollbackGuard. Not thread-safe.
///
/// Every step of a failover waits for a write to this file, so it is preallocated. It holds JSON
/// objects that each start on a block boundary and are padded with zeros. The last complete object
/// is the valid one. Filling a preallocated block takes one write and no file system journal
/// commit.
class RollbackGuardFile {
  public:
    static constexpr std::size_t kBlockBytes = 4096;
    /// The file size. A full file is replaced by a new one.
    static constexpr std::size_t kBytes = 64 * kBlockBytes;

    explicit RollbackGuardFile(std::string path) : path_(std::move(path)) {}

    /// A missing file yields an empty guard. Errors: precondition (the file is damaged), internal.
    [[nodiscard]] Result<RollbackGuard> read() const;
    /// Writes atomically and durably. Errors: no_space, internal.
    Status write(const RollbackGuard& guard);

  private:
    [[nodiscard]] bool append(const std::string& blocks) const;

    std::string path_;
    /// Offset of the unused space. This object appends only to a file that it has created.
    std::size_t used_ = kBytes;
};

}  // namespace dnvme::store
