// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <random>

namespace dnvme::torture {

/// Which blocks a load goes to, counted from its first one. Pure.
///
/// A write destroys the evidence: what its block held, be it lost or late, is found only by a read
/// before it. So writers follow the readers.
class BlockChoice {
  public:
    /// @p hot_percent of all I/O goes to every eighth of @p blocks, and so to all legs of a stripe.
    /// Of what was read, the last @p readers blocks are kept for the writers.
    BlockChoice(std::uint64_t blocks, unsigned hot_percent, std::size_t readers, std::uint64_t seed)
        : blocks_(blocks), hot_percent_(hot_percent), readers_(readers), random_(seed) {}

    std::uint64_t to_read();
    void was_read(std::uint64_t block);
    /// One that was just read; or any, since writes go on while reads have no answer.
    std::uint64_t to_write();

  private:
    std::uint64_t blocks_;
    unsigned hot_percent_;
    std::size_t readers_;
    std::mt19937_64 random_;
    std::deque<std::uint64_t> read_;  ///< the oldest first
};

}  // namespace dnvme::torture
