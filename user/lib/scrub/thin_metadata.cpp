// SPDX-License-Identifier: Apache-2.0
// The format is that of drivers/md/dm-thin-metadata.c and drivers/md/persistent-data in Linux.
#include "scrub/thin_metadata.h"

#include <algorithm>
#include <map>
#include <vector>

#include <isa-l/crc.h>

namespace dnvme::scrub {
namespace {

/// Each type of block has its own checksum salt.
constexpr std::uint32_t kSuperblockSalt = 160774;
constexpr std::uint32_t kIndexSalt = 160478;
constexpr std::uint32_t kBitmapSalt = 240779;
constexpr std::uint32_t kNodeSalt = 121107;

/// Byte offsets in all blocks, and in the superblock.
constexpr std::size_t kNumberAt = 8;
constexpr std::size_t kDataBlocksAt = 64;
constexpr std::size_t kDataIndexAt = 80;
constexpr std::size_t kMetadataBlocksAt = 192;
constexpr std::size_t kMetadataIndexAt = 208;
constexpr std::size_t kMappingRootAt = 320;

/// A space map: an index of bitmaps, which have a reference count of two bits for each block. The
/// index is one block for the metadata device, and a B-tree for the data device.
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

/// Parses the bitmap that covers block @p from of a device with @p blocks blocks.
Allocations parse_bitmap(std::string_view bitmap, std::uint64_t from, std::uint64_t blocks) {
    const std::uint64_t end = std::min(blocks, (from / kCountsPerBitmap + 1) * kCountsPerBitmap);
    Allocations used{.blocks = {},
                     .next = end < blocks ? std::optional(end) : std::nullopt,
                     .damaged = bitmap.empty()};
    for (std::uint64_t block = from; block < end && !used.damaged; block++) {
        const std::uint64_t slot = block % kCountsPerBitmap;
        const unsigned counts =
            static_cast<unsigned char>(bitmap[kSpaceMapHeader + slot / kCountsPerByte]);
        if (((counts >> (2 * (slot % kCountsPerByte))) & 3U) != 0)
            used.blocks.push_back(block);
    }
    return used;
}

/// Zero if the superblock is damaged.
std::uint64_t field_of(std::string_view superblock, std::size_t at) {
    return superblock.empty() ? 0 : little_endian<std::uint64_t>(superblock, at);
}

Result<Allocations> look_up_metadata(const ReadMetadata& read, std::uint64_t from) {
    const std::uint64_t bitmap_number = from / kCountsPerBitmap;
    if (bitmap_number >= kBitmapsPerIndex)
        return Allocations();
    const auto superblock = read_typed(read, 0, kSuperblockSalt);
    const auto index = read_child(read, superblock, kMetadataIndexAt, kIndexSalt);
    return read_child(read, index, kSpaceMapHeader + bitmap_number * kIndexEntry, kBitmapSalt)
        .map([&](const std::string& bitmap) {
            return parse_bitmap(bitmap, from, field_of(*superblock, kMetadataBlocksAt));
        });
}

/// A reference to a B-tree node, with the range of keys that the node may contain.
struct Subtree {
    std::uint64_t root = 0;
    std::uint64_t low = 0;
    std::uint64_t end = UINT64_MAX;
};

struct Node {
    struct Entry {
        std::uint64_t key = 0;
        std::uint64_t value = 0;  ///< its first word
    };
    bool is_leaf = false;
    std::vector<Entry> entries;

