// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/result.h"
#include "dnvme/v1/records.pb.h"
#include "keys/secret.h"
#include "repair/kernel_leg.h"

/// One step of a scrub: a bounded amount of reading in one leg.
namespace dnvme::scrub {

/// Access to the members of a leg that is being written to.
class LegIo {
  public:
    virtual ~LegIo() = default;
    /// Reads from a member, bypassing all caches. @p offset and the size are multiples of 4 KiB,
    /// and the range is within one chunk of 64 KiB. Returns false on an I/O error.
    virtual bool read(std::size_t member, std::uint64_t offset, std::span<char> buffer) = 0;
    /// Returns when all writes that were in flight have completed on all members.
    virtual Status drain() = 0;
};

/// The devices through which the owner reads a member.
struct MemberDevice {
    struct Disk {
        std::string name;
        std::string path;  ///< a block device; empty if it is not available

        bool operator==(const Disk&) const = default;
    };
    std::map<std::string, Disk> disks;  ///< by uuid
    bool is_remote = false;  ///< each path is the member itself; otherwise it is the whole disk

    bool operator==(const MemberDevice&) const = default;
};

struct Step {
    v1::Redundancy redundancy = v1::REDUNDANCY_NONE;
    v1::Leg leg;                        ///< the leg with index `pass.leg()`; all members in sync
    std::vector<MemberDevice> members;  ///< in member order
    v1::ScrubPass pass;                 ///< the state before the step
    std::uint64_t budget_bytes = 0;     ///< amount to read from one member, unless it finds faults
    keys::Secret key{};                 ///< the unwrapped v1::Leg.key of an encrypted leg
    std::optional<repair::OwnedLeg> checksums{};  ///< set if the members have checksums
};

struct Progress {
    v1::ScrubPass pass;            ///< the state after the step
    std::uint64_t read_bytes = 0;  ///< largest amount read from any one member
    repair::Outcome repairs{};     ///< of members with checksums
};

/// Runs one step. Errors: unavailable (a member does not respond, or the leg has changed), those of
/// LegIo::drain(). The step can be repeated after an error.
/// With @p checksums, the members verify themselves and damaged blocks are repaired. @p io then
/// reads only the blocks whose checksums differ between the members.
Result<Progress> run_step(const Step& step, LegIo& io,
                          const repair::LegAccess* checksums = nullptr);

/// Calls run_step() on this machine's devices while the array is complete and idle. First starts a
/// requested parity recomputation. It can block for as long as a member hangs, so do not call it on
/// the state thread.
Result<Progress> run_kernel_step(const Step& step);

/// For `dnvmed --sim`, whose disks hold no data: treats the leg as fully allocated and correct.
Result<Progress> run_simulated_step(const Step& step);

}  // namespace dnvme::scrub
