// SPDX-License-Identifier: Apache-2.0
//
// The processor time of a request in dnvmed, beside 10 and beside 1000 volumes.
#include <benchmark/benchmark.h>
#include <spdlog/spdlog.h>

#include "node.h"

namespace dnvme::bench {
namespace {

/// Runs @p request, and counts the simulator's part of it.
template <class Request>
void measure(benchmark::State& state, const Node& node, const Request& request) {
    const double before = node.simulator_ms();
    request();
    benchmark::Counter& part = state.counters["simulator"];
    part = {part + node.simulator_ms() - before, benchmark::Counter::kAvgIterations};
}

void create_volume(benchmark::State& state, std::uint32_t legs) {
    Node node(state.range(0));
    for (auto _ : state) {
        measure(state, node, [&] { node.create_volume("new", legs); });
        state.PauseTiming();
        node.delete_volume("new");
        state.ResumeTiming();
    }
}

void delete_volume(benchmark::State& state, std::uint32_t legs) {
    Node node(state.range(0));
    for (auto _ : state) {
        state.PauseTiming();
        node.create_volume("new", legs);
        state.ResumeTiming();
        measure(state, node, [&] { node.delete_volume("new"); });
    }
}

}  // namespace
}  // namespace dnvme::bench

int main(int argc, char** argv) {
    using namespace dnvme::bench;
    spdlog::set_level(spdlog::level::off);
    for (const std::int64_t volumes : {10, 1000}) {
        const auto add = [&](const char* name, const auto& time) {
            // With a fixed number of iterations, the node is built only once for each case.
            benchmark::RegisterBenchmark(name, time)
                ->Arg(volumes)
                ->Iterations(20)
                ->Unit(benchmark::kMillisecond);
        };
        add("create_one_leg", [](benchmark::State& state) { create_volume(state, 1); });
        add("create_16_legs", [](benchmark::State& state) { create_volume(state, 16); });
        add("delete_one_leg", [](benchmark::State& state) { delete_volume(state, 1); });
        add("delete_16_legs", [](benchmark::State& state) { delete_volume(state, 16); });
    }
    benchmark::Initialize(&argc, argv);
    benchmark::RunSpecifiedBenchmarks();
    return 0;
}
