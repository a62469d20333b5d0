// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <string>

#include "dnvmectl/cli/session.h"

namespace dnvme::ctl {

/// Errors: not_found, and those of the client.
Result<v1::VolumeView> ask_volume(Session& session, const std::string& name);

/// Polls the volume of @p view until @p is_running returns false, and returns the last view. @p job
/// names the background job in the message for an expired --timeout.
Result<v1::VolumeView> wait_for_job(Session& session, v1::VolumeView view, const std::string& job,
                                    const std::function<bool(const v1::VolumeView&)>& is_running);

/// Waits until a volume has its new legs, and displays the progress. Errors: precondition (the copy
/// was cancelled), and those of wait_for_job().
Result<v1::VolumeView> wait_for_flatten(Session& session, const v1::VolumeView& view);

}  // namespace dnvme::ctl
