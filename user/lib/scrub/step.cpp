// SPDX-License-Identifier: Apache-2.0
#include "scrub/step.h"

#include <algorithm>
#include <functional>
#include <map>
#include <optional>
#include <set>

#include <fmt/format.h>

#include "model/checksums.h"
#include "model/growth.h"
#include "model/layout.h"
#include "model/redundancy.h"
#include "model/sectors.h"
#include "model/slices.h"
#include "model/sparse.h"
#include "plan/layers/raid/raid.h"
#include "repair/geometry.h"
#include "repair/xts.h"
#include "scrub/compare.h"
#include "scrub/findings.h"
#include "scrub/thin_metadata.h"

namespace dnvme::scrub {
namespace {

using model::kRaidChunk;

/// A suspect block is read again: first without disturbing the hosts, which eliminates most writes
/// in flight, and then after draining. Repetition defeats a host that alternates between contents.
constexpr int kPlainRereads = 2;
constexpr int kDrainedRereads = 3;

/// The same range, within one chunk, on adjacent members that must be consistent.
struct Extent {
    std::size_t first_member = 0;
    std::size_t members = 0;
    std::uint64_t offset = 0;  ///< from the start of each member
    std::size_t size = 0;
    std::optional<std::uint64_t> metadata_block;  ///< given for one block of pool metadata
    std::optional<std::uint64_t> data_block{};    ///< given for a part of a block of pool data
};

/// A faulty block, with hashes of what each member held.
struct Symptom {
    Fault fault;
    std::vector<std::size_t> hashes;

    bool operator==(const Symptom&) const = default;
};
/// By offset in the extent.
using Symptoms = std::map<std::size_t, Symptom>;

struct Suspect {
    Extent extent;
    Symptoms symptoms;
};

/// The data of one member in an extent.
struct Content {
    std::string bytes;
    std::vector<bool> unreadable;  ///< for each block
};

/// The allocations of a pool from block `from` on.
struct Lookup {
    std::uint64_t from = 0;
    Allocations found;
};

using Reports = std::vector<std::optional<repair::Report>>;

/// An extent without data costs only a round trip. This is its share of the rate limit.
constexpr std::uint64_t kUnwrittenExtentCost = 16 * kBlock;

/// Whether the checksums of the chunk at @p offset show that the members of one mirror or stripe
/// disagree. A CRC is affine, so the CRCs of a stripe obey its equation for P. A chunk with a lost
/// block is not compared.
bool checksums_differ(const model::Shape& shape, std::span<const Reports::value_type> reports,
                      std::uint64_t offset) {
    static const std::uint32_t of_zeroes = repair::block_crc(std::string(kBlock, '\0'));
    const bool has_parity = model::has_parity(shape.redundancy);
    const auto p =
        has_parity ? repair::parity_equations(shape, offset).front() : repair::Equation();
    const std::size_t first = offset % repair::kExtentBytes / kBlock;
    bool differ = false;
    for (std::size_t block = first; block < first + kRaidChunk / kBlock; block++) {
        std::uint32_t sum = 0;
        for (std::size_t i = 0; i < reports.size(); i++) {
            if (repair::is_damaged(reports[i].value().verdicts.at(block)))
                return false;
            const std::uint32_t crc = reports[i].value().crcs.at(block);
            if (has_parity)
                sum ^= p[i] == 0 ? 0 : crc ^ of_zeroes;
            else
                sum |= crc ^ reports[0].value().crcs.at(block);
        }
        differ |= sum != 0;
    }
    return differ;
}

void advance_to_next_leg(v1::ScrubPass& pass) {
    pass.set_leg(pass.leg() + 1);
    pass.clear_in_data();
    pass.clear_position_bytes();
}

class LegScan {
  public:
    LegScan(const Step& step, LegIo& io, const repair::LegAccess* checksums)
        : step_(step),
          io_(io),
          checksums_(checksums),
          areas_(model::pool_areas(step.leg)),
          pass_(step.pass),
          read_bytes_(step.members.size()) {}

    Result<Progress> run() {
        Status done = scan();
        if (done = done.and_then([this] { return confirm_suspects(); }); !done)
            return pass(done.error());
        for (const Suspect& suspect : suspects_) {
            for (const auto& [at, symptom] : suspect.symptoms)
                report(suspect.extent, at, symptom.fault);
        }
        return Progress{
            .pass = pass_, .read_bytes = std::ranges::max(read_bytes_), .repairs = repairs_};
    }

