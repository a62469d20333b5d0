// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <filesystem>
#include <map>
#include <set>
#include <string>

namespace dnvme::sys {

/// Finds the users of block devices through /proc and /sys.
class BlockUsers {
  public:
    /// Reads the mount and swap tables once. @p root differs from "/" only in tests.
    explicit BlockUsers(std::filesystem::path root = "/");

    /// Describes the user of device @p number ("major:minor"): "mounted on /srv", "used as swap" or
    /// "held by md0". For a partition in use, its name precedes the text. Empty if the device is
    /// unused.
    [[nodiscard]] std::string user_of(const std::string& number) const;

  private:
    [[nodiscard]] std::string direct_user(const std::filesystem::path& device,
                                          const std::string& number) const;
    [[nodiscard]] std::string name_of_holder(const std::filesystem::path& holder) const;

    std::filesystem::path root_;
    std::map<std::string, std::string> mounts_;
    std::set<std::string> swaps_;
};

}  // namespace dnvme::sys
