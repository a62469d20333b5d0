// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "base/result.h"

/// dm-raid's superblock at the start of a member's metadata device.
///
/// While an array is written to, dm-raid keeps saying in it that the whole array is in sync (md's
/// own superblock says the opposite). After a crash it therefore takes no bit of the write-intent
/// bitmap for work to do, the halves of a mirror stay different where a write was under way, and
/// reads alternate between old and new. Saying "in sync up to sector 0" before the array is
/// assembled makes md do what the bitmap says, and read from the first member until it is done.
/// After a clean stop no bit is set and nothing is done.
namespace dnvme::sys {

inline constexpr std::size_t kRaidSuperblockBytes = 4096;
/// Aligned as direct I/O wants it.
struct alignas(kRaidSuperblockBytes) RaidSuperblock {
    std::array<std::uint8_t, kRaidSuperblockBytes> bytes{};
};

/// Sets array_resync_offset to 0. Pure. Error: internal (that is no superblock of dm-raid).
Status distrust_sync(RaidSuperblock& superblock);

/// What a metadata device begins with.
struct RaidHead {
    RaidSuperblock superblock;
    RaidSuperblock bitmap;  ///< its own superblock, and the first of its marks
};

/// Whether the bitmap is older than the array, and so may lack marks. So it can be after a table
/// was replaced, until the next mark: the array of the old one writes its bitmap once more when it
/// ends, which is after the new one has begun. Pure.
bool has_outdated_marks(const RaidHead& head);

/// Whether an array with parity has stopped before its resync was done. That may have been of a
/// part that it got by growing, which md marks in its memory only. Pure.
bool may_lack_parity(const RaidSuperblock& superblock);

/// Makes md believe the bitmap, and keep its marks while members are missing. A mirror with one
/// member calls itself in sync whatever distrust_sync() says, and md then drops all marks if the
/// bitmap is out of date, or if nothing has changed since it last cleared one. Pure. Error:
/// internal (there is no bitmap).
Status keep_marks(RaidHead& head);

/// distrust_sync() and keep_marks() on the metadata device at @p path, which nobody may hold. A
/// bitmap that is out of date, or of an array that may lack parity, gets every mark first.
Status distrust_sync_on(const std::string& path);

/// The opposite of distrust_sync(): nothing is left to resync. Pure. The same error.
Status trust_sync(RaidSuperblock& superblock);
/// The same on the metadata device at @p path, which nobody may hold.
Status trust_sync_on(const std::string& path);

/// Reads the first block of the metadata device at @p path, whatever it is, and writes it back.
/// Error: also EBUSY (an array has the device, and nothing was done).
Status rewrite_on(const std::string& path);

/// Of an array, in sectors.
struct RaidSizes {
    std::uint64_t array = 0;
    std::uint64_t member = 0;
};

/// Says that the array is that large. False if it says so already, or is no superblock yet. Pure.
bool set_sizes(RaidSuperblock& superblock, RaidSizes sizes);

/// The same on the metadata device at @p path, whose array is suspended or not there.
///
/// For mirrors before a longer table is loaded. dm-raid would make them longer while they run. But
/// md marks the new part in its memory only, and then no write there on disk, so that a member
/// which returns does not get it; and of a raid10 the bitmap would end before the array does. One
/// that was always of its size is made right. The new part is as it is: see for_first_assembly() in
/// plan/tables.h on mirrors.
///
/// And for one with parity that starts without a member: dm-raid would want to resync the new
/// part, and md starts no such array that has anything to resync.
Status set_sizes_on(const std::string& path, RaidSizes sizes);

/// Whether dm-raid would start this array with parity at a smaller size than @p sizes, and then
/// never compute or mark the new part: it extends no resync that is to begin at sector 0. Pure.
bool would_skip_growth(const RaidSuperblock& superblock, RaidSizes sizes);

/// On all metadata devices of an array with parity that is suspended or not there: if that is so,
/// all get every mark, and then the sizes.
Status grow_unsynced_on(const std::vector<std::string>& paths, RaidSizes sizes);

/// Counts one event more, so that what the array of the table before still writes is known to be
/// out of date: md of 6.1 need not count one when it starts. False if that is no superblock yet.
/// Pure.
bool count_event(RaidHead& head);
/// The same on the metadata device at @p path, whose array is suspended.
Status count_event_on(const std::string& path);

/// Has it say of @p members, a bit for each position, no more that they have failed. False if it
/// does not say so, or is no superblock yet. Pure.
bool forget_failures(RaidSuperblock& superblock, std::uint64_t members);

/// The same on all metadata devices of an array that is not there. For the members that an array of
/// pairs cannot start without, which the store has as in-sync: one may be an old copy that somebody
/// has asked for, and dm-raid would believe the newer superblock of another pair. Then all get
/// every mark first, since md may read the bitmap of that one.
Status forget_failures_on(const std::vector<std::string>& paths, std::uint64_t members);

/// Makes the superblock of a member in sync that of member @p position, which comes back to the
/// array and is to get what the write-intent bitmap marks. Pure.
///
/// The others have it on record as failed, and are newer: that makes dm-raid recover it by the
/// bitmap. md keeps the marks in there only if the array has become newer since it cleared one with
/// all members there, which was at @p events_cleared. Errors: internal (that is no superblock of
/// dm-raid), unavailable (one of the two is not so).
Status make_returning(RaidSuperblock& superblock, int position, std::uint64_t events_cleared);

/// Writes that and a copy of the write-intent bitmap to the metadata device at @p path, both from
/// the one at @p in_sync, whose array is suspended. What the member has there counts for nothing:
/// it may have been written last by an owner that nobody believes any more.
Status make_returning_on(const std::string& path, const std::string& in_sync, int position);

}  // namespace dnvme::sys
