// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <string>
#include <vector>

#include "base/result.h"
#include "model/names.h"
#include "plan/actions/action.h"
#include "plan/state/kernel_state.h"
#include "sys/backend/backend.h"
#include "sys/os/config_fs.h"

namespace dnvme::sys {

inline constexpr const char* kHeadRoot = "/sys/kernel/config/nvme_mpath_ext";

/// The only interface to nvme-mpath-ext: its configfs directory, and the sysfs attributes of its
/// disks and of NVMe namespaces. Errors include the kernel's log messages. A failed operation
/// undoes its partial changes.
class HeadConfigfs final : public Heads {
  public:
    /// @p root is kHeadRoot and @p sys is /sys, except in tests. Only the heads whose directory
    /// name passes @p is_ours are reported.
    HeadConfigfs(ConfigFs& fs, Path root, Path sys,
                 bool (*is_ours)(std::string_view) = model::is_head_dir)
        : fs_(fs), root_(std::move(root)), sys_(std::move(sys)), is_ours_(is_ours) {}

    std::vector<std::string> find(const std::vector<v1::Path>& paths) override;
    Result<std::map<std::string, HeadStatus>> status() override;
    Status activate(const std::string& head, const std::string& path) override;

    /// Returns the heads by directory name. Empty if the module is not loaded.
    Result<std::map<std::string, plan::Head>> probe() const;
    /// Returns the head's block device, such as "/dev/nvmemp0". Thread-safe. Errors: not_found.
    [[nodiscard]] Result<std::string> device_of(const std::string& head) const;
    /// Whether native NVMe multipath is off. If it is on, a head cannot access individual
    /// controllers.
    [[nodiscard]] bool shows_controllers() const;
    /// Calls the method below that takes @p action. Errors: invalid (it is not about a head).
    Status execute(const plan::Action& action);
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
    /// Subsystem NQN -> the sysfs directories of its controllers, in order.
    using Controllers = std::map<std::string, std::vector<Path>>;
    [[nodiscard]] Controllers controllers() const;
    [[nodiscard]] static std::string find_namespace(const std::vector<Path>& controllers,
                                                    const v1::Path& path);

    ConfigFs& fs_;
    Path root_;
    Path sys_;
    bool (*is_ours_)(std::string_view);
};

}  // namespace dnvme::sys
