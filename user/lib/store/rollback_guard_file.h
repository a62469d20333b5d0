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
/// objects that each start on a block boundary and are padded with zeros. The first object is a
/// whole guard, and the others are patches. Filling a preallocated block takes one write and no
/// file system journal commit.
class RollbackGuardFile {
  public:
    static constexpr std::size_t kBlockBytes = 4096;
    /// The smallest file size. At least half of a new file is free, so the cost of replacing a full
    /// file is spread over many patches.
    static constexpr std::size_t kBytes = 64 * kBlockBytes;

    explicit RollbackGuardFile(std::string path) : path_(std::move(path)) {}

    /// A missing file yields an empty guard. Errors: precondition (the file is damaged), internal.
    [[nodiscard]] Result<RollbackGuard> read() const;
    /// Replaces the file, atomically and durably. Errors: no_space, internal.
    Status write(const RollbackGuard& guard);
    /// Adds a patch (see apply_patch()) durably. Returns false if write() is needed instead.
    [[nodiscard]] bool append(const RollbackGuard& patch);

  private:
    std::string path_;
    /// The unused space. This object appends only to a file that it has created.
    std::size_t used_ = 0;
    std::size_t size_ = 0;
};

}  // namespace dnvme::store
