// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "dnvme/v1/records.pb.h"

/// The controllers of a volume, by number, and which of them owns it. Pure.
namespace dnvme::model {

inline constexpr std::uint32_t kMaxActives = 16;
inline constexpr std::uint32_t kMaxStandbys = 4;

/// Controller 0, which is the volume itself, and its standbys.
std::vector<v1::Controller> controllers_of(const v1::Volume& volume);

/// Whether the volume has a controller of this number.
bool has_controller(const v1::Volume& volume, std::uint32_t number);
/// The one that has the legs. Precondition: has_controller(volume, volume.owner()).
v1::Controller owner_of(const v1::Volume& volume);

/// Whether several controllers serve it at the same time: see fronts.h.
inline bool is_active_active(const v1::Volume& volume) {
    return volume.mode() == v1::MODE_ACTIVE_ACTIVE;
}

/// Whether its controllers are on several nodes.
bool are_apart(const v1::Volume& volume);

/// Whether it is a part of another one, as a leg or a front: nobody but dnvme deals with it.
inline bool is_part(const v1::Volume& volume) {
    return !volume.leg_of().empty() || !volume.front_of().empty();
}

/// Its name, or that of the volume that it is a part of: see leg_name() and front_name().
inline std::string name_of_whole(const v1::Volume& volume) {
    return volume.name().substr(0, volume.name().find('/'));
}

/// The uuid of the namespace that hosts see: that of the volume, or of the one it is a front of.
inline const std::string& namespace_of(const v1::Volume& volume) {
    return volume.front_of().empty() ? volume.uuid() : volume.front_of();
}

/// What hosts see of a controller: the uuid of its namespace, after which its subsystem is named,
/// and the NQN of that. Controllers on several nodes show the same ones, as paths to one namespace.
std::string exported_uuid(const v1::Volume& volume, const v1::Controller& controller);
std::string exported_nqn(const v1::Volume& volume, const v1::Controller& controller);

/// The epoch after this one. Set Namespace Active tells the low 32 bits only, and 0 there says
/// nothing: such an epoch is left out.
std::uint64_t next_epoch(std::uint64_t epoch);
/// L3: another owner, another epoch. To be written by compare-and-swap. From one node to another it
/// is the beginning of a handover, see handover.h. Precondition: both controllers exist,
/// may_hand_over().
void change_owner(v1::Volume& volume, std::uint32_t owner);
/// The same if nobody has asked for it: the volume remembers where it belongs.
void take_elsewhere(v1::Volume& volume, std::uint32_t owner);

/// Whether dnvme may move the volume only to serve it better, so long after it last did. It waits
/// two minutes after the first time, and twice as long after each that follows within a day: what
/// comes and goes does not send a volume back and forth for ever.
bool may_move_again(const v1::Volume& volume, std::int64_t now_unix_ms);
/// That it does so now.
void note_own_move(v1::Volume& volume, std::int64_t now_unix_ms);

/// Identifiers that an NVMe subsystem gives to its connections.
struct ControllerIds {
    std::uint16_t first = 1;
    std::uint16_t last = 65519;  ///< the highest that NVMe has

    bool operator==(const ControllerIds&) const = default;
};
/// Those of one controller of a volume; controllers of one volume share none.
ControllerIds controller_ids(const v1::Volume& volume, std::uint32_t number);

}  // namespace dnvme::model
