// SPDX-License-Identifier: Apache-2.0
#include "csi/staging.h"

#include <algorithm>
#include <filesystem>
#include <fstream>

#include <fmt/format.h>
#include <sys/sysmacros.h>

#include "csi/file_systems.h"
#include "csi/parameters.h"

namespace dnvme::csi {

namespace {

/// The label that records the contents of a volume without a file system signature.
constexpr auto kContentsLabel = "csi/contents";
/// The volume was blank, and has only the writes of an interrupted mkfs.
constexpr auto kFormatting = "formatting";
/// The volume was used as a raw device. Its used space may not show the latest writes.
constexpr auto kRaw = "raw";

Status create_file_system(Cluster& cluster, const v1::VolumeView& view, const Device& device,
                          const std::string& contents, const std::string& type) {
    const std::string known = label_of(view.volume(), kContentsLabel);
    if (known != kFormatting) {
        const bool is_unused = known.empty() && view.has_used_bytes() && view.used_bytes() == 0;
        const auto blank = contents.empty() ? is_blank(device.path, !is_unused) : false;
        if (!blank || !*blank) {
            return blank ? fail(Code::precondition,
                                "the volume holds data but no file system, so it is not formatted: "
                                "use it as a raw block volume, or erase it with blkdiscard")
                         : pass(blank.error());
        }
    }
    return cluster.set_label(view.volume(), kContentsLabel, kFormatting).and_then([&] {
        return make_file_system(device.path, type);
    });
}

/// Returns the type of the file system, which is complete and is no longer marked as being created.
Result<std::string> prepare_file_system(Cluster& cluster, const v1::VolumeView& view,
                                        const Device& device,
                                        const spec::VolumeCapability& capability) {
    const auto contents = contents_of(device.path);
    if (!contents) {
        return contents;
    }
    const std::string& wanted = capability.mount().fs_type();
    v1::VolumeInfo volume = view.volume();
    std::string type = *contents;
    if (type.empty() || type == kIncompleteXfs) {
        if (is_read_only(capability)) {
            return fail(Code::precondition,
                        "the volume has no file system, and is read-only: write to it first");
        }
        type = wanted.empty() ? "ext4" : wanted;
        if (auto created = create_file_system(cluster, view, device, *contents, type); !created) {
            return pass(created.error());
        }
        (*volume.mutable_labels())[kContentsLabel] = kFormatting;
    } else if (wanted.empty() ? type != "ext4" && type != "xfs" : type != wanted) {
        return fail(
            Code::precondition,
            fmt::format("the volume contains {}, so it is not formatted: ask for that type, "
                        "or use it as a raw block volume",
                        type));
    }
    return cluster.set_label(volume, kContentsLabel, "").map([&] { return type; });
}

/// Returns the mount on @p path after removing any whose device has disappeared.
Result<std::optional<Mount>> find_usable_mount(const std::string& path) {
    auto mount = find_mount(path);
    if (mount && *mount && is_orphaned(**mount)) {
        return remove_mounts(path).map([] { return std::optional<Mount>(); });
    }
    return mount;
}

tl::unexpected<Error> mounted_differently(const std::string& path) {
    return fail(Code::exists,
                path + " has another volume, or this one with other options: unmount it first");
}

Status mount_staged(Cluster& cluster, const v1::VolumeView& view, const Device& device,
                    const spec::VolumeCapability& capability, const std::string& path) {
    const auto type = prepare_file_system(cluster, view, device, capability);
    if (!type) {
        return pass(type.error());
    }
    const auto& flags = capability.mount().mount_flags();
    std::vector<std::string> options(flags.begin(), flags.end());
    if (*type == "xfs") {
        options.emplace_back("nouuid");  // a clone has the uuid of its source
    }
    if (is_read_only(capability)) {
        options.emplace_back("ro");
    }
    std::error_code error;
    std::filesystem::create_directories(path, error);
    const auto is_mounted = list_mounts().map([&](const std::vector<Mount>& mounts) {
        return std::ranges::count(mounts, device.number, &Mount::device) != 0;
    });
    return is_mounted
        .and_then([&](bool has_other_mount) {
            return has_other_mount || is_read_only(capability)
                       ? Status()
                       : check_file_system(device.path, *type);
        })
        .and_then([&] { return add_mount(device.path, path, *type, options); });
}

/// Rejects a publication that conflicts with another one on this node. The kernel's read-only flag
/// applies to the whole device, so all raw publications must use the same setting.
Status check_other_targets(const Device& device, const spec::NodePublishVolumeRequest& request,
                           const std::string& staging, bool read_only) {
    const auto mounts = list_mounts();
    if (!mounts) {
        return pass(mounts.error());
    }
    const bool is_exclusive = request.volume_capability().access_mode().mode() ==
                              spec::VolumeCapability::AccessMode::SINGLE_NODE_SINGLE_WRITER;
    for (const Mount& other : *mounts) {
        if (other.device == device.number && other.target != staging &&
            (is_exclusive || (other.is_raw && other.is_read_only != read_only))) {
            return fail(
                Code::precondition,
                fmt::format(
                    "the volume is published at {}, which excludes this use: unpublish it first",
                    other.target));
        }
    }
    return {};
}

Status create_target(const std::filesystem::path& target, bool is_raw) {
    std::error_code error;
    std::filesystem::create_directories(is_raw ? target.parent_path() : target, error);
    if (error || (is_raw && !std::ofstream(target, std::ios::app))) {
        return fail(Code::internal,
                    fail_errno(error ? error.value() : errno, "create " + target.string())
                        .value()
                        .message());
    }
    return {};
}

}  // namespace

bool is_orphaned(const Mount& mount) {
    std::error_code error;
    return (mount.is_raw || major(mount.device) != 0) &&
           !std::filesystem::exists(
               fmt::format("/sys/dev/block/{}:{}", major(mount.device), minor(mount.device)),
               error);
}

Status stage(Cluster& cluster, const v1::VolumeView& view, const Device& device,
             const spec::VolumeCapability& capability, const std::string& path) {
    const auto present = find_usable_mount(path);
    if (!present) {
        return pass(present.error());
    }
    if (const std::optional<Mount>& mount = *present) {
        const std::string& type = capability.mount().fs_type();
        if (capability.has_block() || mount->device != device.number ||
            (!type.empty() && type != mount->type) ||
            (is_read_only(capability) && !mount->is_read_only)) {
            return mounted_differently(path);
        }
    } else if (capability.has_block()) {
        return cluster.set_label(view.volume(), kContentsLabel, kRaw);
    } else if (auto mounted = mount_staged(cluster, view, device, capability, path); !mounted) {
        return mounted;
    }
    // A clone can be larger than its source, and a volume can grow while it is not staged.
    return find_mount(path).and_then([&](const std::optional<Mount>& mount) {
        return !mount || mount->is_read_only ? Status() : grow_file_system(device.path, *mount);
    });
}

Status bind_target(const Device& device, const spec::NodePublishVolumeRequest& request) {
    const spec::VolumeCapability& capability = request.volume_capability();
    const bool is_raw = capability.has_block();
    const auto staged = find_mount(request.staging_target_path());
    const auto present = staged.and_then(
        [&](const auto& /*staged*/) { return find_usable_mount(request.target_path()); });
    if (!present) {
        return pass(present.error());
    }
    const Mount source = staged->value_or(Mount());
    const bool read_only = request.readonly() || is_read_only(capability) || source.is_read_only;
    if (const std::optional<Mount>& mount = *present) {
        if (mount->device != device.number || mount->is_raw != is_raw) {
            return mounted_differently(request.target_path());
        }
        return mount->is_read_only == read_only ? Status()
                                                : mounted_differently(request.target_path());
    }
    if ((source.device == device.number) == is_raw) {
        return fail(Code::precondition,
                    "the volume is not staged with this access type: stage it first");
    }
    return check_other_targets(device, request, source.target, read_only)
        .and_then([&] { return is_raw ? set_read_only(device.path, read_only) : Status(); })
        .and_then([&] { return create_target(request.target_path(), is_raw); })
        .and_then([&] {
            return bind_mount(is_raw ? device.path : source.target, request.target_path(),
                              read_only);
        });
}

}  // namespace dnvme::csi
