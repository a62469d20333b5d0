// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "world.h"

namespace dnvme::plan {

/// Volume v0, attached to h0, whose legs are mirrors with owners of their own: n1 has leg 0 and n2
/// leg 1, and n3 stands by for both.
struct LegsWorld : World {
    explicit LegsWorld(bool heads);

    v1::Volume& top() { return store.volumes.at("v0"); }
    v1::Volume& leg(int number);
    std::string member(int number) { return top().legs(number).members(0).uuid(); }
    /// What the front of @p volume on this node stands on for a leg; empty if nothing is there.
    std::string way(const std::string& node, const v1::Volume& volume, int number);
    std::string way(const std::string& node, int number) { return way(node, top(), number); }
    std::string local(int number);
    /// Of the node to which that leads; empty if it is no other one.
    std::string address(const std::string& node, int number);
    /// Name of the device.
    static std::string front(const v1::Volume& volume);
    /// Step by step, with a look at everybody after each: nobody takes @p kept down.
    void settle_without_a_break(const std::string& kept);
    void settle_without_a_break() { settle_without_a_break(front(top())); }
    /// L1 and L3, for disks and for legs.
    void expect_one_client() const;

  protected:
    /// The legs, for whatever is to stand on them.
    std::vector<v1::Volume> legs_;
};

/// It is on n1, with standbys on n2 and n3.
struct SpreadWorld : LegsWorld {
    explicit SpreadWorld(bool heads = false);
};

/// Both n1 and n2 serve it: front 0 is on n1, and front 1 on n2.
struct FrontsWorld : LegsWorld {
    explicit FrontsWorld(bool heads = false);
    v1::Volume& second() { return store.volumes.at("v0/front1"); }
};

}  // namespace dnvme::plan