  private:
    [[nodiscard]] bool has_budget() const {
        return std::ranges::max(read_bytes_) < step_.budget_bytes;
    }
    [[nodiscard]] Result<Extent> pool_extent(bool is_data, std::uint64_t offset) const;
    [[nodiscard]] std::optional<Fault> compare(const Extent& extent, const Blocks& blocks) const;

    Status scan();
    Status scan_checksums();
    Status compare_checksums(const Reports& reports, std::uint64_t offset);
    Status check_if_used(std::uint64_t array_offset);
    Result<bool> is_used(bool is_data, std::uint64_t block);
    Status scan_stripes();
    Status scan_pool();
    Status scan_allocations(const Allocations& allocations);
    Status check(const Extent& extent);
    Status confirm_suspects();
    Status drop_unmapped_suspects();
    Status reread(Suspect& suspect);
    Result<Symptoms> examine(const Extent& extent);
    Result<Content> read_raw(std::size_t member, const Extent& extent);
    Result<Content> read_member(std::size_t member, const Extent& extent);
    Result<std::string> read_metadata(std::uint64_t number);
    void report(const Extent& extent, std::size_t at, const Fault& fault);
    void report_damaged_metadata();
    [[nodiscard]] std::pair<std::string, std::uint64_t> locate(std::size_t member,
                                                               std::uint64_t offset) const;

