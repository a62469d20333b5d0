// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <utility>

#include "base/fd.h"
#include "sys/backend/backend.h"

namespace dnvme::sys {

/// Opens the device for each call by default, and bypasses the page cache.
class LinuxRawDisk final : public RawDisk {
  public:
    LinuxRawDisk(std::string path, std::string disk_uuid)
        : path_(std::move(path)), disk_uuid_(std::move(disk_uuid)) {}

    Result<std::string> read(std::uint64_t offset, std::size_t length) override;
    Status write(std::uint64_t offset, std::string_view data) override;
    void stay_open() override { stays_open_ = true; }
    std::optional<std::uint64_t> written_bytes() override;
    /// See Disks::prepare_discard().
    [[nodiscard]] Status discard(std::uint64_t offset, std::uint64_t length) const;

  private:
    /// Checks the label, because another disk may have taken the path.
    [[nodiscard]] Result<Fd> open(int flags) const;

    const std::string path_;
    const std::string disk_uuid_;
    bool stays_open_ = false;
    Fd writer_;  ///< valid only with stays_open_
};

}  // namespace dnvme::sys
