// SPDX-License-Identifier: Apache-2.0
#include "sys/blockdev/block_users.h"

#include <memory>
#include <vector>

#include <fmt/format.h>
#include <libmount.h>
#include <sys/sysmacros.h>

#include "sys/os/text_file.h"

namespace dnvme::sys {
namespace {

namespace fs = std::filesystem;

std::vector<fs::path> entries(const fs::path& dir) {
    std::vector<fs::path> found;
    std::error_code error;
    for (const auto& entry : fs::directory_iterator(dir, error))
        found.push_back(entry.path());
    return found;
}

/// Calls @p visit for each entry of a table that @p parse reads. A missing file has no entries.
template <class Visit>
void for_each_mount(int (*parse)(libmnt_table*, const char*), const fs::path& file, Visit visit) {
    const std::unique_ptr<libmnt_table, decltype(&mnt_unref_table)> table(mnt_new_table(),
                                                                          mnt_unref_table);
    const std::unique_ptr<libmnt_iter, decltype(&mnt_free_iter)> iterator(
        mnt_new_iter(MNT_ITER_FORWARD), mnt_free_iter);
    if (!table || !iterator || parse(table.get(), file.c_str()) != 0)
        return;
    for (libmnt_fs* entry = nullptr; mnt_table_next_fs(table.get(), iterator.get(), &entry) == 0;)
        visit(entry);
}

}  // namespace

BlockUsers::BlockUsers(fs::path root) : root_(std::move(root)) {
    for_each_mount(mnt_table_parse_file, root_ / "proc/self/mountinfo", [this](libmnt_fs* entry) {
        const dev_t number = mnt_fs_get_devno(entry);
        if (const char* target = mnt_fs_get_target(entry))
            mounts_.emplace(fmt::format("{}:{}", major(number), minor(number)), target);
    });
    for_each_mount(mnt_table_parse_swaps, root_ / "proc/swaps", [this](libmnt_fs* entry) {
        if (const char* source = mnt_fs_get_source(entry))
            swaps_.insert(source);
    });
}

std::string BlockUsers::name_of_holder(const fs::path& holder) const {
    const std::string dm_name = text_of(holder / "dm/name");
    return dm_name.empty() ? holder.filename().string() : dm_name;
}

std::string BlockUsers::direct_user(const fs::path& device, const std::string& number) const {
    if (const auto mount = mounts_.find(number); mount != mounts_.end())
        return "mounted on " + mount->second;
    std::error_code error;
    const fs::path node = fs::path("/dev") / fs::canonical(device, error).filename();
    if (swaps_.contains(node))
        return "used as swap";
    for (const fs::path& holder : entries(device / "holders"))
        return "held by " + name_of_holder(holder);
    return "";
}

std::string BlockUsers::user_of(const std::string& number) const {
    const fs::path device = root_ / "sys/dev/block" / number;
    if (std::string user = direct_user(device, number); !user.empty())
        return user;
    for (const fs::path& entry : entries(device)) {
        if (!fs::exists(entry / "partition"))
            continue;
        const std::string user = direct_user(entry, text_of(entry / "dev"));
        if (!user.empty())
            return entry.filename().string() + " is " + user;
    }
    return "";
}

}  // namespace dnvme::sys
