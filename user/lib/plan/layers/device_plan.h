// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <set>
#include <string>
#include <utility>
#include <vector>

#include "plan/state/steps.h"

namespace dnvme::plan {

/// The changes to dm devices that a plan has to make, by dm uuid.
struct DeviceChanges {
    const KernelState& actual;
    const KernelState& wanted;
    const std::set<std::string>& create;
    const std::set<std::string>& reload;
    const std::set<std::string>& remove;
};

/// The part of a plan under construction that layers see. All references must outlive it.
class DevicePlan : public DeviceChanges {
  public:
    DevicePlan(const DeviceChanges& changes, std::vector<Action>& steps)
        : DeviceChanges(changes), steps_(steps) {}

    template <class Step>
    void add(Step step) {
        steps_.emplace_back(std::move(step));
    }
    /// Creates or reloads the device with its wanted table, if it needs that.
    void build(const std::string& uuid);
    /// Creates or reloads @p device with the given table, unconditionally.
    void load(const DmDevice& device);
    /// Fails the leg of a gate, unless it has failed or this plan has decided about it already.
    void fail_gate(const std::string& gate);

    /// Whether the device exists and is smaller than @p device.
    [[nodiscard]] bool grows(const DmDevice& device) const;
    /// Whether the existing device is stacked on one that this plan removes.
    [[nodiscard]] bool loses_base(const std::string& uuid) const;

    std::set<std::string> moved;         ///< devices that already have their wanted table
    std::set<std::string> decided;       ///< member gates that were released or failed
    std::set<std::string> fenced_above;  ///< gates over fenced or legless frontends

  private:
    std::vector<Action>& steps_;
};

}  // namespace dnvme::plan
