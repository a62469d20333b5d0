// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <ranges>
#include <string>

#include "dnvme/v1/records.pb.h"

/// Online move of a member to another place. Pure.
///
/// The member stays in use until its data has been copied to its successor
/// (v1::LogicalDisk.successor), so the leg keeps its redundancy. The successor then takes its place
/// and its gates.
namespace dnvme::model {

/// Whether the writes of @p member must also go to its successor.
inline bool is_copying(const v1::LogicalDisk& member) {
    return member.successor().sync() == v1::LogicalDisk::REBUILDING;
}

/// Whether any member of @p leg has a successor.
bool is_moving(const v1::Leg& leg);

/// The uuid that names the member gates of @p member.
inline const std::string& gate_uuid(const v1::LogicalDisk& member) {
    return member.gate_uuid().empty() ? member.uuid() : member.gate_uuid();
}

/// Replaces @p member by its successor, which has all its data. Precondition: it has one.
void end_move(v1::LogicalDisk& member);
/// Replaces @p member by its successor, which must be rebuilt from the other members.
/// Precondition: it has one.
void end_move_unfinished(v1::LogicalDisk& member);
/// Ends the move, if any, of a member that has just become stale. A move to another place is
/// completed by a rebuild. A conversion is undone unless the member has errors, because its
/// successor is on the same node and the member needs only the writes that it misses.
void end_move_of_stale(v1::LogicalDisk& member);
/// Whether the successor of @p member only gives it checksums.
inline bool is_converting(const v1::LogicalDisk& member) {
    return !member.checksums() && member.successor().checksums();
}

/// Visits each member of a leg, and after it its successor.
class LogicalDiskIterator {
  public:
    using value_type = v1::LogicalDisk;
    using difference_type = std::ptrdiff_t;

    LogicalDiskIterator() = default;
    LogicalDiskIterator(const v1::Leg& leg, int member) : leg_(&leg), member_(member) {}

    const v1::LogicalDisk& operator*() const {
        return at_successor_ ? leg_->members(member_).successor() : leg_->members(member_);
    }
    LogicalDiskIterator& operator++() {
        at_successor_ = !at_successor_ && leg_->members(member_).has_successor();
        member_ += at_successor_ ? 0 : 1;
        return *this;
    }
    LogicalDiskIterator operator++(int) {
        const LogicalDiskIterator before = *this;
        ++*this;
        return before;
    }
    bool operator==(const LogicalDiskIterator&) const = default;

  private:
    const v1::Leg* leg_ = nullptr;
    int member_ = 0;
    bool at_successor_ = false;
};

/// Everything of a leg that occupies disk space, can be exported and must be fenced: its members
/// and their successors. Redundancy depends on the members alone. The leg must outlive this object.
class LogicalDisks {
  public:
    explicit LogicalDisks(const v1::Leg& leg) : leg_(&leg) {}

    [[nodiscard]] LogicalDiskIterator begin() const { return {*leg_, 0}; }
    [[nodiscard]] LogicalDiskIterator end() const { return {*leg_, leg_->members_size()}; }

  private:
    const v1::Leg* leg_;
};
static_assert(std::ranges::forward_range<LogicalDisks>);

/// Calls @p change for each member of @p leg and each successor.
template <class Change>
void change_logical_disks(v1::Leg& leg, const Change& change) {
    for (v1::LogicalDisk& member : *leg.mutable_members()) {
        change(member);
        if (member.has_successor())
            change(*member.mutable_successor());
    }
}

}  // namespace dnvme::model
