// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <string>
#include <vector>

#include "base/result.h"
#include "plan/action.h"
#include "plan/kernel_state.h"
#include "sys/config_fs.h"
#include "sys/doors.h"

namespace dnvme::sys {

/// The one door to nvme-mpath-ext: its directory in configfs, and what sysfs says of its disks and
/// of NVMe namespaces. What is ours: heads whose directory passes model::is_head_dir(). Errors
/// carry the words of the kernel's log. What fails half-way is undone.
class HeadConfigfs final : public Heads {
  public:
    /// @p root: /sys/kernel/config/nvme_mpath_ext, @p sys: /sys but in tests.
    HeadConfigfs(ConfigFs& fs, Path root, Path sys)
        : fs_(fs), root_(std::move(root)), sys_(std::move(sys)) {}

    std::vector<std::string> find(const std::vector<v1::Path>& paths) override;
    Result<std::map<std::string, HeadStatus>> status() override;
    Status activate(const std::string& head, const std::string& path) override;

    /// By directory; empty if the module is not loaded.
    Result<std::map<std::string, plan::Head>> probe() const;
    /// Such as "/dev/nvmemp0". For any thread. Error: not_found.
    [[nodiscard]] Result<std::string> device_of(const std::string& head) const;
    /// Whether the NVMe host does without its own multipath, behind which a head finds no
    /// controller.
    [[nodiscard]] bool shows_controllers() const;
    Status create(const plan::CreateHead& a);
    Status set(const plan::SetHead& a);
    Status enable(const plan::EnableHead& a);
    Status disable(const plan::DisableHead& a);
    Status remove(const plan::RemoveHead& a);
    Status create_path(const plan::CreatePath& a);
    Status set_priority(const plan::SetPriority& a);
    Status enable_path(const plan::EnablePath& a);
    Status disable_path(const plan::DisablePath& a);
    Status remove_path(const plan::RemovePath& a);

  private:
    [[nodiscard]] Path path_dir(const std::string& head, const std::string& path) const {
        return root_ / head / "paths" / path;
    }
    Status make(const Path& dir, const std::map<std::string, std::string>& attributes);
    Status write(const Path& attribute, const std::string& value);
    [[nodiscard]] Result<std::vector<std::string>> ours() const;
    /// NQN of a subsystem -> its controllers in sysfs, in order.
    using Controllers = std::map<std::string, std::vector<Path>>;
    [[nodiscard]] Controllers controllers() const;
    [[nodiscard]] static std::string find_namespace(const std::vector<Path>& controllers,
                                                    const v1::Path& path);

    ConfigFs& fs_;
    Path root_;
    Path sys_;
};

}  // namespace dnvme::sys
