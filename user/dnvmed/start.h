// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <memory>

#include "base/result.h"
#include "store/store.h"
#include "sys/backend/backend.h"

namespace dnvme::daemon {

/// The dependencies that test builds replace.
struct Surroundings {
    /// Opens the kernel backend of this machine.
    std::function<Result<std::unique_ptr<sys::Kernel>>()> open_kernel = sys::open_kernel;
    /// Wraps the configured store before the daemon uses it.
    std::function<std::unique_ptr<store::Store>(std::unique_ptr<store::Store>)> wrap_store =
        std::identity();
};

/// The main function of dnvmed(8). Returns the exit status.
int start(int argc, char** argv, const Surroundings& surroundings = {});

}  // namespace dnvme::daemon
