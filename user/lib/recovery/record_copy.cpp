// SPDX-License-Identifier: Apache-2.0
#include "recovery/record_copy.h"

#include <algorithm>
#include <array>
#include <cstring>
#include <optional>

#include <endian.h>
#include <fmt/format.h>
#include <zlib.h>

#include "base/size.h"
#include "model/layout.h"

namespace dnvme::recovery {

namespace {

static_assert(kFirstSlotOffset + 2 * kSlotBytes <= model::kDiskDataOffset);

constexpr std::string_view kSlotMagic = "dnvme record set";
constexpr std::size_t kCrcAt = 16;
constexpr std::size_t kLengthAt = 20;
constexpr std::size_t kPlainLengthAt = 24;
constexpr std::size_t kSequenceAt = 28;
constexpr std::size_t kOutdatedAt = 32;
constexpr std::size_t kPayloadAt = 36;
/// Records compress to about a quarter. This limits the memory that a forged slot can claim.
constexpr std::size_t kMostPlainBytes = 64 * kSlotBytes;

std::uint32_t field(std::string_view slot, std::size_t at) {
    std::uint32_t value = 0;
    std::memcpy(&value, slot.substr(at).data(), sizeof value);
    return le32toh(value);
}

void set_field(std::string& slot, std::size_t at, std::size_t number) {
    const std::uint32_t value = htole32(static_cast<std::uint32_t>(number));
    std::memcpy(&slot[at], &value, sizeof value);
}

const Bytef* bytes_of(std::string_view text) {
    return reinterpret_cast<const Bytef*>(text.data());
}

std::uint32_t checksum(std::string_view slot) {
    const std::string_view covered = slot.substr(kLengthAt);
    return static_cast<std::uint32_t>(::crc32_z(0, bytes_of(covered), covered.size()));
}

bool is_valid(std::string_view slot) {
    return slot.size() >= kPayloadAt && slot.starts_with(kSlotMagic) &&
           slot.size() == kPayloadAt + field(slot, kLengthAt) &&
           field(slot, kCrcAt) == checksum(slot);
}

std::size_t padded(std::size_t length) {
    return model::whole_blocks(length, sys::RawDisk::kBlockBytes);
}

std::uint64_t offset_of(std::size_t number) {
    return kFirstSlotOffset + number * kSlotBytes;
}

/// Returns an empty string if the slot is not valid.
Result<std::string> read_slot(sys::RawDisk& disk, std::uint64_t offset) {
    auto slot = disk.read(offset, sys::RawDisk::kBlockBytes);
    if (!slot) {
        return slot;
    }
    const std::size_t length = kPayloadAt + field(*slot, kLengthAt);
    if (!slot->starts_with(kSlotMagic) || length > kSlotBytes) {
        return "";
    }
    if (length > slot->size()) {
        slot = disk.read(offset, padded(length));
    }
    return slot.map([length](std::string& bytes) {
        bytes.resize(length);
        return is_valid(bytes) ? std::move(bytes) : std::string();
    });
}

struct Slots {
    explicit Slots(sys::RawDisk& disk) {
        for (std::size_t number = 0; number < contents.size(); number++) {
            auto slot = read_slot(disk, offset_of(number));
            if (slot) {
                contents.at(number) = *std::move(slot);
            } else {
                failure = slot.error();
            }
        }
        current = sequence(1) > sequence(0) ? 1 : 0;
    }

    /// 0 for a slot that is not valid.
    [[nodiscard]] std::uint32_t sequence(std::size_t number) const {
        return contents.at(number).empty() ? 0 : field(contents.at(number), kSequenceAt);
    }

    std::array<std::string, 2> contents;  ///< empty: not valid, or not readable
    std::size_t current = 0;
    std::optional<Error> failure;
};

/// Overwrites the current slot last, and erases what remains of longer contents.
Status write_slots(sys::RawDisk& disk, const Slots& before, std::string slot) {
    set_field(slot, kSequenceAt, before.sequence(before.current) + 1);
    set_field(slot, kCrcAt, checksum(slot));
    slot.resize(
        padded(std::max({slot.size(), before.contents[0].size(), before.contents[1].size()})));
    return disk.write(offset_of(1 - before.current), slot).and_then([&] {
        return disk.write(offset_of(before.current), slot);
    });
}

/// Leaves the sequence number and the checksum unset.
Result<std::string> encode_slot(const store::Backup& records) {
    const std::string plain = store::encode(records);
    std::string slot(kPayloadAt + ::compressBound(plain.size()), '\0');
    uLongf length = slot.size() - kPayloadAt;
    if (::compress(reinterpret_cast<Bytef*>(&slot[kPayloadAt]), &length, bytes_of(plain),
                   plain.size()) != Z_OK) {
        return fail(Code::internal, "the records cannot be compressed");
    }
    slot.resize(kPayloadAt + length);
    if (slot.size() > kSlotBytes || plain.size() > kMostPlainBytes) {
        return fail(Code::no_space,
                    fmt::format("its {} records do not fit into {}: delete snapshots, or move "
                                "volumes to other disks",
                                records.records.size(), format_size(kSlotBytes)));
    }
    slot.replace(0, kSlotMagic.size(), kSlotMagic);
    set_field(slot, kLengthAt, length);
    set_field(slot, kPlainLengthAt, plain.size());
    return slot;
}

}  // namespace

Status write_copy(sys::RawDisk& disk, const store::Backup& records) {
    const Slots before(disk);
    auto slot = encode_slot(records);
    if (slot) {
        return write_slots(disk, before, *std::move(slot));
    }
    std::string old = before.contents.at(before.current);
    if (old.empty() || is_outdated(old)) {
        return pass(slot.error());
    }
    set_field(old, kOutdatedAt, 1);
    return write_slots(disk, before, std::move(old)).and_then([&]() -> Status {
        return pass(slot.error());
    });
}

Result<std::string> read_copy(sys::RawDisk& disk) {
    const Slots slots(disk);
    if (slots.sequence(slots.current) != 0) {
        return slots.contents.at(slots.current);
    }
    if (slots.failure) {
        return pass(*slots.failure);
    }
    return fail(Code::not_found, "it has no valid copy of the records");
}

bool is_outdated(std::string_view slot) {
    return field(slot, kOutdatedAt) != 0;
}

Result<store::Backup> decode_copy(std::string_view slot) {
    if (!is_valid(slot) || field(slot, kPlainLengthAt) > kMostPlainBytes) {
        return fail(Code::invalid, "its copy of the records is damaged");
    }
    std::string plain(field(slot, kPlainLengthAt), '\0');
    uLongf length = plain.size();
    const std::string_view payload = slot.substr(kPayloadAt);
    if (::uncompress(reinterpret_cast<Bytef*>(plain.data()), &length, bytes_of(payload),
                     payload.size()) != Z_OK) {
        return fail(Code::invalid, "its copy of the records cannot be decompressed");
    }
    return store::decode_backup(plain);
}

}  // namespace dnvme::recovery
