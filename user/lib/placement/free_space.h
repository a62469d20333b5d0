// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

namespace dnvme::plan::placement {

/// Slices start at multiples of this many bytes.
inline constexpr std::uint64_t kAlignment = 1ULL << 20;

/// A half-open byte range of a disk.
struct Extent {
    std::uint64_t begin = 0;
    std::uint64_t end = 0;

    [[nodiscard]] std::uint64_t size() const { return end - begin; }
    bool operator==(const Extent&) const = default;
};

/// Expands an extent to multiples of kAlignment.
Extent whole_units(Extent extent);

/// The free space of a disk, in units of kAlignment. A partly used unit counts as allocated. A
/// value type.
class FreeSpace {
  public:
    FreeSpace() = default;
    /// Starts with all of @p whole free, except for partial units at its ends.
    explicit FreeSpace(Extent whole);

    /// Total free bytes, and the size of the largest free extent.
    [[nodiscard]] std::uint64_t total() const { return total_; }
    [[nodiscard]] std::uint64_t largest() const { return largest_; }
    [[nodiscard]] std::uint64_t capacity() const { return whole_.size(); }
    /// The free extents, in ascending order.
    [[nodiscard]] const std::vector<Extent>& gaps() const { return gaps_; }
    [[nodiscard]] bool fits(std::uint64_t size) const { return size <= largest_; }
    /// Returns how many slices of @p size bytes still fit. @p size must not be 0.
    [[nodiscard]] std::uint64_t slices(std::uint64_t size) const;

    /// Returns the start of the first free extent that can hold @p size bytes.
    [[nodiscard]] std::optional<std::uint64_t> first_fit(std::uint64_t size) const;
    /// Whether @p slice is within the disk and fully allocated.
    [[nodiscard]] bool is_taken(Extent slice) const;

    /// Allocates by first fit and returns the offset. Returns nullopt, without a change, if nothing
    /// fits.
    std::optional<std::uint64_t> take_first(std::uint64_t size);
    /// Allocates @p slice. Returns false, without a change, unless all of it was free.
    [[nodiscard]] bool take(Extent slice);
    /// Frees @p slice. Returns false, without a change, unless it was allocated.
    [[nodiscard]] bool give_back(Extent slice);

  private:
    /// Returns the index of the first gap that ends after @p offset.
    [[nodiscard]] std::size_t gap_behind(std::uint64_t offset) const;
    void cut(std::size_t gap, Extent slice);
    void measure();

    Extent whole_;
    std::vector<Extent> gaps_;  ///< sorted, non-empty and non-adjacent
    std::uint64_t total_ = 0;
    std::uint64_t largest_ = 0;
};

}  // namespace dnvme::plan::placement
