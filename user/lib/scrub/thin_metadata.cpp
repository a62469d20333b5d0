// SPDX-License-Identifier: Apache-2.0
// The format is that of drivers/md/dm-thin-metadata.c and drivers/md/persistent-data in Linux.
#include "scrub/thin_metadata.h"

#include <algorithm>
#include <vector>

#include <isa-l/crc.h>

#include "model/layout.h"

namespace dnvme::scrub {
namespace {

/// Each type of block has its own checksum salt.
constexpr std::uint32_t kSuperblockSalt = 160774;
constexpr std::uint32_t kIndexSalt = 160478;
constexpr std::uint32_t kBitmapSalt = 240779;
constexpr std::uint32_t kNodeSalt = 121107;

/// Byte offsets in all blocks, and in the superblock.
constexpr std::size_t kNumberAt = 8;
constexpr std::size_t kMetadataBlocksAt = 192;
constexpr std::size_t kMetadataIndexAt = 208;
constexpr std::size_t kMappingRootAt = 320;

/// The space map: an index of bitmaps, which have a reference count of two bits for each block.
constexpr std::size_t kSpaceMapHeader = 16;
constexpr std::size_t kIndexEntry = 16;
constexpr std::uint64_t kBitmapsPerIndex = (kBlock - kSpaceMapHeader) / kIndexEntry;
constexpr std::uint64_t kCountsPerByte = 4;
constexpr std::uint64_t kCountsPerBitmap = (kBlock - kSpaceMapHeader) * kCountsPerByte;

/// A B-tree node: a header, all keys, then all values.
constexpr std::size_t kNodeFlagsAt = 4;
constexpr std::size_t kNodeEntriesAt = 16;
constexpr std::size_t kNodeCapacityAt = 20;
constexpr std::size_t kNodeValueSizeAt = 24;
constexpr std::size_t kNodeHeader = 32;
constexpr std::uint32_t kLeafFlag = 2;
constexpr std::size_t kWord = 8;
constexpr int kMaxDepth = 16;
/// The low bits of a mapping are a timestamp.
constexpr int kTimeBits = 24;

/// The pool may reuse a block between the read of a pointer and the read of its target.
constexpr int kLookupAttempts = 5;

template <class Number>
Number little_endian(std::string_view block, std::size_t at) {
    Number number = 0;
    for (std::size_t i = 0; i < sizeof(Number); i++)
        number |= static_cast<Number>(static_cast<unsigned char>(block[at + i])) << (8 * i);
    return number;
}

std::uint32_t salt_of(std::string_view block) {
    return little_endian<std::uint32_t>(block, 0) ^ metadata_crc(block);
}

/// Empty if there is no valid block of this type.
Result<std::string> read_typed(const ReadMetadata& read, std::uint64_t number, std::uint32_t salt) {
    return read(number).map([salt](const std::string& block) {
        return !block.empty() && salt_of(block) == salt ? block : std::string();
    });
}

/// Reads the block whose number @p parent has at offset @p at. Empty if the parent is.
Result<std::string> read_child(const ReadMetadata& read, const Result<std::string>& parent,
                               std::size_t at, std::uint32_t salt) {
    if (!parent || parent->empty())
        return parent;
    return read_typed(read, little_endian<std::uint64_t>(*parent, at), salt);
}

Result<Allocations> look_up_used(const ReadMetadata& read, std::uint64_t from) {
    const std::uint64_t bitmap_number = from / kCountsPerBitmap;
    if (bitmap_number >= kBitmapsPerIndex)
        return Allocations();
    const auto superblock = read_typed(read, 0, kSuperblockSalt);
    const auto index = read_child(read, superblock, kMetadataIndexAt, kIndexSalt);
    const auto bitmap =
        read_child(read, index, kSpaceMapHeader + bitmap_number * kIndexEntry, kBitmapSalt);
    if (!bitmap)
        return pass(bitmap.error());
    if (bitmap->empty())
        return Allocations{.entries = {}, .next = {}, .damaged = true};
    const auto blocks = little_endian<std::uint64_t>(*superblock, kMetadataBlocksAt);
    const std::uint64_t end = std::min(blocks, (bitmap_number + 1) * kCountsPerBitmap);
    Allocations used{.entries = {}, .next = end < blocks ? std::optional(end) : std::nullopt};
    for (std::uint64_t block = from; block < end; block++) {
        const std::uint64_t slot = block % kCountsPerBitmap;
        const unsigned counts =
            static_cast<unsigned char>((*bitmap)[kSpaceMapHeader + slot / kCountsPerByte]);
        if (((counts >> (2 * (slot % kCountsPerByte))) & 3U) != 0)
            used.entries.push_back({.key = block, .block = block});
    }
    return used;
}

struct Node {
    bool is_leaf = false;
    std::vector<Allocations::Entry> entries;
};

/// Not set if @p block is no node of a mapping tree.
std::optional<Node> parse_node(std::string_view block) {
    if (block.empty())
        return std::nullopt;
    const std::size_t count = little_endian<std::uint32_t>(block, kNodeEntriesAt);
    const std::size_t capacity = little_endian<std::uint32_t>(block, kNodeCapacityAt);
    if (little_endian<std::uint32_t>(block, kNodeValueSizeAt) != kWord || count > capacity ||
        kNodeHeader + 2 * capacity * kWord > kBlock)
        return std::nullopt;
    Node node{.is_leaf = (little_endian<std::uint32_t>(block, kNodeFlagsAt) & kLeafFlag) != 0,
              .entries = {}};
    for (std::size_t i = 0; i < count; i++)
        node.entries.push_back(
            {.key = little_endian<std::uint64_t>(block, kNodeHeader + i * kWord),
             .block = little_endian<std::uint64_t>(block, kNodeHeader + (capacity + i) * kWord)});
    return node;
}

/// Whether the keys of @p node are in the range that its parent gives to it.
bool is_in_range(const Node& node, std::uint64_t low, std::optional<std::uint64_t> end) {
    if (node.entries.empty())
        return node.is_leaf;
    return node.entries.front().key >= low && (!end || node.entries.back().key < *end);
}

/// The entries from key @p from to the end of the leaf that covers this key.
Result<Allocations> search_tree(const ReadMetadata& read, std::uint64_t root, std::uint64_t from) {
    Allocations found;
    Allocations::Entry child{.key = 0, .block = root};
    for (int depth = 0; depth < kMaxDepth; depth++) {
        const auto block = read_typed(read, child.block, kNodeSalt);
        if (!block)
            return pass(block.error());
        auto node = parse_node(*block);
        if (!node || !is_in_range(*node, child.key, found.next))
            break;
        if (node->is_leaf) {
            found.entries = std::move(node->entries);
            std::erase_if(found.entries, [from](const auto& entry) { return entry.key < from; });
            return found;
        }
        const auto after = std::find_if(node->entries.begin() + 1, node->entries.end(),
                                        [from](const auto& entry) { return entry.key > from; });
        child = *(after - 1);
        if (after != node->entries.end())
            found.next = after->key;
    }
    found.damaged = true;
    return found;
}

/// The first tree has the root of a second one for each thin volume.
Result<Allocations> look_up_mapped(const ReadMetadata& read, std::uint64_t from) {
    const Allocations lost{.entries = {}, .next = {}, .damaged = true};
    const auto superblock = read_typed(read, 0, kSuperblockSalt);
    if (!superblock)
        return pass(superblock.error());
    if (superblock->empty())
        return lost;
    const auto volumes = search_tree(
        read, little_endian<std::uint64_t>(*superblock, kMappingRootAt), model::kThinId);
    if (!volumes)
        return volumes;
    if (volumes->entries.empty() || volumes->entries.front().key != model::kThinId)
        return lost;
    return search_tree(read, volumes->entries.front().block, from).map([](Allocations mapped) {
        for (Allocations::Entry& entry : mapped.entries)
            entry.block >>= kTimeBits;
        return mapped;
    });
}

Result<Allocations> with_retries(Result<Allocations> (*look_up)(const ReadMetadata&, std::uint64_t),
                                 const ReadMetadata& read, std::uint64_t from) {
    auto found = look_up(read, from);
    for (int attempt = 1; attempt < kLookupAttempts && found && found->damaged; attempt++)
        found = look_up(read, from);
    return found;
}

}  // namespace

std::uint32_t metadata_crc(std::string_view block) {
    std::vector<unsigned char> covered(block.begin() + sizeof(std::uint32_t), block.end());
    return crc32_iscsi(covered.data(), static_cast<int>(covered.size()), ~0U);
}

bool is_valid_metadata(std::string_view block, std::uint64_t number) {
    const std::uint32_t salt = salt_of(block);
    return little_endian<std::uint64_t>(block, kNumberAt) == number &&
           (salt == kSuperblockSalt || salt == kIndexSalt || salt == kBitmapSalt ||
            salt == kNodeSalt);
}

Result<Allocations> used_metadata(const ReadMetadata& read, std::uint64_t from) {
    return with_retries(look_up_used, read, from);
}

Result<Allocations> mapped_data(const ReadMetadata& read, std::uint64_t from) {
    return with_retries(look_up_mapped, read, from);
}

}  // namespace dnvme::scrub
