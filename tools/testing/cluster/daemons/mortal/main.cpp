// SPDX-License-Identifier: Apache-2.0
//
// dnvmed, but while kStepsToLive is there it takes only as many steps as that file says: writes to
// the store, actions and fences. Instead of the next one it prints what that is, removes the file,
// and is killed.
#include <csignal>
#include <cstdio>
#include <fstream>
#include <iostream>

#include "base/mutex.h"
#include "forwarding_kernel.h"
#include "start.h"
#include "store/forwarding.h"

namespace dnvme::test {
namespace {

constexpr const char* kStepsToLive = "/run/dnvme-steps-to-live";

void take_step(const std::string& step) {
    static Mutex mutex;
    const MutexLock lock(mutex);
    std::fstream file(kStepsToLive);
    int left = 0;
    if (!(file >> left))
        return;
    if (left > 0) {
        file.seekp(0) << left - 1 << " \n";
    } else if (std::remove(kStepsToLive) == 0) {
        std::cout << step << std::endl;
        (void)std::raise(SIGKILL);
    }
}

class MortalKernel final : public ForwardingKernel {
  public:
    using ForwardingKernel::ForwardingKernel;

    Status run(const plan::Action& action) override {
        take_step(plan::describe(action));
        return machine().run(action);
    }
    std::vector<sys::FenceResult> fence_all(const std::vector<plan::Fence>& fences) override {
        take_step("fence");
        return machine().fence_all(fences);
    }
};

class MortalStore final : public store::ForwardingStore {
  public:
    explicit MortalStore(std::unique_ptr<store::Store> below)
        : ForwardingStore(*below), kept_(std::move(below)) {}

    Result<std::int64_t> transact(const std::vector<store::Compare>& compares,
                                  const std::vector<store::Write>& writes) override {
        take_step("write " + (writes.empty() ? "nothing" : writes.front().key));
        return kept_->transact(compares, writes);
    }

  private:
    const std::unique_ptr<store::Store> kept_;
};

Result<std::unique_ptr<sys::Kernel>> open_kernel() {
    return sys::open_kernel().map([](auto machine) -> std::unique_ptr<sys::Kernel> {
        return std::make_unique<MortalKernel>(std::move(machine));
    });
}

std::unique_ptr<store::Store> wrap_store(std::unique_ptr<store::Store> store) {
    return std::make_unique<MortalStore>(std::move(store));
}

}  // namespace
}  // namespace dnvme::test

int main(int argc, char** argv) {
    return dnvme::daemon::start(
        argc, argv,
        {.open_kernel = dnvme::test::open_kernel, .wrap_store = dnvme::test::wrap_store});
}
