// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "dnvme/v1/records.pb.h"
#include "model/roles.h"

/// Numbering and ownership of the controllers of a volume. Pure.
namespace dnvme::model {

inline constexpr std::uint32_t kMaxActives = 16;
inline constexpr std::uint32_t kMaxStandbys = 4;

/// Returns controller 0, which is derived from the volume record, followed by the standbys.
std::vector<v1::Controller> controllers_of(const v1::Volume& volume);

/// Whether the volume has a controller with this number.
bool has_controller(const v1::Volume& volume, std::uint32_t number);
/// Returns the controller that owns the legs. Precondition: has_controller(volume, volume.owner()).
v1::Controller owner_of(const v1::Volume& volume);

/// Whether several controllers serve hosts at the same time. See model/frontends.h.
inline bool is_active_active(const v1::Volume& volume) {
    return volume.mode() == v1::MODE_ACTIVE_ACTIVE;
}

/// Whether the controllers of the volume are on several nodes.
bool is_multi_node(const v1::Volume& volume);

/// Return the identity that a controller exports, and its subsystem NQN. Controllers on different
/// nodes export the same values, so hosts see paths to one namespace.
v1::NamespaceIdentity exported_identity(const v1::Volume& volume, const v1::Controller& controller);
std::string exported_nqn(const v1::Volume& volume, const v1::Controller& controller);

/// Returns the next epoch. Skips epochs whose low 32 bits are 0, because Set Namespace Active
/// reports only these bits and 0 means "no epoch" there.
std::uint64_t next_epoch(std::uint64_t epoch);
/// Sets a new owner and increases the epoch (invariant 3). The caller must write the record by
/// compare-and-swap. A change between nodes starts the protocol in model/owner_change.h.
/// Precondition: both controllers exist and may_change_owner().
void change_owner(v1::Volume& volume, std::uint32_t owner);
/// Like change_owner(), for an automatic change. Also records the preferred owner.
void move_owner(v1::Volume& volume, std::uint32_t owner);

/// Whether enough time has passed for another optional automatic switchover. The delay is two
/// minutes after the first one and doubles with each further one within a day. This keeps an
/// intermittent fault from moving the volume back and forth indefinitely.
bool may_move_again(const v1::Volume& volume, std::int64_t now_unix_ms);
/// Records an optional automatic switchover for may_move_again().
void note_own_move(v1::Volume& volume, std::int64_t now_unix_ms);

/// A range of NVMe controller IDs, which a subsystem assigns to its connections.
struct ControllerIds {
    std::uint16_t first = 1;
    std::uint16_t last = 65519;  ///< highest valid NVMe controller ID

    bool operator==(const ControllerIds&) const = default;
};
/// Returns the ID range of one controller. The ranges within a volume do not overlap.
ControllerIds controller_ids(const v1::Volume& volume, std::uint32_t number);
/// Returns the v1::Controller::id_range for a new or moved controller. The ranges are used in turn,
/// except for those of the volume's controllers. An active-active volume shares them with its other
/// @p frontends.
std::uint32_t take_id_range(v1::Volume& volume, std::vector<const v1::Volume*> frontends = {});
/// Returns the v1::Controller.id_range that contains a controller ID.
std::uint32_t id_range_of(std::uint32_t controller_id);
/// Moves the controller IDs of a new volume far away from the ranges that another system uses in
/// the same subsystem.
void avoid_id_ranges(v1::Volume& volume, const std::vector<std::uint32_t>& foreign);

}  // namespace dnvme::model
