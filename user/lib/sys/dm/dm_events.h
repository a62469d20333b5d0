// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "base/fd.h"
#include "base/result.h"

namespace dnvme::sys {

/// Notification of events on any device-mapper device, including those of other software. Examples
/// are a gate that starts to hold, an array that loses a member or finishes a rebuild, and a device
/// that is added or removed.
class DmEvents {
  public:
    /// Errors: unavailable.
    static Result<DmEvents> open();

    /// Readable if an event has occurred since the last arm().
    [[nodiscard]] int fd() const { return control_.get(); }
    /// Rearms the notification. Call it before inspecting the devices, so that no event is missed.
    Status arm();

  private:
    explicit DmEvents(Fd control) : control_(std::move(control)) {}

    Fd control_;
};

}  // namespace dnvme::sys
