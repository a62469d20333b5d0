// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "base/result.h"
#include "placement/free_space.h"
#include "placement/selector.h"

namespace dnvme::plan::placement {

/// A server. The labels "site" and "rack" define failure domains. Racks are scoped to their site,
/// so rack 3 of site a differs from rack 3 of site b. The nodes of a site that have no "rack" label
/// count as one rack, and all nodes without a "site" label count as one site.
struct Node {
    std::string name;
    Labels labels;
    bool usable = true;  ///< false: nothing new is placed there
};

struct Disk {
    std::string name;  ///< unique among the disks of all nodes
    std::string node;
    Extent room;  ///< the range available for slices
    Labels labels = {};
};

/// An extent of a disk that is allocated to a volume.
struct Slice {
    std::string disk;
    Extent extent;
    std::string anti_affinity;  ///< anti-affinity key of the volume; empty: none
};

/// Nodes, disks and their usage, indexed so that a placement decision examines few disks and no
/// volumes. Decisions do not depend on the order of insertion. A value type: const methods are
/// thread-safe, and the others need exclusive access.
class Inventory {
  public:
    using Id = std::uint32_t;
    /// The used fraction of a disk, in units of 2^-32.
    using Use = std::uint64_t;
    static constexpr Use kFull = 1ULL << 32;
    /// Node id -> number of members of the volumes with one anti-affinity key.
    using Counts = std::unordered_map<Id, std::uint32_t>;

    /// Errors: exists, not_found (the disk's node).
    Status add(const Node& node);
    Status add(const Disk& disk);
    /// Errors: not_found.
    Status set_usable(const std::string& node, bool usable);

    /// Allocate or free a slice. Errors: not_found, conflict (the space is not free, or not
    /// allocated). Nothing changes on error.
    Status take(const Slice& slice);
    Status give_back(const Slice& slice);

    /// A sort key: the least used disk is first, and the name breaks ties.
    struct Ranked {
        Use use = 0;
        std::string name;
        Id id = 0;

        auto operator<=>(const Ranked&) const = default;
    };
    struct NodeEntry {
        Node node;
        Id site = 0;
        Id rack = 0;
        std::vector<Id> disks;
    };
    struct DiskEntry {
        std::string name;
        Id node = 0;
        FreeSpace space;
        Labels labels;
    };
    struct Rack {
        Id site = 0;
        std::string label;  ///< empty: unknown
        std::set<Ranked> disks;
    };
    struct Site {
        std::string label;  ///< empty: unknown
    };

    [[nodiscard]] const std::vector<NodeEntry>& nodes() const { return nodes_; }
    [[nodiscard]] const std::vector<DiskEntry>& disks() const { return disks_; }
    [[nodiscard]] const std::vector<Rack>& racks() const { return racks_; }
    [[nodiscard]] const std::vector<Site>& sites() const { return sites_; }
    [[nodiscard]] std::optional<Id> find_node(const std::string& name) const;
    [[nodiscard]] std::optional<Id> find_disk(const std::string& name) const;
    /// Returns the member counts for an anti-affinity key. Empty for the empty key.
    [[nodiscard]] const Counts& counts(const std::string& anti_affinity) const;

    static Use use_of(const FreeSpace& space);

  private:
    using Ids = std::unordered_map<std::string, Id>;

    Id site_of(const std::string& label);
    Id rack_of(Id site, const std::string& label);
    /// Changes the free space of a disk and updates the disk's position in its rack's order.
    template <class Change>
    bool change_space(Id disk, Change change);
    void count(const std::string& anti_affinity, Id node);
    void uncount(const std::string& anti_affinity, Id node);

    std::vector<NodeEntry> nodes_;
    std::vector<DiskEntry> disks_;
    std::vector<Rack> racks_;
    std::vector<Site> sites_;
    Ids node_ids_;
    Ids disk_ids_;
    Ids site_ids_;
    std::map<std::pair<Id, std::string>, Id> rack_ids_;
    std::unordered_map<std::string, Counts> counts_;
};

/// Returns the count for @p node, or 0.
inline std::uint32_t count_of(const Inventory::Counts& counts, Inventory::Id node) {
    const auto found = counts.find(node);
    return found == counts.end() ? 0 : found->second;
}

}  // namespace dnvme::plan::placement
