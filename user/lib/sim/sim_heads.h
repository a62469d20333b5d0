// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <string>
#include <vector>

#include "plan/state/kernel_state.h"
#include "sys/backend/backend.h"

namespace dnvme::sys {

/// Simulates heads and three namespaces. /dev/simns0 and /dev/simns1 have the same identity, and
/// /dev/simns2 has another. The kernel state must outlive this object.
class SimHeads final : public Heads {
  public:
    explicit SimHeads(const plan::KernelState& kernel);

    std::vector<std::string> find(const std::vector<v1::Path>& paths) override;
    Result<std::map<std::string, HeadStatus>> status() override;
    Status activate(const std::string& head, const std::string& path) override;

    /// Returns the identity of the device at @p path. Empty if it does not exist.
    [[nodiscard]] std::string identity_of(const std::string& path) const;
    /// Returns the size of the head's smallest path that is a connection, or 0 if it has none.
    [[nodiscard]] std::uint64_t size_of(const std::string& head) const;
    /// Returns the connection whose device is @p path, or null.
    [[nodiscard]] const plan::Connection* connection_at(const std::string& path) const;
    void unplug(const std::string& path) { namespaces_.at(path).there = false; }
    void plug(const std::string& path) { namespaces_.at(path).there = true; }

  private:
    struct Namespace {
        std::string subsystem_nqn;
        std::string identity;
        bool there = true;
    };
    [[nodiscard]] std::string find(const v1::Path& path) const;
    [[nodiscard]] HeadStatus status_of(const std::string& name, const plan::Head& head) const;

    const plan::KernelState& kernel_;
    std::map<std::string, Namespace> namespaces_;  ///< by device
    std::map<std::string, std::string> chosen_;    ///< head -> activated path
};

}  // namespace dnvme::sys
