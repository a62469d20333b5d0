// SPDX-License-Identifier: Apache-2.0
// Snapshot streams. The input is read as it is, and again with corrected record checksums.
#include <cstring>

#include <endian.h>
#include <zlib.h>

#include "stream/format.h"
#include "target.h"

namespace dnvme::fuzz {

namespace {

/// The layout is described in Documentation/internals/transfer.md.
std::string with_checksums(std::string bytes) {
    constexpr std::size_t kHead = 24;
    constexpr char kZeroes = 3;
    for (std::size_t at = 12; at + kHead <= bytes.size();) {
        std::uint64_t length = 0;
        std::memcpy(&length, &bytes[at + 16], sizeof(length));
        length = bytes[at + 4] == kZeroes ? 0 : le64toh(length);
        const std::size_t size = kHead + std::min<std::uint64_t>(length, bytes.size() - at - kHead);
        const std::uint32_t crc =
            htole32(crc32_z(0, reinterpret_cast<const Bytef*>(&bytes[at + 4]), size - 4));
        std::memcpy(&bytes[at], &crc, sizeof(crc));
        at += size;
    }
    return bytes;
}

/// An import writes every extent to the volume, so none may lie outside it.
void read_stream(std::string_view bytes) {
    stream::Reader reader([&](std::span<char> buffer) -> Result<std::size_t> {
        const std::size_t count = bytes.copy(buffer.data(), buffer.size());
        bytes.remove_prefix(count);
        return count;
    });
    const auto header = reader.begin();
    if (!header) {
        return;
    }
    std::uint64_t end = 0;
    while (const auto extent = reader.next().value_or(std::nullopt)) {
        require(extent->offset >= end, "extents overlap");
        end = extent->offset + extent->length;
        require(end > extent->offset && end <= header->size_bytes(), "an extent is out of range");
        require(extent->data.empty() || extent->data.size() == extent->length,
                "an extent has the wrong amount of data");
    }
}

}  // namespace

std::vector<std::string> seeds() {
    v1::StreamHeader header;
    header.set_name("v1@s2");
    header.set_base_identity("base");
    header.set_size_bytes(1U << 20U);
    header.set_sector_bytes(512);
    std::string bytes;
    stream::Writer writer([&](std::string_view part) {
        bytes += part;
        return Status();
    });
    require(writer.begin(header) && writer.add_zeroes(0, 4096) &&
                writer.add_data(8192, std::string(512, 'x')) && writer.add_zeroes(65536, 512) &&
                writer.finish(),
            "write a stream");
    return {bytes};
}

std::string mutate(std::string input, Random& /*random*/) {
    return mutate_bytes(std::move(input));
}

void run(std::string_view input) {
    read_stream(input);
    read_stream(with_checksums(std::string(input)));
}

}  // namespace dnvme::fuzz
