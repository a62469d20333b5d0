// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "model/growth.h"
#include "repair/extent.h"

/// Repairs on the devices of this machine. All functions can block for as long as a member hangs.
namespace dnvme::repair {

/// A leg that this node owns. It holds its data, so that it can be passed to another thread.
struct OwnedLeg {
    /// @p key is as for Marker::of(). Errors: invalid.
    static Result<OwnedLeg> of(const v1::Volume& volume, const v1::Leg& leg, keys::Secret key);

    std::string volume_uuid;
    v1::Leg leg;
    model::Shape shape;
    Marker marker;
};

/// The members of a leg, opened where its member gates access them. They are fenced like the other
/// I/O of the owner. An open member cannot be removed, so keep this object only briefly.
class KernelLeg {
  public:
    /// @p leg must outlive this object.
    explicit KernelLeg(const OwnedLeg& leg);
    KernelLeg(const KernelLeg&) = delete;
    KernelLeg& operator=(const KernelLeg&) = delete;
    ~KernelLeg() = default;

    [[nodiscard]] const LegAccess& access() const { return access_; }

  private:
    std::vector<std::unique_ptr<MemberIo>> open_;
    LegAccess access_;
};

/// MemberIo::allocated() of the member below the gate with this dm uuid.
Result<std::vector<model::Piece>> allocated_below(const std::string& gate, std::uint64_t bytes);

/// The dm uuids of the devices that can park I/O for @p member: its gates, and the copy of a move.
std::vector<std::string> parking_devices(const v1::LogicalDisk& member);
/// The ranges of the member for which the device has parked I/O. Empty after any error.
std::vector<model::Piece> parked_ranges(const std::string& dm_uuid);
/// The dm uuids of all devices of this machine that have parked I/O.
std::set<std::string> devices_with_parked_io();
/// Makes the device submit its parked I/O again. After a last try, it treats another medium error
/// as it would without checksums.
void retry_parked(const std::string& dm_uuid, bool is_last_try);

/// Repairs the blocks for which I/O is parked, and retries that I/O. That is its last try if its
/// member has failed, or if @p gives_up is set.
Outcome serve_parked(const OwnedLeg& leg, bool gives_up);

struct CheckProgress {
    Outcome outcome;
    std::optional<std::uint64_t> next;  ///< the extent to continue with; not set at the end
};
/// Resolves some of the extents from @p first on whose checksums may be outdated after a crash.
CheckProgress check_unchecked(const OwnedLeg& leg, std::uint64_t first);

/// Tries again to repair the blocks at these @p offsets on the array. Outcome::lost has those that
/// are still damaged or marked.
Outcome examine_lost(const OwnedLeg& leg, const std::set<std::uint64_t>& offsets);

}  // namespace dnvme::repair
