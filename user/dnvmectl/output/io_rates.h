// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "dnvme/v1/monitoring.pb.h"
#include "dnvmectl/output/options.h"
#include "dnvmectl/output/streams.h"

namespace dnvme::ctl {

/// v1::IoCounters per second.
struct OperationRate {
    double requests = 0;
    double bytes = 0;
    double time_ms = 0;

    /// The mean; 0 without requests.
    [[nodiscard]] double latency_ms() const { return requests > 0 ? time_ms / requests : 0; }
};

/// The sum over all controllers of a volume.
struct VolumeRate {
    std::string name;
    std::set<std::string> nodes;  ///< those with completed, in-flight or held I/O
    OperationRate read;
    OperationRate write;
    OperationRate discard;
    std::uint64_t in_flight = 0;
    std::uint64_t held = 0;
};

struct IoRates {
    std::vector<VolumeRate> volumes;              ///< most held I/O first, then most requests
    std::map<std::string, std::string> problems;  ///< by node name
};

/// A controller that is missing in @p before has no rates yet. Pure.
IoRates io_rates(const v1::IoStats& before, const v1::IoStats& after);

/// Prints a table of at most @p max_volumes rows, or all volumes in one line of JSON.
void print_io_rates(const GlobalOptions& options, const Streams& streams, const IoRates& rates,
                    std::size_t max_volumes);

}  // namespace dnvme::ctl
