// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <vector>

#include "repair/extent.h"

namespace dnvme::repair {

/// A block of one member, counted from the start of the extent.
struct Place {
    std::size_t member = 0;
    std::size_t block = 0;

    auto operator<=>(const Place&) const = default;
};

/// The state of repair_extent(). In each round, it examines the members, lets the rules decide
/// about the open blocks, and writes. The next round verifies those writes.
class ExtentState {
  public:
    ExtentState(const LegAccess& access, const Request& request);

    /// Starts a round. Returns the damaged blocks that are not decided yet.
    std::vector<Place> examine();
    /// Ends a round. Returns false if it has written nothing.
    bool write_all();
    ExtentResult finish() && { return std::move(result_); }

    [[nodiscard]] const LegAccess& leg() const { return access_; }
    [[nodiscard]] const Request& request() const { return request_; }
    Outcome& outcome() { return result_.outcome; }
    [[nodiscard]] std::uint64_t offset(std::size_t block) const;
    [[nodiscard]] std::optional<std::uint64_t> array_offset(Place place) const;

    [[nodiscard]] bool responds(std::size_t member) const;
    /// Whether md relies on this block.
    [[nodiscard]] bool is_valid(Place place) const;
    /// The next two need a member that responds.
    [[nodiscard]] Verdict verdict(Place place) const;
    [[nodiscard]] bool matches(Place place, std::string_view data) const;
    /// The data of a block, damaged or not. Not set if the member fails, or if a good block has
    /// been written since its report.
    std::optional<std::string> data(Place place);

    /// Whether @p data was proposed for @p place in several rounds, and no gate holds I/O. It is
    /// then not the result of a write that has reached only some members.
    bool is_settled(Place place, std::string_view data);

    /// Queues a write. restore() counts the block as repaired, unless it is suspect.
    void write(Window window, Place place, std::string data);
    void restore(Window window, Place place, std::string data);
    /// Records the data at @p place as lost, if it is not parity. The block is not examined again.
    void lose(Place place);
    /// Stops examining the block, and leaves the outcome undecided.
    void postpone(Place place);
    /// Stops examining the block.
    void skip(Place place) { closed_.insert(place); }

  private:
    [[nodiscard]] std::string disk_of(Place place) const;
    void inspect(std::size_t member);
    [[nodiscard]] std::vector<Place> open_blocks() const;

    const LegAccess& access_;
    const Request& request_;
    ExtentResult result_;
    std::set<std::size_t> silent_;  ///< the members whose inspection has failed
    std::set<Place> closed_;
    std::map<Place, int> attempts_;
    std::map<std::tuple<Place, std::uint32_t>, int> proposals_;  ///< by the CRC of the data

    // Of the current round.
    std::size_t first_open_ = 0;
    std::size_t last_open_ = 0;
    std::map<std::size_t, std::string> spans_;  ///< by member: the data between those two blocks
    std::map<std::tuple<Window, Place>, std::string> writes_;
};

}  // namespace dnvme::repair
