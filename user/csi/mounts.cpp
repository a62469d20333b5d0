// SPDX-License-Identifier: Apache-2.0
#include "csi/mounts.h"

#include <array>
#include <cerrno>
#include <filesystem>
#include <memory>

#include <fcntl.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <libmount/libmount.h>
#include <sys/mount.h>
#include <sys/stat.h>

#include "base/fd.h"

namespace dnvme::csi {

namespace {

std::string or_empty(const char* text) {
    return text == nullptr ? "" : text;
}

Mount describe_mount(libmnt_fs* entry) {
    Mount mount{.target = or_empty(mnt_fs_get_target(entry)),
                .device = mnt_fs_get_devno(entry),
                .type = or_empty(mnt_fs_get_fstype(entry)),
                .is_read_only = or_empty(mnt_fs_get_vfs_options(entry)).starts_with("ro")};
    struct stat node {};
    if ((mount.type == "devtmpfs" || mount.type == "tmpfs") &&
        or_empty(mnt_fs_get_root(entry)) != "/" && stat(mount.target.c_str(), &node) == 0 &&
        S_ISBLK(node.st_mode)) {
        mount.is_raw = true;
        mount.device = node.st_nlink == 0 ? 0 : node.st_rdev;
    }
    return mount;
}

}  // namespace

Result<std::vector<Mount>> list_mounts() {
    const std::unique_ptr<libmnt_table, decltype(&mnt_unref_table)> table(
        mnt_new_table_from_file("/proc/self/mountinfo"), &mnt_unref_table);
    const std::unique_ptr<libmnt_iter, decltype(&mnt_free_iter)> position(
        mnt_new_iter(MNT_ITER_FORWARD), &mnt_free_iter);
    if (!table || !position) {
        return fail(Code::internal, "cannot read /proc/self/mountinfo");
    }
    std::vector<Mount> mounts;
    for (libmnt_fs* entry = nullptr; mnt_table_next_fs(table.get(), position.get(), &entry) == 0;) {
        mounts.push_back(describe_mount(entry));
    }
    return mounts;
}

Result<std::optional<Mount>> find_mount(const std::string& path) {
    std::filesystem::path given = std::filesystem::path(path).lexically_normal();
    given = given.has_filename() ? given : given.parent_path();
    std::error_code error;
    const std::string target =
        std::filesystem::weakly_canonical(given.parent_path(), error) / given.filename();
    return list_mounts().map([&](const std::vector<Mount>& mounts) {
        std::optional<Mount> topmost;
        for (const Mount& mount : mounts) {
            topmost = mount.target == target ? mount : topmost;
        }
        return topmost;
    });
}

Status add_mount(const std::string& source, const std::string& target, const std::string& type,
                 const std::vector<std::string>& options) {
    const std::unique_ptr<libmnt_context, decltype(&mnt_free_context)> context(mnt_new_context(),
                                                                               &mnt_free_context);
    if (!context) {
        return fail_errno(ENOMEM, "mount " + target);
    }
    mnt_context_disable_helpers(context.get(), 1);
    mnt_context_disable_mtab(context.get(), 1);
    mnt_context_set_source(context.get(), source.c_str());
    mnt_context_set_target(context.get(), target.c_str());
    mnt_context_set_fstype(context.get(), type.c_str());
    mnt_context_set_options(context.get(), fmt::format("{}", fmt::join(options, ",")).c_str());
    std::array<char, 256> reason{};
    if (mnt_context_get_excode(context.get(), mnt_context_mount(context.get()), reason.data(),
                               reason.size()) != MNT_EX_SUCCESS) {
        return fail(Code::internal,
                    fmt::format("cannot mount {} on {}: {}: check the mount options and 'dmesg'",
                                source, target, reason.data()));
    }
    return {};
}

Status bind_mount(const std::string& source, const std::string& target, bool read_only) {
    const Fd tree(open_tree(AT_FDCWD, source.c_str(), OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC));
    mount_attr attributes{};
    attributes.attr_set = read_only ? MOUNT_ATTR_RDONLY : 0;
    if (!tree.valid() ||
        mount_setattr(tree.get(), "", AT_EMPTY_PATH, &attributes, sizeof(attributes)) != 0 ||
        move_mount(tree.get(), "", AT_FDCWD, target.c_str(), MOVE_MOUNT_F_EMPTY_PATH) != 0) {
        return fail(
            Code::internal,
            fail_errno(errno, fmt::format("bind {} to {}", source, target)).value().message());
    }
    return {};
}

Status remove_mounts(const std::string& path) {
    for (;;) {
        const auto mount = find_mount(path);
        if (!mount || !*mount) {
            return mount.map([](const auto& /*none*/) {});
        }
        if (umount2((*mount)->target.c_str(), UMOUNT_NOFOLLOW) != 0) {
            return fail(Code::internal, fail_errno(errno, "unmount " + path).value().message());
        }
    }
}

}  // namespace dnvme::csi
