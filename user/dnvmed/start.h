// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <memory>

#include "base/result.h"
#include "store/store.h"
#include "sys/doors.h"

namespace dnvme::daemon {

/// What builds for tests have otherwise.
struct Surroundings {
    /// Of this machine.
    std::function<Result<std::unique_ptr<sys::Kernel>>()> open_kernel = sys::open_kernel;
    /// Makes of the store that is configured what the daemon uses.
    std::function<std::unique_ptr<store::Store>(std::unique_ptr<store::Store>)> wrap_store =
        std::identity();
};

/// What dnvmed(8) does, from its arguments to its exit status.
int start(int argc, char** argv, const Surroundings& surroundings = {});

}  // namespace dnvme::daemon
