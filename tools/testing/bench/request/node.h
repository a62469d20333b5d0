// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <string>

#include "agent/agent.h"
#include "operations/runner.h"
#include "store/catalog.h"
#include "timed_simulator.h"

namespace dnvme::bench {

/// What dnvmed does for a request, without gRPC: a store in memory, and a kernel that does at once
/// what it is told. It has four disks. Whatever fails throws.
class Node {
  public:
    /// With so many volumes of one leg, each a mirror with a host.
    explicit Node(std::int64_t volumes);

    void create_volume(const std::string& name, std::uint32_t legs);
    void delete_volume(const std::string& name);
    /// Milliseconds of one CPU that the simulated kernel has taken so far.
    [[nodiscard]] double simulator_ms() const { return machine_.spent_ms(); }

  private:
    template <class Request>
    void run(const char* method,
             Result<daemon::Intent> (*verb)(const daemon::Context&, const Request&),
             const Request& request);
    void set_up_node();

    std::unique_ptr<store::Store> sqlite_;
    store::CatalogStore store_;
    TimedSimulator machine_;
    daemon::Agent agent_;
    daemon::Operations operations_;
};

}  // namespace dnvme::bench
