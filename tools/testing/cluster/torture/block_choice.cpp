// SPDX-License-Identifier: Apache-2.0
#include "torture/block_choice.h"

namespace dnvme::torture {

std::uint64_t BlockChoice::to_read() {
    constexpr std::uint64_t kHotStep = 8;
    const bool is_hot = random_() % 100 < hot_percent_;
    const std::uint64_t block = random_() % blocks_;
    return is_hot ? block - block % kHotStep : block;
}

void BlockChoice::was_read(std::uint64_t block) {
    std::erase(read_, block);
    read_.push_back(block);
    if (read_.size() > readers_) {
        read_.pop_front();
    }
}

std::uint64_t BlockChoice::to_write() {
    if (read_.empty()) {
        return to_read();
    }
    const std::uint64_t block = read_.front();
    read_.pop_front();
    return block;
}

}  // namespace dnvme::torture
