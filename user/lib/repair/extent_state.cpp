// SPDX-License-Identifier: Apache-2.0
#include "repair/extent_state.h"

#include <algorithm>

#include "model/checksums.h"
#include "model/slices.h"
#include "repair/geometry.h"

namespace dnvme::repair {
namespace {

/// A member has failed if a block is still damaged after so many writes.
constexpr int kWritesPerBlock = 3;
constexpr int kProposalsToSettle = 4;

}  // namespace

ExtentState::ExtentState(const LegAccess& access, const Request& request)
    : access_(access), request_(request) {
    result_.reports.resize(access.members.size());
}

void ExtentState::inspect(std::size_t member) {
    MemberIo* io = access_.members[member].io;
    if (io == nullptr || silent_.contains(member))
        return;
    const auto report = io->inspect(request_.extent);
    result_.reports[member] = report ? std::optional(*report) : std::nullopt;
    if (!report) {
        silent_.insert(member);
        result_.outcome.failed.insert(member);
    }
}

std::vector<Place> ExtentState::open_blocks() const {
    std::vector<Place> open;
    for (std::size_t block = 0; block < kExtentBlocks; block++) {
        for (std::size_t member = 0; member < access_.members.size(); member++) {
            const Place place{.member = member, .block = block};
            if (responds(member) && is_damaged(verdict(place)) && !closed_.contains(place))
                open.push_back(place);
        }
    }
    return open;
}

std::vector<Place> ExtentState::examine() {
    spans_.clear();
    for (const std::size_t member : request_.members)
        inspect(member);
    if (!request_.members.empty() && open_blocks().empty())
        return {};
    for (std::size_t member = 0; member < access_.members.size(); member++) {
        if (!request_.members.contains(member))
            inspect(member);
    }
    for (const Place place : open_blocks()) {
        if (const auto tried = attempts_.find(place);
            tried != attempts_.end() && tried->second >= kWritesPerBlock) {
            result_.outcome.failed.insert(place.member);
            skip(place);
        }
    }
    std::vector<Place> open = open_blocks();
    first_open_ = open.empty() ? 0 : open.front().block;
    last_open_ = open.empty() ? 0 : open.back().block;
    return open;
}

/// Each run of adjacent blocks takes one write.
bool ExtentState::write_all() {
    const bool has_writes = !writes_.empty();
    while (!writes_.empty()) {
        const auto [window, first] = writes_.begin()->first;
        std::string run;
        for (Place place = first; auto next = writes_.extract({window, place}); place.block++) {
            run += next.mapped();
            attempts_[place]++;
        }
        if (access_.members[first.member].io->write(window, offset(first.block), run))
            continue;
        result_.outcome.failed.insert(first.member);
        for (std::size_t i = 0; i < run.size() / kBlockBytes; i++)
            skip({.member = first.member, .block = first.block + i});
    }
    return has_writes;
}

std::uint64_t ExtentState::offset(std::size_t block) const {
    return request_.extent * kExtentBytes + block * kBlockBytes;
}

std::optional<std::uint64_t> ExtentState::array_offset(Place place) const {
    return repair::array_offset(access_.shape, place.member, offset(place.block));
}

bool ExtentState::responds(std::size_t member) const {
    return result_.reports[member].has_value();
}

bool ExtentState::is_valid(Place place) const {
    return offset(place.block) < access_.members[place.member].valid_bytes;
}

Verdict ExtentState::verdict(Place place) const {
    return result_.reports[place.member].value().verdicts.at(place.block);
}

bool ExtentState::matches(Place place, std::string_view data) const {
    return verdict(place) <= Verdict::bad &&
           block_crc(data) == result_.reports[place.member].value().crcs.at(place.block);
}

/// A failed read leaves the report in place, so that responds() is constant during a round.
std::optional<std::string> ExtentState::data(Place place) {
    if (verdict(place) == Verdict::unwritten)
        return std::string(kBlockBytes, '\0');
    MemberIo& io = *access_.members[place.member].io;
    std::string block;
    if (place.block < first_open_ || place.block > last_open_) {
        block = io.read(offset(place.block), kBlockBytes).value_or("");
    } else {
        auto [span, is_new] = spans_.try_emplace(place.member);
        if (is_new)
            span->second =
                io.read(offset(first_open_), (last_open_ - first_open_ + 1) * kBlockBytes)
                    .value_or("");
        if (!span->second.empty())
            block = span->second.substr((place.block - first_open_) * kBlockBytes, kBlockBytes);
    }
    if (block.empty() || (verdict(place) == Verdict::good && !matches(place, block)))
        return std::nullopt;
    return block;
}

bool ExtentState::is_settled(Place place, std::string_view data) {
    int& count = proposals_[{place, block_crc(data)}];
    count = access_.is_quiet() ? count + 1 : 0;
    return count >= kProposalsToSettle;
}

std::string ExtentState::disk_of(Place place) const {
    const v1::LogicalDisk& member = access_.leg.members(static_cast<int>(place.member));
    const std::uint64_t at =
        result_.reports.at(place.member).value_or(Report()).place_of(offset(place.block));
    return model::locate(member, model::position_of(member, at))
        .value_or(model::DiskSlice{.disk_uuid = member.disk_uuid()})
        .disk_uuid;
}

void ExtentState::write(Window window, Place place, std::string data) {
    writes_[{window, place}] = std::move(data);
}

void ExtentState::restore(Window window, Place place, std::string data) {
    if (verdict(place) != Verdict::suspect && !attempts_.contains(place))
        result_.outcome.repaired[disk_of(place)]++;
    write(window, place, std::move(data));
}

void ExtentState::lose(Place place) {
    if (const auto at = array_offset(place)) {
        std::set<std::string>& disks = result_.outcome.lost[*at];
        if (responds(place.member) && is_damaged(verdict(place)))
            disks.insert(disk_of(place));
    }
    skip(place);
}

void ExtentState::postpone(Place place) {
    result_.outcome.is_undecided = true;
    skip(place);
}

}  // namespace dnvme::repair
