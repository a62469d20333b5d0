// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "model/names.h"
#include "world.h"

namespace dnvme::plan {

/// All of these waits are over.
MemberHistory waited_out(const std::map<std::string, std::chrono::milliseconds>& waits);

/// A volume on as many of four nodes as it has members, owned by n1, with a standby on n2 and one
/// on n4, built.
struct Apart : World {
    explicit Apart(v1::Redundancy redundancy = v1::REDUNDANCY_RAID1, int legs = 1);

    v1::Volume& volume() { return store.volumes.at("v0"); }
    /// Of its first leg.
    v1::LogicalDisk& member(int number) {
        return *volume().mutable_legs(0)->mutable_members(number);
    }
    /// What it waits for there; empty if for nothing.
    std::string down(const std::string& node);
    /// Dm uuid.
    std::string front(std::uint32_t controller);
    bool has_legs(const std::string& node, std::uint32_t controller);
    /// Table of the gate with the lease; empty if it is not there.
    std::string lease(const std::string& node, int leg = 0);
    /// As a table names a device of a member.
    std::string part(model::DmKind kind, int number);
    /// The lease is over, whoever has waited for it.
    void do_without_the_unreceipted();
    std::vector<std::string> sentences_of(const std::string& node);
};

}  // namespace dnvme::plan
