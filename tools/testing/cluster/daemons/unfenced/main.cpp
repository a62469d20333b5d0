// SPDX-License-Identifier: Apache-2.0
#include <spdlog/spdlog.h>

#include "start.h"
#include "unfenced_kernel.h"

using dnvme::Result;
using dnvme::sys::Kernel;

int main(int argc, char** argv) {
    const auto open_kernel = []() -> Result<std::unique_ptr<Kernel>> {
        auto machine = dnvme::sys::open_kernel();
        if (!machine) {
            return machine;
        }
        spdlog::warn("test build, must not hold data: nobody is fenced off");
        return std::make_unique<dnvme::test::UnfencedKernel>(*std::move(machine));
    };
    return dnvme::daemon::start(argc, argv, {.open_kernel = open_kernel});
}
