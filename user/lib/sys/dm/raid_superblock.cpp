// SPDX-License-Identifier: Apache-2.0
#include "sys/dm/raid_superblock.h"

#include <algorithm>
#include <cerrno>
#include <climits>
#include <limits>
#include <memory>
#include <span>
#include <string_view>

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include "base/fd.h"
#include "model/layout.h"
#include "plan/layers/raid/raid.h"
#include "sys/os/kernel_error.h"

namespace dnvme::sys {
namespace {

constexpr std::string_view kMagic = "DmRd";
constexpr std::size_t kPositionAt = 12;  // array_position, 32 bits
// 64 bits each, little-endian.
constexpr std::size_t kEventsAt = 16;        // events
constexpr std::size_t kFailedAt = 24;        // failed_devices, a bit each
constexpr std::size_t kRecoveredAt = 32;     // disk_recovery_offset
constexpr std::size_t kResyncOffsetAt = 40;  // array_resync_offset
constexpr std::size_t kLevelAt = 48;         // level, 32 bits
constexpr std::size_t kArraySectorsAt = 88;  // array_sectors
constexpr std::size_t kSectorsAt = 112;      // sectors
// In the superblock of the bitmap.
constexpr std::size_t kBitmapSuperblockBytes = 256;
constexpr std::string_view kBitmapMagic = "bitm";
constexpr std::size_t kBitmapEventsAt = 24;  // events
constexpr std::size_t kClearedAt = 32;       // events_cleared
constexpr std::size_t kStateAt = 48;         // state, 32 bits
constexpr std::size_t kRegionAt = 52;        // chunksize in bytes, 32 bits
constexpr std::uint8_t kStale = 1 << 1;      // BITMAP_STALE, in its first byte

bool is_superblock(const RaidSuperblock& superblock) {
    return std::equal(kMagic.begin(), kMagic.end(), superblock.bytes.begin());
}

std::uint64_t number_at(std::span<const std::uint8_t> bytes, std::size_t at) {
    std::uint64_t value = 0;
    for (std::size_t i = sizeof(value); i > 0; i--)
        value = value << 8 | bytes[at + i - 1];
    return value;
}

/// Stores @p value at offset @p at. Returns whether that changed anything.
template <class T>
bool put(RaidSuperblock& superblock, std::size_t at, T value) {
    bool changed = false;
    for (std::size_t i = at; i < at + sizeof(value); i++, value >>= 8) {
        const auto byte = static_cast<std::uint8_t>(value & 0xff);
        changed = changed || superblock.bytes.at(i) != byte;
        superblock.bytes.at(i) = byte;
    }
    return changed;
}

/// The part of a metadata device that md uses. The bitmap has one bit for each region.
struct RaidMetadata {
    static constexpr std::size_t kPages =
        (kBitmapSuperblockBytes + plan::kMaxRegions / 8) / kRaidSuperblockBytes;
    RaidHead head;
    std::array<std::uint8_t, kPages * kRaidSuperblockBytes> further_marks{};
};

Fd open_metadata(const std::string& path, int flags) {
    return Fd(::open(path.c_str(), O_DIRECT | O_CLOEXEC | flags));
}

/// Reads from the start of the device. @p block must be aligned.
template <class T>
Status read_block(const Fd& device, const std::string& path, T& block) {
    const ssize_t size = ::pread(device.get(), &block, sizeof(block), 0);
    return size == sizeof(block) ? Status()
                                 : refused(size < 0 ? errno : EIO, "read superblock of " + path);
}

template <class T>
Status write_block(const Fd& device, const std::string& path, const T& block) {
    const ssize_t size = ::pwrite(device.get(), &block, sizeof(block), 0);
    if (size != sizeof(block))
        return refused(size < 0 ? errno : EIO, "write superblock of " + path);
    return ::fsync(device.get()) == 0 ? Status() : refused(errno, "flush " + path);
}

void mark_all(RaidHead& head) {
    std::fill(head.bitmap.bytes.begin() + kBitmapSuperblockBytes, head.bitmap.bytes.end(), 0xff);
}

/// Sets all bits but keeps the bitmap's superblock, so an interrupted write leaves it outdated.
Status mark_all_on(const Fd& device, const std::string& path, const RaidHead& head) {
    const auto metadata = std::make_unique<RaidMetadata>();
    metadata->head = head;
    mark_all(metadata->head);
    metadata->further_marks.fill(0xff);
    return write_block(device, path, *metadata);
}

/// Calls @p edit with the device and a T that was read from its start.
template <class T, class Edit>
Status with_block(const std::string& path, int flags, Edit edit) {
    const Fd device = open_metadata(path, flags);
    if (!device.valid())
        return refused(errno, "open " + path);
    T block;
    return read_block(device, path, block).and_then([&] { return edit(device, block); });
}

using Paths = std::vector<std::string>;

/// @p edit gets each device, its path and its RaidHead.
template <class Edit>
Status on_all(const Paths& paths, Edit edit) {
    Status done;
    for (const std::string& path : paths) {
        done = done.and_then([&] {
            return with_block<RaidHead>(path, O_RDWR, [&](const Fd& device, RaidHead& head) {
                return edit(device, path, head);
            });
        });
    }
    return done;
}

/// If @p is_needed is true for any superblock, sets all bits in all bitmaps. Only then does @p edit
/// change the superblocks.
template <class Test, class Edit>
Status edit_with_all_marks(const Paths& paths, Test is_needed, Edit edit) {
    bool any = false;
    Status read =
        on_all(paths, [&](const Fd& /*device*/, const std::string& /*path*/, RaidHead& head) {
            any |= is_needed(head.superblock);
            return Status();
        });
    if (!read || !any)
        return read;
    return on_all(paths, mark_all_on).and_then([&] {
        return on_all(paths, [&](const Fd& device, const std::string& path, RaidHead& head) {
            edit(head.superblock);
            return write_block(device, path, head.superblock);
        });
    });
}

Status set_in_sync_up_to(RaidSuperblock& superblock, std::uint64_t sector) {
    if (!is_superblock(superblock))
        return fail(Code::internal, "there is no dm-raid superblock");
    put(superblock, kResyncOffsetAt, sector);
    return {};
}

}  // namespace

RaidHistory history_in(std::string_view block) {
    if (block.size() < kRaidSuperblockBytes || !block.starts_with(kMagic))
        return {};
    const std::span bytes(reinterpret_cast<const std::uint8_t*>(block.data()), block.size());
    return {.events = number_at(bytes, kEventsAt), .failed = number_at(bytes, kFailedAt)};
}

Status distrust_sync(RaidSuperblock& superblock) {
    return set_in_sync_up_to(superblock, 0);
}

Status trust_sync(RaidSuperblock& superblock) {
    return set_in_sync_up_to(superblock, std::numeric_limits<std::uint64_t>::max());
}

bool has_outdated_marks(const RaidHead& head) {
    const auto& bitmap = head.bitmap.bytes;
    return (bitmap[kStateAt] & kStale) != 0 ||
           number_at(bitmap, kBitmapEventsAt) < number_at(head.superblock.bytes, kEventsAt);
}

bool may_lack_parity(const RaidSuperblock& superblock) {
    const std::uint8_t level = superblock.bytes[kLevelAt];
    return (level == 5 || level == 6) && number_at(superblock.bytes, kResyncOffsetAt) !=
                                             std::numeric_limits<std::uint64_t>::max();
}

/// Uses the highest possible event count, because another member may have a newer superblock.
Status keep_marks(RaidHead& head) {
    auto& bitmap = head.bitmap;
    if (!std::equal(kBitmapMagic.begin(), kBitmapMagic.end(), bitmap.bytes.begin()))
        return fail(Code::internal, "there is no md write-intent bitmap");
    bitmap.bytes[kStateAt] &= static_cast<std::uint8_t>(~kStale);
    put(bitmap, kBitmapEventsAt, std::numeric_limits<std::uint64_t>::max());
    put(bitmap, kClearedAt, std::uint64_t{0});
    return {};
}

Status distrust_sync_on(const std::string& path) {
    return with_block<RaidHead>(
        path, O_RDWR | O_EXCL, [&](const Fd& device, const RaidHead& head) -> Status {
            RaidHead edited = head;
            if (Status made =
                    distrust_sync(edited.superblock).and_then([&] { return keep_marks(edited); });
                !made)
                return pass(made.error(), path);
            if (has_outdated_marks(head) || may_lack_parity(head.superblock)) {
                mark_all(edited);
                if (Status marked = mark_all_on(device, path, head); !marked)
                    return marked;
            }
            return write_block(device, path, edited);
        });
}

Status trust_sync_on(const std::string& path) {
    return with_block<RaidSuperblock>(
        path, O_RDWR | O_EXCL, [&](const Fd& device, RaidSuperblock& superblock) {
            const Status made = trust_sync(superblock);
            return made ? write_block(device, path, superblock) : pass(made.error(), path);
        });
}

Status restart_resync_on(const std::string& path) {
    return with_block<RaidSuperblock>(
        path, O_RDWR, [&](const Fd& device, RaidSuperblock& superblock) {
            RaidSuperblock trusted = superblock;
            if (!trust_sync(trusted) || trusted.bytes == superblock.bytes)
                return Status();
            return distrust_sync(superblock).and_then([&] {
                return write_block(device, path, superblock);
            });
        });
}

Status rewrite_on(const std::string& path) {
    return with_block<RaidSuperblock>(path, O_RDWR | O_EXCL,
                                      [&](const Fd& device, const RaidSuperblock& block) {
                                          return write_block(device, path, block);
                                      });
}

bool set_sizes(RaidSuperblock& superblock, RaidSizes sizes) {
    if (!is_superblock(superblock))
        return false;
    const bool array = put(superblock, kArraySectorsAt, sizes.array);
    return put(superblock, kSectorsAt, sizes.member) || array;
}

Status set_sizes_on(const std::string& path, RaidSizes sizes) {
    return with_block<RaidSuperblock>(
        path, O_RDWR, [&](const Fd& device, RaidSuperblock& superblock) {
            return set_sizes(superblock, sizes) ? write_block(device, path, superblock) : Status();
        });
}

bool would_skip_growth(const RaidSuperblock& superblock, RaidSizes sizes) {
    return is_superblock(superblock) && number_at(superblock.bytes, kResyncOffsetAt) == 0 &&
           number_at(superblock.bytes, kArraySectorsAt) < sizes.array;
}

Status grow_unsynced_on(const std::vector<std::string>& paths, RaidSizes sizes) {
    return edit_with_all_marks(
        paths, [&](const RaidSuperblock& one) { return would_skip_growth(one, sizes); },
        [&](RaidSuperblock& one) { set_sizes(one, sizes); });
}

bool count_event(RaidHead& head) {
    if (!is_superblock(head.superblock))
        return false;
    const std::uint64_t events = number_at(head.superblock.bytes, kEventsAt);
    if (number_at(head.bitmap.bytes, kBitmapEventsAt) == events)
        put(head.bitmap, kBitmapEventsAt, events + 1);
    return put(head.superblock, kEventsAt, events + 1);
}

Status count_event_on(const std::string& path) {
    return with_block<RaidHead>(path, O_RDWR, [&](const Fd& device, RaidHead& head) {
        return count_event(head) ? write_block(device, path, head) : Status();
    });
}

bool forget_failures(RaidSuperblock& superblock, std::uint64_t members) {
    return is_superblock(superblock) &&
           put(superblock, kFailedAt, number_at(superblock.bytes, kFailedAt) & ~members);
}

Status forget_failures_on(const std::vector<std::string>& paths, std::uint64_t members) {
    const auto forget = [&](RaidSuperblock& one) { return forget_failures(one, members); };
    return edit_with_all_marks(paths, forget, forget);
}

Result<bool> edit_marks(std::span<std::uint8_t> bitmap, const RaidMarks& marks) {
    const std::uint64_t region = static_cast<std::uint32_t>(number_at(bitmap, kRegionAt));
    if (!std::equal(kBitmapMagic.begin(), kBitmapMagic.end(), bitmap.begin()) || region == 0)
        return fail(Code::internal, "there is no md write-intent bitmap");
    const std::span bits = bitmap.subspan(kBitmapSuperblockBytes);
    if (model::divide_up(marks.size, region) > bits.size() * CHAR_BIT)
        return fail(Code::internal, "the write-intent bitmap is too short");
    const std::vector before(bits.begin(), bits.end());
    const std::uint64_t end = model::divide_up(std::min(marks.span, marks.size), region);
    for (const model::Piece& range : marks.dirty) {
        const std::uint64_t last =
            std::min(end, model::divide_up(range.offset + range.size, region));
        for (std::uint64_t bit = range.offset / region; bit < last; bit++)
            bits[bit / CHAR_BIT] |= static_cast<std::uint8_t>(1U << bit % CHAR_BIT);
    }
    if (end % CHAR_BIT != 0)
        bits[end / CHAR_BIT] &= static_cast<std::uint8_t>((1U << end % CHAR_BIT) - 1);
    std::ranges::fill(bits.subspan(model::divide_up(end, CHAR_BIT)), 0);
    return !std::ranges::equal(bits, before);
}

/// A failover waits for this, so it reads the long form only if the first block does not suffice.
Status edit_marks_on(const std::string& path, const RaidMarks& marks) {
    return with_block<RaidHead>(path, O_RDWR, [&](const Fd& device, RaidHead& head) -> Status {
        if (const auto changed = edit_marks(head.bitmap.bytes, marks))
            return *changed ? write_block(device, path, head) : Status();
        const auto metadata = std::make_unique<RaidMetadata>();
        if (Status read = read_block(device, path, *metadata); !read)
            return read;
        const std::span all(reinterpret_cast<std::uint8_t*>(metadata.get()), sizeof(RaidMetadata));
        const auto changed = edit_marks(all.subspan(kRaidSuperblockBytes), marks);
        if (!changed)
            return pass(changed.error(), path);
        return *changed ? write_block(device, path, *metadata) : Status();
    });
}

Status make_returning(RaidSuperblock& superblock, int position, std::uint64_t events_cleared) {
    if (!is_superblock(superblock))
        return fail(Code::internal, "there is no dm-raid superblock");
    const bool has_failed = (number_at(superblock.bytes, kFailedAt) >> position & 1) != 0;
    if (!has_failed || number_at(superblock.bytes, kEventsAt) <= events_cleared)
        return fail(
            Code::unavailable,
            fmt::format("the array has not yet recorded that member {} is missing", position));
    put(superblock, kPositionAt, static_cast<std::uint32_t>(position));
    put(superblock, kEventsAt, std::uint64_t{0});
    put(superblock, kRecoveredAt, std::uint64_t{0});
    return {};
}

Status make_returning_on(const std::string& path, const std::string& in_sync, int position) {
    const Fd from = open_metadata(in_sync, O_RDONLY);
    if (!from.valid())
        return refused(errno, "open " + in_sync);
    const auto metadata = std::make_unique<RaidMetadata>();
    if (Status read = read_block(from, in_sync, *metadata); !read)
        return read;
    const std::uint64_t cleared = number_at(metadata->head.bitmap.bytes, kClearedAt);
    if (Status made = make_returning(metadata->head.superblock, position, cleared); !made)
        return pass(made.error(), in_sync);
    const Fd to = open_metadata(path, O_WRONLY);
    return to.valid() ? write_block(to, path, *metadata) : refused(errno, "open " + path);
}

}  // namespace dnvme::sys