    /// The child at @p index of an inner node, which is the root of @p parent.
    [[nodiscard]] Subtree child(std::size_t index, const Subtree& parent) const {
        return {.root = entries[index].value,
                .low = entries[index].key,
                .end = index + 1 < entries.size() ? entries[index + 1].key : parent.end};
    }
};

/// Not set if @p block is no node of a tree whose leaves have values of @p leaf_value_size bytes.
std::optional<Node> parse_node(std::string_view block, std::size_t leaf_value_size) {
    if (block.empty())
        return std::nullopt;
    Node node{.is_leaf = (little_endian<std::uint32_t>(block, kNodeFlagsAt) & kLeafFlag) != 0,
              .entries = {}};
    const std::size_t count = little_endian<std::uint32_t>(block, kNodeEntriesAt);
    const std::size_t capacity = little_endian<std::uint32_t>(block, kNodeCapacityAt);
    const std::size_t value_size = node.is_leaf ? leaf_value_size : kWord;
    if (little_endian<std::uint32_t>(block, kNodeValueSizeAt) != value_size || count > capacity ||
        kNodeHeader + capacity * (kWord + value_size) > kBlock)
        return std::nullopt;
    const std::size_t values_at = kNodeHeader + capacity * kWord;
    for (std::size_t i = 0; i < count; i++)
        node.entries.push_back(
            {.key = little_endian<std::uint64_t>(block, kNodeHeader + i * kWord),
             .value = little_endian<std::uint64_t>(block, values_at + i * value_size)});
    return node;
}

bool is_in_range(const Node& node, const Subtree& tree) {
    if (node.entries.empty())
        return node.is_leaf;
    return node.entries.front().key >= tree.low && node.entries.back().key < tree.end;
}

/// Not set if the root of @p tree is damaged, or has keys outside its range.
Result<std::optional<Node>> read_node(const ReadMetadata& read, const Subtree& tree,
                                      std::size_t leaf_value_size) {
    return read_typed(read, tree.root, kNodeSalt).map([&](const std::string& block) {
        const auto node = parse_node(block, leaf_value_size);
        return node && is_in_range(*node, tree) ? node : std::nullopt;
    });
}

/// Reads a bitmap of the data space map. Empty if the bitmap or the path to it is damaged.
Result<std::string> read_data_bitmap(const ReadMetadata& read, Subtree index,
                                     std::uint64_t number) {
    for (int depth = 0; depth < kMaxDepth; depth++) {
        const auto found = read_node(read, index, kIndexEntry);
        if (!found)
            return pass(found.error());
        if (!*found)
            break;
        const Node& node = **found;
        const auto after = std::ranges::upper_bound(node.entries, number, {}, &Node::Entry::key);
        if (after == node.entries.begin())
            break;
        const auto at = static_cast<std::size_t>(after - node.entries.begin()) - 1;
        if (node.is_leaf)
            return node.entries[at].key == number
                       ? read_typed(read, node.entries[at].value, kBitmapSalt)
                       : std::string();
        index = node.child(at, index);
    }
    return std::string();
}

Result<Allocations> look_up_data(const ReadMetadata& read, std::uint64_t from) {
    return read_typed(read, 0, kSuperblockSalt)
        .and_then([&](const std::string& superblock) -> Result<Allocations> {
            const std::uint64_t blocks = field_of(superblock, kDataBlocksAt);
            // The committed size can be behind that of the pool, which has just grown.
            if (from >= blocks)
                return Allocations{.blocks = {}, .next = {}, .damaged = superblock.empty()};
            return read_data_bitmap(read, {.root = field_of(superblock, kDataIndexAt)},
                                    from / kCountsPerBitmap)
                .map([&](const std::string& bitmap) { return parse_bitmap(bitmap, from, blocks); });
        });
}

/// Searches the mapping trees of all thin devices for a set of data blocks.
class MappingSearch {
  public:
    MappingSearch(const ReadMetadata& read, std::set<std::uint64_t> blocks)
        : read_(read), missing_(std::move(blocks)) {}

    Result<std::set<std::uint64_t>> run() {
        for (int attempt = 0; attempt < kLookupAttempts; attempt++) {
            const auto is_intact =
                read_typed(read_, 0, kSuperblockSalt)
                    .and_then([this](const std::string& superblock) {
                        return superblock.empty()
                                   ? Result<bool>(false)
                                   : visit({.root = field_of(superblock, kMappingRootAt)}, true, 0);
                    });
            if (!is_intact)
                return pass(is_intact.error());
            if (*is_intact)
                return missing_;
        }
        return std::set<std::uint64_t>();
    }

