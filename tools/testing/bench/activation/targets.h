// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "base/result.h"
#include "sys/os/config_fs.h"

namespace dnvme::bench {

/// The two targets of tools/testing/selftests/nvme-mpath-ext/targets.sh, a and b, whose gates over
/// one disk are called a1, b1 and so on, by NSID. One gate at most of each pair is open.
class Targets {
  public:
    struct Owner {
        char side = 0;  ///< a or b; 0 while both gates are shut
        std::uint64_t epoch = 0;
    };

    /// As the gates say; asked once.
    Result<Owner> owner(std::uint32_t nsid);
    /// Fences the other side off and opens this one, under the next epoch.
    Status move(std::uint32_t nsid, char side);
    /// The ANA state of one side.
    Status set_access(std::uint32_t nsid, char side, const std::string& state);

  private:
    using Place = std::pair<char, std::uint32_t>;

    Result<std::string> report(const Place& gate, const std::string& message);
    Status open(const Place& gate, std::uint64_t epoch);

    std::map<std::uint32_t, Owner> owners_;
    sys::ConfigFs config_fs_;
};

}  // namespace dnvme::bench
