// SPDX-License-Identifier: Apache-2.0
// Connects the functions of target.h to libFuzzer.
#include <cstdlib>
#include <filesystem>
#include <fstream>

#include <absl/synchronization/mutex.h>
#include <fmt/format.h>
#include <google/protobuf/stubs/logging.h>
#include <spdlog/spdlog.h>

#include "target.h"

// NOLINTBEGIN(readability-identifier-naming): libFuzzer defines these names
extern "C" std::size_t LLVMFuzzerMutate(char* data, std::size_t size, std::size_t max_size);

/// Adds the seeds to the corpus, which is the last argument.
extern "C" int LLVMFuzzerInitialize(const int* argc, char*** argv) {
    spdlog::set_level(spdlog::level::off);
    google::protobuf::SetLogHandler(nullptr);
    absl::SetMutexDeadlockDetectionMode(absl::OnDeadlockCycle::kIgnore);
    const std::filesystem::path corpus = (*argv)[*argc - 1];
    if (std::filesystem::is_directory(corpus)) {
        int number = 0;
        for (const std::string& seed : dnvme::fuzz::seeds()) {
            std::ofstream(corpus / fmt::format("seed-{}", number++)) << seed;
        }
    }
    return 0;
}

extern "C" std::size_t LLVMFuzzerCustomMutator(char* data, std::size_t size, std::size_t max_size,
                                               unsigned seed) {
    dnvme::fuzz::Random random(seed);
    return dnvme::fuzz::mutate({data, size}, random).copy(data, max_size);
}

extern "C" int LLVMFuzzerTestOneInput(const char* data, std::size_t size) {
    dnvme::fuzz::run({data, size});
    return 0;
}
// NOLINTEND(readability-identifier-naming)

namespace dnvme::fuzz {

std::string mutate_bytes(std::string bytes) {
    constexpr std::size_t kGrowth = 300;  // exceeds the limits of names and NQNs
    const std::size_t size = bytes.size();
    bytes.resize(size + kGrowth);
    bytes.resize(LLVMFuzzerMutate(bytes.data(), size, bytes.size()));
    return bytes;
}

void require(bool holds, std::string_view message) {
    if (!holds) {
        fmt::print(stderr, "fuzz target failed: {}\n", message);
        std::abort();
    }
}

}  // namespace dnvme::fuzz
