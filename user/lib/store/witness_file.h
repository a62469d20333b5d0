// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <string>
#include <utility>

#include "base/result.h"
#include "store/witness.h"

namespace dnvme::store {

/// Where a node keeps its Witness. Each step of a failover waits for that, so the file has room for
/// further ones: JSON objects that begin on a block each, with zeros behind them. The last one that
/// is whole counts. To fill a block that is there takes one write and no commit of the file system.
/// For one thread at a time.
class WitnessFile {
  public:
    static constexpr std::size_t kBlockBytes = 4096;
    /// When it is full, another one replaces it.
    static constexpr std::size_t kBytes = 64 * kBlockBytes;

    explicit WitnessFile(std::string path) : path_(std::move(path)) {}

    /// A file that does not exist is a witness that saw nothing. Errors: precondition (damaged),
    /// internal.
    [[nodiscard]] Result<Witness> read() const;
    /// Whole or not at all, durable on return. Errors: no_space, internal.
    Status write(const Witness& witness);

  private:
    [[nodiscard]] bool append(const std::string& blocks) const;

    std::string path_;
    /// Where its zeros begin. Nothing is added to a file that this object has not made.
    std::size_t used_ = kBytes;
};

}  // namespace dnvme::store
