// SPDX-License-Identifier: Apache-2.0
#include <algorithm>

#include <absl/strings/str_join.h>

#include "repair/parity.h"
#include "repair/rules.h"

namespace dnvme::repair {
namespace {

using Members = std::vector<std::size_t>;

Members united(Members first, const Members& second) {
    first.insert(first.end(), second.begin(), second.end());
    return first;
}

/// The steps are tried in the order of decide(). Each returns true if it has dealt with the row for
/// this round.
class RowRule {
  public:
    RowRule(ExtentState& state, std::size_t block)
        : state_(state),
          block_(block),
          equations_(parity_equations(state.leg().shape, state.offset(block))) {}

    void decide() {
        if (!read_row() || damaged_.empty() || restore_by_checksum() || accept_consistent() ||
            wait_for_silent() || restore_by_parity() || accept_suspects())
            return;
        lose();
    }

  private:
    [[nodiscard]] Place at(std::size_t member) const { return {.member = member, .block = block_}; }
    [[nodiscard]] Verdict verdict(std::size_t member) const { return state_.verdict(at(member)); }
    [[nodiscard]] bool awaits_resync() const {
        return state_.offset(block_) >= state_.leg().resync_offset;
    }
    [[nodiscard]] bool holds_data(std::size_t member) const {
        return state_.array_offset(at(member)).has_value();
    }

    /// Returns false if the row has changed since the reports. A damaged block that md does not
    /// rely on is left to the rebuild.
    bool read_row() {
        for (std::size_t member = 0; member < state_.leg().members.size(); member++) {
            const bool responds = state_.responds(member);
            const bool is_intact = responds && !is_damaged(verdict(member));
            const auto data = responds ? state_.data(at(member)) : std::string(kBlockBytes, '\0');
            if (!data)
                return false;
            row_.push_back(*data);
            if (responds && state_.is_valid(at(member))) {
                if (!is_intact)
                    damaged_.push_back(member);
                continue;
            }
            missing_.push_back(member);
            has_silent_ |= state_.is_valid(at(member));
            state_.skip(at(member));
            if (!is_intact)
                unreadable_.push_back(member);
        }
        std::ranges::copy_if(damaged_, std::back_inserter(suspects_), [this](std::size_t member) {
            return verdict(member) == Verdict::suspect;
        });
        return true;
    }

    /// A checksum proves a result, so any data may be tried: that of suspect blocks, and that of a
    /// member that is being rebuilt.
    bool restore_by_checksum() {
        Members certain = damaged_;
        std::erase_if(certain,
                      [this](std::size_t member) { return verdict(member) == Verdict::suspect; });
        for (const Members& erased : {united(damaged_, missing_), united(damaged_, unreadable_),
                                      united(certain, missing_), united(certain, unreadable_)}) {
            if (erased.size() > equations_.size())
                continue;
            Row solved = reconstructed(equations_, row_, erased);
            for (const std::size_t member : certain) {
                if (state_.matches(at(member), solved[member])) {
                    state_.restore(Window::repair, at(member), std::move(solved[member]));
                    return true;
                }
            }
        }
        return false;
    }

    bool accept_consistent() {
        if (suspects_ != damaged_ || !missing_.empty() || !is_consistent(equations_, row_))
            return false;
        for (const std::size_t member : suspects_)
            state_.write(Window::repair, at(member), row_[member]);
        return true;
    }

    bool wait_for_silent() {
        for (const std::size_t member : has_silent_ ? damaged_ : Members())
            state_.postpone(at(member));
        return has_silent_;
    }

    /// Whether the block that parity gives for @p member may be stored without a checksum that
    /// confirms it. Data that contradicts its checksum may not, unless it is a marker, or
    /// the member has the same data and only its checksum is wrong.
    [[nodiscard]] bool is_plausible(std::size_t member, std::string_view solved) const {
        const auto offset = state_.array_offset(at(member));
        if (!offset)
            return std::ranges::none_of(damaged_, [this](auto one) { return holds_data(one); });
        return solved == row_[member] || state_.leg().marker.is_in(solved, *offset) ||
               (verdict(member) != Verdict::bad && !awaits_resync());
    }

