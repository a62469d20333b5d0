// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "model/growth.h"

/// Edits dm-raid's superblock, which is at the start of a member's metadata device.
///
/// While an array is being written, dm-raid's superblock still says that the whole array is in
/// sync, unlike md's native superblock. After a crash, dm-raid therefore ignores the write-intent
/// bitmap. The copies of a mirror stay different where a write was in flight, and reads alternate
/// between old and new data. Setting "in sync up to sector 0" before assembly makes md resync
/// according to the bitmap, and read from the first member until it is done. After a clean stop no
/// bit is set, so nothing is copied.
namespace dnvme::sys {

inline constexpr std::size_t kRaidSuperblockBytes = 4096;
/// Aligned for direct I/O.
struct alignas(kRaidSuperblockBytes) RaidSuperblock {
    std::array<std::uint8_t, kRaidSuperblockBytes> bytes{};
};

/// What a member knows about the history of its array.
struct RaidHistory {
    std::uint64_t events = 0;  ///< md increases it when the state of the array changes
    std::uint64_t failed = 0;  ///< the members that have ever been missing, a bit mask by position
};
/// Returns zeroes if @p block does not begin with a dm-raid superblock. Pure.
RaidHistory history_in(std::string_view block);

/// Sets array_resync_offset to 0. Pure. Errors: internal (not a dm-raid superblock).
Status distrust_sync(RaidSuperblock& superblock);

/// The first two blocks of a metadata device.
struct RaidHead {
    RaidSuperblock superblock;
    RaidSuperblock bitmap;  ///< the bitmap's superblock and its first bits
};

/// Whether the bitmap is older than the array and may therefore lack dirty bits. This can happen
/// between a table reload and the next bitmap update, because the old array instance writes its
/// bitmap once more after the new instance has started. Pure.
bool has_outdated_marks(const RaidHead& head);

/// Whether a parity array stopped before its resync completed. The resync may have covered a newly
/// grown part, which md marks dirty only in memory. Pure.
bool may_lack_parity(const RaidSuperblock& superblock);

/// Makes md trust the bitmap and keep its dirty bits while members are missing. A mirror with one
/// member considers itself in sync despite distrust_sync(). md would then clear all bits if the
/// bitmap is out of date, or if nothing has changed since it last cleared one. Pure. Errors:
/// internal (there is no bitmap).
Status keep_marks(RaidHead& head);

/// Applies distrust_sync() and keep_marks() to the metadata device at @p path, which must not be in
/// use. First sets all bits if the bitmap is out of date or the array may lack parity.
Status distrust_sync_on(const std::string& path);

/// If the suspended array of the metadata device at @p path was resynchronizing, applies
/// distrust_sync(). dm-raid would otherwise continue that work without the bitmap.
Status restart_resync_on(const std::string& path);

/// The opposite of distrust_sync(): marks the array as fully in sync. Pure. Errors: as
/// distrust_sync().
Status trust_sync(RaidSuperblock& superblock);
/// Applies trust_sync() to the metadata device at @p path, which must not be in use.
Status trust_sync_on(const std::string& path);

/// Reads the first block of the metadata device at @p path and writes it back unchanged. Fails with
/// EBUSY, without any I/O, if an array holds the device.
Status rewrite_on(const std::string& path);

/// The sizes of an array and of each member, in sectors.
struct RaidSizes {
    std::uint64_t array = 0;
    std::uint64_t member = 0;
};

/// Sets the sizes in the superblock. Returns false if they are already set or the block is not a
/// superblock yet. Pure.
bool set_sizes(RaidSuperblock& superblock, RaidSizes sizes);

/// Applies set_sizes() to the metadata device at @p path, whose array is suspended or stopped.
///
/// Mirrors need this before a longer table is loaded. dm-raid could grow them online, but md marks
/// the new part dirty only in memory and then records no write to it on disk, so a returning member
/// would miss that data. The bitmap of a raid10 would also end before the array does. An array that
/// appears to have always had its size is set up correctly. The new part needs no sync; see
/// for_first_assembly() in plan/layers/stack.h.
///
/// A parity array needs this to start degraded. dm-raid would resync the new part, and md does not
/// start a degraded parity array that needs a resync.
Status set_sizes_on(const std::string& path, RaidSizes sizes);

/// Whether dm-raid would start this parity array smaller than @p sizes and then never sync or mark
/// the new part. It does not extend a resync that is due to begin at sector 0. Pure.
bool would_skip_growth(const RaidSuperblock& superblock, RaidSizes sizes);

/// If would_skip_growth(), sets all bitmap bits and then the sizes on all metadata devices of a
/// parity array. The array must be suspended or stopped.
Status grow_unsynced_on(const std::vector<std::string>& paths, RaidSizes sizes);

/// Increments the event count, so that late writes by the array instance of the previous table are
/// recognized as out of date. md in Linux 6.1 does not always increment it at start. Returns false
/// if the block is not a superblock yet. Pure.
bool count_event(RaidHead& head);
/// Applies count_event() to the metadata device at @p path, whose array is suspended.
Status count_event_on(const std::string& path);

/// Clears the failed flags of @p members, a bit mask by position. Returns false if none is set or
/// the block is not a superblock yet. Pure.
bool forget_failures(RaidSuperblock& superblock, std::uint64_t members);

/// Applies forget_failures() to all metadata devices of a stopped array. This is for in-sync
/// members that a raid10 needs in order to start. Such a member may be an old copy that the
/// operator has promoted, and dm-raid would trust the newer superblock of another pair. In that
/// case all bitmap bits are set first, because md may read the bitmap of the old copy.
Status forget_failures_on(const std::vector<std::string>& paths, std::uint64_t members);

/// A change of a write-intent bitmap. Its addresses are bytes of the array for a raid10, and
/// otherwise bytes of a data device.
struct RaidMarks {
    std::uint64_t size = 0;  ///< all that the bitmap covers
    std::uint64_t span = 0;  ///< the regions from here on are cleared: they were never written
    std::vector<model::Piece> dirty{};  ///< the regions of these ranges are set, within the span
};

/// Applies @p marks to @p bitmap, which begins with its superblock. Returns whether that changed
/// anything. Pure. Errors: internal (it is not a bitmap, or is too short).
Result<bool> edit_marks(std::span<std::uint8_t> bitmap, const RaidMarks& marks);
/// Applies edit_marks() to the metadata device at @p path, whose array is suspended or stopped.
Status edit_marks_on(const std::string& path, const RaidMarks& marks);

/// Converts the superblock of an in-sync member into that of the returning member @p position,
/// which is to receive only the regions marked in the write-intent bitmap. Pure.
///
/// The other superblocks must list the member as failed and be newer, which makes dm-raid recover
/// it from the bitmap. md keeps the dirty bits only if the array's event count is above @p
/// events_cleared, the count at which it last cleared a bit with all members present. Errors:
/// internal (not a dm-raid superblock), unavailable (one of these two conditions is not met).
Status make_returning(RaidSuperblock& superblock, int position, std::uint64_t events_cleared);

/// Writes the result of make_returning() and a copy of the write-intent bitmap to the metadata
/// device at @p path. Both come from the device at @p in_sync, whose array is suspended. The
/// member's own metadata is ignored, because a fenced owner may have written it last.
Status make_returning_on(const std::string& path, const std::string& in_sync, int position);

}  // namespace dnvme::sys
