// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "base/result.h"
#include "plan/actions/action.h"
#include "plan/layers/gate/status.h"

namespace dnvme::sys {

using plan::DnvmeStatus;
using plan::FenceReceipt;

/// The receipt of one gate.
using FenceResult = Result<FenceReceipt>;

/// The transport for gate messages. It is abstract so that their order can be tested without a
/// kernel.
class GateMessages {
  public:
    GateMessages() = default;
    GateMessages(const GateMessages&) = delete;
    GateMessages& operator=(const GateMessages&) = delete;
    virtual ~GateMessages() = default;
    /// Sends @p text to the gate with dm uuid @p uuid and returns the response.
    virtual Result<std::string> send(const std::string& uuid, const std::string& text) = 0;
    virtual Result<DnvmeStatus> status(const std::string& uuid) = 0;
};

/// Sends `fence` or `drain`, with arguments, to one gate. Returns the gate's error if it refuses.
FenceResult ask_for_receipt(GateMessages& gates, const std::string& uuid, const std::string& text);

/// Fences gates concurrently. It closes all gates first and then waits for their in-flight I/O. The
/// call therefore takes about as long as the slowest gate, and at most the longest drain_ms. A gate
/// that is already fenced is only drained. A gate whose epoch is higher than the store's is fenced
/// with its next epoch. If a gate had to be waited for, its receipt gives the time since the call.
///
/// Returns one result per gate, in the order of @p fences. An error on one gate does not affect the
/// others. Errors: conflict (not drained in time; the gate stays fenced, so retry), not_found,
/// internal (the gate refused).
std::vector<FenceResult> fence_all(GateMessages& gates, const std::vector<plan::Fence>& fences);

}  // namespace dnvme::sys
