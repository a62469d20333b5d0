// SPDX-License-Identifier: Apache-2.0
#include "sys/dm/fence_all.h"

#include <algorithm>
#include <cerrno>
#include <chrono>

#include <fmt/format.h>
#include <linux/dm-dnvme.h>

namespace dnvme::sys {
namespace {

using Clock = std::chrono::steady_clock;
using std::chrono::milliseconds;

FenceResult fenced(GateMessages& gates, const plan::Fence& fence) {
    FenceResult receipt =
        ask_for_receipt(gates, fence.uuid, fmt::format("{} {} 0", DNVME_MSG_FENCE, fence.epoch));
    if (receipt || receipt.error().sys_errno() != ESTALE) {
        return receipt;
    }
    const Result<DnvmeStatus> now = gates.status(fence.uuid);
    if (!now) {
        return pass(now.error());
    }
    return ask_for_receipt(gates, fence.uuid,
                           now->state == DNVME_STATE_FENCED
                               ? fmt::format("{} 0", DNVME_MSG_DRAIN)
                               : fmt::format("{} {} 0", DNVME_MSG_FENCE, now->epoch + 1));
}

/// Waits for a fenced gate to drain. Earlier gates may have used up all the time.
void wait_drained(GateMessages& gates, const plan::Fence& fence, Clock::time_point began,
                  FenceResult& result) {
    const auto deadline = began + milliseconds(fence.drain_ms);
    const auto left = std::chrono::ceil<milliseconds>(deadline - Clock::now());
    const auto ms = std::max<milliseconds::rep>(left.count(), 0);
    const FenceResult later =
        ask_for_receipt(gates, fence.uuid, fmt::format("{} {}", DNVME_MSG_DRAIN, ms));
    if (!later || !later->drained) {
        result = fail(Code::conflict,
                      fmt::format("it is fenced, but not all of its {} in-flight I/Os completed "
                                  "within {} ms: the fence is retried, and its volume waits",
                                  result->in_flight, fence.drain_ms));
        return;
    }
    const std::uint64_t in_flight = result->in_flight;
    result = later;
    result->in_flight = in_flight;
    const auto took = std::chrono::duration_cast<std::chrono::microseconds>(Clock::now() - began);
    result->microseconds = static_cast<std::uint64_t>(took.count());
}

}  // namespace

FenceResult ask_for_receipt(GateMessages& gates, const std::string& uuid, const std::string& text) {
    const Result<std::string> answer = gates.send(uuid, text);
    if (!answer) {
        return pass(answer.error(), fmt::format("message '{}' to {}", text, uuid));
    }
    return plan::parse_fence_receipt(*answer);
}

std::vector<FenceResult> fence_all(GateMessages& gates, const std::vector<plan::Fence>& fences) {
    const Clock::time_point began = Clock::now();
    std::vector<FenceResult> results;
    results.reserve(fences.size());
    for (const plan::Fence& fence : fences) {
        results.push_back(fenced(gates, fence));
    }
    for (std::size_t i = 0; i < fences.size(); ++i) {
        if (results[i] && !results[i]->drained) {
            wait_drained(gates, fences[i], began, results[i]);
        }
    }
    return results;
}

}  // namespace dnvme::sys