    const Step& step_;
    LegIo& io_;
    const repair::LegAccess* checksums_;
    const model::PoolAreas areas_;
    v1::ScrubPass pass_;
    std::vector<std::uint64_t> read_bytes_;  ///< by member
    std::vector<Suspect> suspects_;
    repair::Outcome repairs_;
    Reports reports_;  ///< of the current extent, if the members have checksums
    std::optional<Lookup> data_lookup_;
    std::optional<Lookup> metadata_lookup_;
};

Status LegScan::scan() {
    if (checksums_ != nullptr)
        return scan_checksums();
    return model::has_parity(step_.redundancy) ? scan_stripes() : scan_pool();
}

/// Each member verifies its extents on its own node, and sends only a report.
Status LegScan::scan_checksums() {
    const std::uint64_t size = model::span_bytes(step_.leg);
    pass_.set_in_data(true);
    while (pass_.position_bytes() < size && has_budget()) {
        const std::uint64_t extent = pass_.position_bytes() / repair::kExtentBytes;
        const auto [outcome, reports] = repair::repair_extent(*checksums_, {.extent = extent});
        repairs_.add(outcome);
        reports_ = reports;
        for (std::size_t i = 0; i < reports.size(); i++) {
            if (!reports[i] || outcome.is_undecided)
                return fail(Code::unavailable, "a member does not respond");
            const auto written =
                repair::kBlockBytes *
                (repair::kExtentBlocks - static_cast<std::size_t>(std::ranges::count(
                                             reports[i]->verdicts, repair::Verdict::unwritten)));
            read_bytes_[i] += written == 0 ? kUnwrittenExtentCost : repair::kExtentBytes;
            pass_.set_checked_bytes(pass_.checked_bytes() + written);
        }
        for (std::uint64_t at = 0; at < repair::kExtentBytes; at += kRaidChunk) {
            if (Status compared = compare_checksums(reports, extent * repair::kExtentBytes + at);
                !compared)
                return compared;
        }
        for (const std::size_t member : outcome.failed)
            report({.first_member = member,
                    .members = 1,
                    .offset = extent * repair::kExtentBytes,
                    .size = kBlock,
                    .metadata_block = {}},
                   0, {.kind = v1::ScrubFinding::UNREADABLE, .members = {0}});
        pass_.set_position_bytes((extent + 1) * repair::kExtentBytes);
    }
    if (pass_.position_bytes() >= size)
        advance_to_next_leg(pass_);
    return {};
}

/// Intact members can still disagree, for example after the write hole. The data of the chunk at
/// @p offset is compared only if the checksums suggest that.
Status LegScan::compare_checksums(const Reports& reports, std::uint64_t offset) {
    const model::Shape& shape = checksums_->shape;
    if (repair::is_raid_metadata(shape, offset))
        return {};
    const std::size_t group = step_.redundancy == v1::REDUNDANCY_RAID10 ? 2 : reports.size();
    for (std::size_t first = 0; first < reports.size(); first += group) {
        if (!checksums_differ(shape, std::span(reports).subspan(first, group), offset))
            continue;
        const Status checked =
            model::has_parity(step_.redundancy)
                ? check({.members = group,
                         .offset = offset,
                         .size = kRaidChunk,
                         .metadata_block = {}})
                : check_if_used(repair::array_offset(shape, first, offset).value());
        if (!checked)
            return checked;
    }
    return {};
}

/// Compares the copies of the chunk at this offset of the array. In a converted mirror, they differ
/// wherever the pool has allocated nothing.
Status LegScan::check_if_used(std::uint64_t array_offset) {
    for (const bool is_data : {false, true}) {
        const auto start = model::offset_in(is_data ? areas_.data : areas_.metadata, array_offset);
        const std::uint64_t unit = is_data ? step_.leg.pool_block_bytes() : kBlock;
        for (std::uint64_t at = 0; start && at < kRaidChunk; at += unit) {
            Status done = is_used(is_data, (*start + at) / unit).and_then([&](bool used) {
                return used ? pool_extent(is_data, *start + at)
                                  .and_then(std::bind_front(&LegScan::check, this))
                            : Status();
            });
            if (!done)
                return done;
        }
    }
    return {};
}

Result<bool> LegScan::is_used(bool is_data, std::uint64_t block) {
    std::optional<Lookup>& last = is_data ? data_lookup_ : metadata_lookup_;
    if (!last || block < last->from || block >= last->found.next.value_or(UINT64_MAX)) {
        const ReadMetadata read = std::bind_front(&LegScan::read_metadata, this);
        auto found = is_data ? used_data(read, block) : used_metadata(read, block);
        if (!found)
            return pass(found.error());
        last = {.from = block, .found = *std::move(found)};
    }
    return std::ranges::binary_search(last->found.blocks, block);
}

/// Parity covers unallocated blocks too, and a rebuild depends on them, so all stripes count.
Status LegScan::scan_stripes() {
    const std::uint64_t size = step_.leg.members(0).size_bytes() - plan::kRaidMetadata;
    pass_.set_in_data(true);
    while (pass_.position_bytes() < size && has_budget()) {
        const Extent stripe{.first_member = 0,
                            .members = step_.members.size(),
                            .offset = plan::kRaidMetadata + pass_.position_bytes(),
                            .size = kRaidChunk,
                            .metadata_block = {}};
        if (Status checked = check(stripe); !checked)
            return checked;
        pass_.set_position_bytes(pass_.position_bytes() + kRaidChunk);
    }
    if (pass_.position_bytes() >= size)
        advance_to_next_leg(pass_);
    return {};
}

Status LegScan::scan_pool() {
    const ReadMetadata read = std::bind_front(&LegScan::read_metadata, this);
    while (pass_.leg() == step_.pass.leg() && has_budget()) {
        const std::uint64_t position = pass_.position_bytes();
        const auto allocations = pass_.in_data()
                                     ? used_data(read, position / step_.leg.pool_block_bytes())
                                     : used_metadata(read, position / kBlock);
        if (Status scanned =
                allocations.and_then(std::bind_front(&LegScan::scan_allocations, this));
            !scanned)
            return scanned;
    }
    return {};
}

/// Always advances the position, even if the lookup has used up the budget.
Status LegScan::scan_allocations(const Allocations& allocations) {
    const std::uint64_t block_size = pass_.in_data() ? step_.leg.pool_block_bytes() : kBlock;
    const std::uint64_t from = pass_.position_bytes();
    for (const std::uint64_t block : allocations.blocks) {
        for (std::uint64_t at = std::max(from, block * block_size);
             at < (block + 1) * block_size;) {
            if (pass_.position_bytes() != from && !has_budget())
                return {};
            const auto extent = pool_extent(pass_.in_data(), at);
            if (Status checked = extent.and_then(std::bind_front(&LegScan::check, this)); !checked)
                return checked;
            at += extent->size;
            pass_.set_position_bytes(at);
        }
    }
    if (allocations.damaged)
        report_damaged_metadata();
    pass_.set_position_bytes(allocations.next.value_or(0) * block_size);
    if (!allocations.next && pass_.in_data())
        advance_to_next_leg(pass_);
    else if (!allocations.next)
        pass_.set_in_data(true);
    return {};
}

/// The copies of one chunk of the pool's data device, or of one block of its metadata device.
Result<Extent> LegScan::pool_extent(bool is_data, std::uint64_t offset) const {
    const auto in_array = model::locate(is_data ? areas_.data : areas_.metadata, offset);
    if (!in_array)
        return fail(Code::unavailable, "the pool is larger than its record says");
    Extent extent{.first_member = 0,
                  .members = step_.members.size(),
                  .offset = *in_array,
                  .size = is_data ? kRaidChunk : kBlock,
                  .metadata_block = is_data ? std::nullopt : std::optional(offset / kBlock)};
    if (is_data)
        extent.data_block = offset / step_.leg.pool_block_bytes();
    if (step_.redundancy == v1::REDUNDANCY_RAID10) {
        const std::uint64_t pairs = step_.members.size() / 2;
        const std::uint64_t chunk = *in_array / kRaidChunk;
        extent.first_member = 2 * (chunk % pairs);
        extent.members = 2;
        extent.offset = chunk / pairs * kRaidChunk + *in_array % kRaidChunk;
    }
    extent.offset += model::has_raid(step_.redundancy) ? plan::kRaidMetadata : 0;
    return extent;
}

Result<std::string> LegScan::read_metadata(std::uint64_t number) {
    const auto extent = pool_extent(false, number * kBlock);
    if (!extent)
        return pass(extent.error());
    for (std::size_t i = 0; i < extent->members; i++) {
        auto copy = read_member(extent->first_member + i, *extent);
        if (!copy)
            return pass(copy.error());
        if (!copy->unreadable[0] && is_valid_metadata(copy->bytes, number))
            return std::move(copy->bytes);
    }
    return std::string();
}

/// Only metadata is decrypted, because it is parsed. Data is compared as ciphertext.
Result<Content> LegScan::read_member(std::size_t member, const Extent& extent) {
    auto content = read_raw(member, extent);
    if (!content || !extent.metadata_block || !step_.leg.has_key())
        return content;
    const auto offset = model::locate(areas_.metadata, *extent.metadata_block * kBlock);
    return repair::crypt_sectors(repair::Direction::decrypt, step_.key, model::sector_of(step_.leg),
                                 offset.value(), content->bytes)
        .map([&] { return *std::move(content); });
}

/// A block counts as unreadable only while the member answers other reads.
Result<Content> LegScan::read_raw(std::size_t member, const Extent& extent) {
    Content content{.bytes = std::string(extent.size, '\0'),
                    .unreadable = std::vector<bool>(extent.size / kBlock)};
    read_bytes_[member] += extent.size;
    if (io_.read(member, extent.offset, content.bytes))
        return content;
    std::string probe(kBlock, '\0');
    const std::uint64_t last =
        model::data_bytes(step_.leg.members(static_cast<int>(member))) - kBlock;
    if (!io_.read(member, last, probe) && !io_.read(member, 0, probe))
        return fail(Code::unavailable,
                    fmt::format("disk {} fails all reads", locate(member, extent.offset).first));
    for (std::size_t at = 0; at < extent.size; at += kBlock)
        content.unreadable[at / kBlock] =
            !io_.read(member, extent.offset + at, std::span(content.bytes).subspan(at, kBlock));
    return content;
}

std::optional<Fault> LegScan::compare(const Extent& extent, const Blocks& blocks) const {
    if (step_.redundancy == v1::REDUNDANCY_RAID5)
        return compare_raid5(blocks);
    if (step_.redundancy == v1::REDUNDANCY_RAID6)
        return compare_raid6(blocks, (extent.offset - plan::kRaidMetadata) / kRaidChunk);
    return compare_copies(blocks, extent.metadata_block);
}

Result<Symptoms> LegScan::examine(const Extent& extent) {
    std::vector<Content> contents;
    for (std::size_t i = 0; i < extent.members; i++) {
        auto content = read_member(extent.first_member + i, extent);
        if (!content)
            return pass(content.error());
        contents.push_back(std::move(*content));
    }
    Symptoms symptoms;
    for (std::size_t at = 0; at < extent.size; at += kBlock) {
        Blocks blocks;
        Fault unreadable{.kind = v1::ScrubFinding::UNREADABLE, .members = {}};
        for (const Content& content : contents) {
            if (content.unreadable[at / kBlock])
                unreadable.members.push_back(blocks.size());
            blocks.push_back(std::string_view(content.bytes).substr(at, kBlock));
        }
        if (!unreadable.members.empty()) {
            symptoms[at].fault = std::move(unreadable);
        } else if (auto fault = compare(extent, blocks)) {
            symptoms[at].fault = std::move(*fault);
            std::ranges::transform(blocks, std::back_inserter(symptoms[at].hashes),
                                   std::hash<std::string_view>());
        }
    }
    return symptoms;
}

Status LegScan::check(const Extent& extent) {
    auto symptoms = examine(extent);
    if (!symptoms)
        return pass(symptoms.error());
    pass_.set_checked_bytes(pass_.checked_bytes() + extent.size * extent.members);
    if (!symptoms->empty())
        suspects_.push_back({.extent = extent, .symptoms = std::move(*symptoms)});
    return {};
}

/// Drops the blocks that have changed on any member: they were being written.
Status LegScan::reread(Suspect& suspect) {
    return examine(suspect.extent).map([&](const Symptoms& now) {
        std::erase_if(suspect.symptoms, [&](const auto& before) {
            const auto same_block = now.find(before.first);
            return same_block == now.end() || same_block->second != before.second;
        });
    });
}

/// The members may differ in a block that was allocated but not written yet, or was leaked in that
/// state by a crash. This precedes the drained reads, which notice a first write since then.
Status LegScan::drop_unmapped_suspects() {
    std::set<std::uint64_t> blocks;
    for (const Suspect& suspect : suspects_) {
        if (suspect.extent.data_block)
            blocks.insert(*suspect.extent.data_block);
    }
    if (blocks.empty())
        return {};
    return unmapped_data(std::bind_front(&LegScan::read_metadata, this), std::move(blocks))
        .map([this](const std::set<std::uint64_t>& unmapped) {
            std::erase_if(suspects_, [&](const Suspect& suspect) {
                return suspect.extent.data_block && unmapped.contains(*suspect.extent.data_block);
            });
        });
}

Status LegScan::confirm_suspects() {
    for (int round = 0; round < kPlainRereads + kDrainedRereads && !suspects_.empty(); round++) {
        Status done = round < kPlainRereads ? Status() : io_.drain();
        for (Suspect& suspect : suspects_)
            done = done.and_then([&] { return reread(suspect); });
        std::erase_if(suspects_, [](const Suspect& suspect) { return suspect.symptoms.empty(); });
        if (round + 1 == kPlainRereads)
            done = done.and_then([this] { return drop_unmapped_suspects(); });
        if (!done)
            return done;
    }
    return {};
}

/// The name of the disk that holds @p offset of a member, and the offset on that disk.
std::pair<std::string, std::uint64_t> LegScan::locate(std::size_t member,
                                                      std::uint64_t offset) const {
    const v1::LogicalDisk& record = step_.leg.members(static_cast<int>(member));
    if (member < reports_.size() && reports_[member])
        offset = reports_[member]->place_of(offset);
    const auto place = model::locate(record, model::position_of(record, offset))
                           .value_or(model::DiskSlice{record.disk_uuid()});
    return {step_.members[member].disks.at(place.disk_uuid).name, place.offset};
}

void LegScan::report(const Extent& extent, std::size_t at, const Fault& fault) {
    v1::ScrubFinding finding;
    finding.set_kind(fault.kind);
    finding.set_leg(step_.pass.leg());
    finding.set_size_bytes(kBlock);
    for (const std::size_t index : fault.members) {
        const std::size_t member = extent.first_member + index;
        const auto [disk, offset] = locate(member, extent.offset + at);
        finding.add_disks(disk);
        finding.add_offsets_bytes(offset);
    }
    add_finding(*pass_.mutable_findings(), finding);
}

void LegScan::report_damaged_metadata() {
    v1::ScrubFinding finding;
    finding.set_kind(v1::ScrubFinding::METADATA);
    finding.set_leg(step_.pass.leg());
    add_finding(*pass_.mutable_findings(), finding);
}

}  // namespace

Result<Progress> run_step(const Step& step, LegIo& io, const repair::LegAccess* checksums) {
    return LegScan(step, io, checksums).run();
}

Result<Progress> run_simulated_step(const Step& step) {
    Progress progress{.pass = step.pass, .read_bytes = step.budget_bytes};
    progress.pass.clear_recompute_parity();
    progress.pass.set_in_data(true);
    progress.pass.set_position_bytes(step.pass.position_bytes() + step.budget_bytes);
    progress.pass.set_checked_bytes(step.pass.checked_bytes() + step.budget_bytes);
    if (progress.pass.position_bytes() >= step.leg.pool_data_bytes())
        advance_to_next_leg(progress.pass);
    return progress;
}

}  // namespace dnvme::scrub
