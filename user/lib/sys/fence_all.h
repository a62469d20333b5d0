// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "base/result.h"
#include "plan/action.h"
#include "sys/dm_text.h"

namespace dnvme::sys {

/// The receipt of one gate.
using FenceResult = Result<FenceReceipt>;

/// A place to send messages of gates to, so that the order of them can be tested without a kernel.
class GateMessages {
  public:
    GateMessages() = default;
    GateMessages(const GateMessages&) = delete;
    GateMessages& operator=(const GateMessages&) = delete;
    virtual ~GateMessages() = default;
    /// Sends @p text to the gate with dm uuid @p uuid; returns what it answers.
    virtual Result<std::string> send(const std::string& uuid, const std::string& text) = 0;
    virtual Result<DnvmeStatus> status(const std::string& uuid) = 0;
};

/// Sends `fence` or `drain` with its arguments to one gate. Error: what the gate refuses with.
FenceResult ask_for_receipt(GateMessages& gates, const std::string& uuid, const std::string& text);

/// Fences gates, all of them at once: it first shuts every gate, and only then waits for what is in
/// flight below, so that the whole takes about as long as the slowest gate, and no longer than the
/// longest drain_ms. One that an earlier attempt fenced is only waited for; one that knows a higher
/// epoch than the store is fenced under the next. The receipt of a gate that had to be waited for
/// tells the time since the call.
///
/// One result per gate, in the order of @p fences; an error of one does not keep the others from
/// being fenced. Errors: conflict (not drained in time: the fence stands, try again), not_found,
/// internal (refused).
std::vector<FenceResult> fence_all(GateMessages& gates, const std::vector<plan::Fence>& fences);

}  // namespace dnvme::sys