    bool restore_by_parity() {
        const Members erased = united(damaged_, missing_);
        if (erased.size() > equations_.size())
            return false;
        Row solved = reconstructed(equations_, row_, erased);
        for (const std::size_t member : damaged_) {
            if (verdict(member) != Verdict::bad && solved[member] == row_[member]) {
                state_.restore(Window::repair, at(member), row_[member]);
                return true;
            }
        }
        // After a crash, md recomputes parity from the suspect blocks.
        if (awaits_resync() && !suspects_.empty())
            return false;
        if (!state_.is_settled(at(damaged_.front()), solved[damaged_.front()]))
            return true;
        for (const std::size_t member : damaged_) {
            if (is_plausible(member, solved[member])) {
                state_.restore(Window::replace, at(member), std::move(solved[member]));
                return true;
            }
        }
        return false;
    }

    bool accept_suspects() {
        for (const std::size_t member : suspects_) {
            state_.outcome().recomputed += holds_data(member) ? 1 : 0;
            state_.write(Window::repair, at(member), row_[member]);
        }
        return !suspects_.empty();
    }

    void lose() {
        // A partial rebuild could skip this row, and leave a block that contradicts the markers.
        const bool is_blocked = std::ranges::any_of(missing_, [this](std::size_t member) {
            return state_.leg().leg.members(static_cast<int>(member)).bitmap_covers();
        });
        const bool is_awaited = state_.request().awaited.contains(block_);
        if (is_awaited && is_blocked) {
            state_.outcome().needs_full_rebuild = true;
            state_.outcome().is_undecided = true;
        } else if (is_awaited && !write_markers()) {
            return;
        }
        for (const std::size_t member : united(damaged_, missing_))
            state_.lose(at(member));
    }

    /// Returns false if the row may still be half written.
    bool write_markers() {
        Row marked = marked_row();
        if (!state_.is_settled(at(damaged_.front()), absl::StrJoin(marked, "")))
            return false;
        state_.outcome().needs_new_parity |= !is_consistent(equations_, marked);
        for (const std::size_t member : damaged_)
            state_.write(Window::replace, at(member), std::move(marked[member]));
        return true;
    }

    /// A row that differs only in the damaged blocks, and in which all lost data is marked. md may
    /// have read the good blocks already, so they must stay. Up to two lost blocks follow from
    /// parity. Each of them gets a slot, and that slot of one damaged block is chosen so that the
    /// marker results.
    [[nodiscard]] Row marked_row() const {
        Members lost = damaged_;
        std::ranges::stable_partition(lost, [this](auto member) { return !holds_data(member); });
        lost = united(missing_, lost);
        const std::size_t chosen = lost.back();
        const Members derived(
            lost.begin(), lost.begin() + std::min(std::ssize(equations_), std::ssize(lost) - 1));
        Row row = row_;
        for (const std::size_t member : lost) {
            if (const auto offset = state_.array_offset(at(member)))
                row[member] = state_.leg().marker.block_at(*offset);
        }
        for (std::size_t i = 0; i < derived.size(); i++) {
            Members erased = derived;
            erased[i] = chosen;
            if (holds_data(derived[i]))
                Marker::copy_slot(1 + i, reconstructed(equations_, row, erased)[chosen],
                                  row[chosen]);
        }
        return reconstructed(equations_, row, derived);
    }

    ExtentState& state_;
    const std::size_t block_;
    const std::vector<Equation> equations_;
    Row row_;
    Members damaged_;          ///< md relies on them
    Members suspects_;         ///< a part of those
    Members missing_;          ///< they do not respond, or md does not rely on them
    Members unreadable_;       ///< the part of those that has no intact block
    bool has_silent_ = false;  ///< md relies on a member that does not respond
};

}  // namespace

void decide_row(ExtentState& state, std::size_t block) {
    RowRule(state, block).decide();
}

}  // namespace dnvme::repair
