// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/result.h"
#include "dnvme/v1/records.pb.h"
#include "keys/secret.h"

namespace dnvme::repair {

/// The data that stands for a lost block on the array of a leg. md and dm-thin copy it like other
/// data, and the frontend fails reads of it. Offsets are those on the array. Pure.
class Marker {
  public:
    /// @p key is the unwrapped key of an encrypted leg. Errors: invalid (it is needed, and empty).
    static Result<Marker> of(const v1::Volume& volume, const v1::Leg& leg, keys::Secret key);

    /// A block that has the marker in all slots of each sector.
    [[nodiscard]] std::string block_at(std::uint64_t offset) const;
    /// Whether any sector of @p block is marked.
    [[nodiscard]] bool is_in(std::string_view block, std::uint64_t offset) const;
    /// Copies slot @p slot of each sector.
    static void copy_slot(std::size_t slot, std::string_view from, std::string& to);

  private:
    Marker() = default;

    std::string plain_block_;
    keys::Secret key_;
    std::uint32_t sector_bytes_ = 0;
};

}  // namespace dnvme::repair
