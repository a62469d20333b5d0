// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "plan/state/kernel_state.h"
#include "sys/backend/backend.h"

namespace dnvme::sys {

/// Whether the table of @p device contains @p reference.
bool holds(const plan::DmDevice& device, const std::string& reference);

/// The disks of the simulated machine. They survive its power cycles.
class SimDisks final : public Disks {
  public:
    /// The dm tables in @p kernel determine which disks are in use. It must outlive this object.
    explicit SimDisks(const plan::KernelState& kernel);

    Result<BlockDevice> inspect(const std::string& path) override;
    Result<std::vector<BlockDevice>> labelled() override;
    Status write_label(const std::string& path, const std::string& disk_uuid,
                       const std::string& cluster_uuid) override;
    Status clear_label(const std::string& path, const std::string& disk_uuid) override;
    std::shared_ptr<RawDisk> raw(const BlockDevice& disk) override;
    Result<std::function<Status()>> prepare_discard(const BlockDevice& disk, std::uint64_t offset,
                                                    std::uint64_t length) override;
    Result<ForeignDevice> find_foreign(const v1::ForeignSource& source) override;
    /// The simulated network has no foreign targets.
    Result<ForeignDevice> inspect_namespace(const v1::ForeignSource& source,
                                            const std::string& host_nqn) override;

    /// The bytes of the disk at @p path for which discards were prepared.
    [[nodiscard]] std::uint64_t discarded(const std::string& path) { return discarded_[path]; }

    /// Hides the disk until plug(). Its content is kept.
    void unplug(const std::string& path) { present_.at(path) = false; }
    void plug(const std::string& path) { present_.at(path) = true; }
    /// Sets the BlockDevice::fault_reason that the disk reports.
    void set_fault_reason(const std::string& path, std::string fault_reason) {
        disks_.at(path).fault_reason = std::move(fault_reason);
    }

    void resize(const std::string& path, std::uint64_t size_bytes) {
        disks_.at(path).size_bytes = size_bytes;
    }

    /// Returns the size of the disk "{disk:<uuid>}" or "{dev:<path>}", or 0 if it does not exist.
    [[nodiscard]] std::uint64_t size_of(const std::string& reference) const;

  private:
    void add(BlockDevice disk);
    [[nodiscard]] std::string user_of(const BlockDevice& disk) const;
    Result<BlockDevice*> free_disk(const std::string& path);

    const plan::KernelState& kernel_;
    std::map<std::string, BlockDevice> disks_;                  ///< by path
    std::map<std::string, std::shared_ptr<RawDisk>> contents_;  ///< by the uuid in the label
    std::map<std::string, bool> present_;                       ///< by path
    std::map<std::string, std::uint64_t> discarded_;            ///< by path
};

}  // namespace dnvme::sys
