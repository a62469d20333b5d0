// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/result.h"
#include "placement/inventory.h"
#include "placement/request.h"

/// Chooses the disks for the members of a volume. Specified in
/// Documentation/internals/placement.rst. Pure.
namespace dnvme::plan::placement {

/// Failure domains, smallest first. Two members of a leg never share a disk.
enum class Domain { node, rack, site };

/// Describes a failure domain that a member has to share with another member of its leg.
struct Sharing {
    Domain domain = Domain::node;  ///< the smallest domain known to be shared
    std::string with;              ///< node of an earlier member in that domain
    std::string reason;            ///< such as "shares rack=7 with n1: ..."
};

struct Member {
    std::string disk;
    std::string node;
    std::uint64_t offset_bytes = 0;
    std::optional<Sharing> sharing;
};

struct Leg {
    /// With raid10, members 2i and 2i+1 hold the same data.
    std::vector<Member> members;
};

struct Placement {
    std::vector<Leg> legs;
    std::uint64_t member_bytes = 0;  ///< as in the request
    std::string anti_affinity;       ///< as in the request
};

/// Places all legs of a request. The result depends only on the content of the inventory, not on
/// its history. Errors: invalid (see check(Request); a pin violates a rule), not_found (a pinned
/// disk), precondition (too few nodes match), no_space (the matching nodes are too full). Each
/// names the leg or pin and what is missing.
Result<Placement> place(const Inventory& inventory, const Request& request);

/// Allocates a placement in the inventory. Errors: as Inventory::take(). Nothing changes on error.
Status take(Inventory& inventory, const Placement& placement);
/// Frees a placement. Precondition: take() has allocated it.
void give_back(Inventory& inventory, const Placement& placement);

}  // namespace dnvme::plan::placement
