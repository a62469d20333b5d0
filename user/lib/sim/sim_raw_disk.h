// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <string>

#include "base/mutex.h"
#include "sys/backend/backend.h"

namespace dnvme::sys {

/// A sparse disk in memory. Blocks that were never written read as zeroes.
class SimRawDisk final : public RawDisk {
  public:
    Result<std::string> read(std::uint64_t offset, std::size_t length) override {
        const MutexLock lock(mutex_);
        std::string data;
        for (std::size_t at = 0; at < length; at += kBlockBytes) {
            const auto block = blocks_.find(offset + at);
            data += block == blocks_.end() ? std::string(kBlockBytes, '\0') : block->second;
        }
        return data;
    }

    Status write(std::uint64_t offset, std::string_view data) override {
        const MutexLock lock(mutex_);
        for (std::size_t at = 0; at < data.size(); at += kBlockBytes)
            blocks_[offset + at] = data.substr(at, kBlockBytes);
        return {};
    }

  private:
    Mutex mutex_;
    std::map<std::uint64_t, std::string> blocks_ DNVME_GUARDED_BY(mutex_);  ///< by offset
};

}  // namespace dnvme::sys