  private:
    /// Returns false if a node is damaged. The leaves of the top tree have the roots of the others.
    Result<bool> visit(const Subtree& tree, bool is_top, int depth) {
        if (missing_.empty() || searched_.contains({tree.root, tree.low}))
            return true;
        const auto found = read_node(read_, tree, kWord);
        if (!found || !*found || depth == kMaxDepth)
            return found.map([](const auto& /*node*/) { return false; });
        const Node& node = **found;
        bool is_intact = true;
        for (std::size_t i = 0; i < node.entries.size(); i++) {
            if (node.is_leaf && !is_top) {
                missing_.erase(node.entries[i].value >> kTimeBits);
                continue;
            }
            const auto below = node.is_leaf ? visit({.root = node.entries[i].value}, false, 0)
                                            : visit(node.child(i, tree), is_top, depth + 1);
            if (!below)
                return pass(below.error());
            is_intact = is_intact && *below;
        }
        if (is_intact)
            searched_.emplace(tree.root, tree.low);
        return is_intact;
    }

    const ReadMetadata& read_;
    std::set<std::uint64_t> missing_;
    /// Root and lowest key of each subtree that is done. Neither a snapshot that shares it nor a
    /// further attempt reads it again.
    std::set<std::pair<std::uint64_t, std::uint64_t>> searched_;
};

/// Collects the mappings to a set of data blocks. A subtree that snapshots share is read once.
class MappingCollector {
  public:
    using Mappings = std::vector<Mapping>;

    MappingCollector(const ReadMetadata& read, const std::set<std::uint64_t>& blocks)
        : read_(read), blocks_(blocks) {}

    Result<Mappings> run() {
        return read_typed(read_, 0, kSuperblockSalt)
            .and_then([this](const std::string& superblock) {
                return superblock.empty()
                           ? damaged()
                           : visit({.root = field_of(superblock, kMappingRootAt)}, true, 0);
            });
    }

  private:
    static Result<Mappings> damaged() {
        return fail(Code::unavailable, "a mapping tree of the pool is damaged");
    }

    Result<Mappings> visit(const Subtree& tree, bool is_top, int depth) {
        if (const auto known = visited_.find(tree.root); known != visited_.end())
            return known->second;
        const auto found = read_node(read_, tree, kWord);
        if (!found || !*found || depth == kMaxDepth)
            return found ? damaged() : pass(found.error());
        const Node& node = **found;
        Mappings all;
        for (std::size_t i = 0; i < node.entries.size(); i++) {
            const auto [key, value] = node.entries[i];
            if (node.is_leaf && !is_top) {
                if (blocks_.contains(value >> kTimeBits))
                    all.push_back({.thin_block = key, .data_block = value >> kTimeBits});
                continue;
            }
            const auto below = node.is_leaf ? visit({.root = value}, false, 0)
                                            : visit(node.child(i, tree), is_top, depth + 1);
            if (!below)
                return below;
            for (const Mapping& mapping : *below) {
                all.push_back(mapping);
                if (node.is_leaf)
                    all.back().thin_id = static_cast<std::uint32_t>(key);
            }
        }
        return visited_[tree.root] = all;
    }

    const ReadMetadata& read_;
    const std::set<std::uint64_t>& blocks_;
    std::map<std::uint64_t, Mappings> visited_;  ///< by the root of the subtree
};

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
    return with_retries(look_up_metadata, read, from);
}

Result<Allocations> used_data(const ReadMetadata& read, std::uint64_t from) {
    return with_retries(look_up_data, read, from);
}

Result<std::set<std::uint64_t>> unmapped_data(const ReadMetadata& read,
                                              std::set<std::uint64_t> blocks) {
    return MappingSearch(read, std::move(blocks)).run();
}

Result<std::vector<Mapping>> mappings_to(const ReadMetadata& read,
                                         const std::set<std::uint64_t>& blocks) {
    if (blocks.empty())
        return std::vector<Mapping>();
    auto found = MappingCollector(read, blocks).run();
    for (int attempt = 1; attempt < kLookupAttempts && !found; attempt++)
        found = MappingCollector(read, blocks).run();
    return found;
}

}  // namespace dnvme::scrub
