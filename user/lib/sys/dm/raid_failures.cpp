// SPDX-License-Identifier: Apache-2.0
#include "sys/dm/raid_failures.h"

#include <array>
#include <string>
#include <vector>

#include <fcntl.h>
#include <unistd.h>

#include "base/fd.h"
#include "model/redundancy.h"
#include "plan/layers/raid/raid.h"
#include "sys/dm/dm_client.h"
#include "sys/dm/dm_task.h"

namespace dnvme::sys {
namespace {

constexpr std::size_t kReadBytes = 4096;
/// Three stripes have data on every member, but md serves some reads from its stripe cache.
constexpr std::size_t kReadsForEachMember = 16;

/// Whether md still uses a member for which @p wanted has no metadata device.
bool uses_omitted_member(const std::string& uuid, const std::vector<std::string>& wanted) {
    const auto targets = ask_targets(DM_DEVICE_STATUS, uuid);
    if (!targets || targets->empty())
        return false;
    const auto status = plan::parse_raid_status(targets->front().params);
    if (!status || status->health.size() != wanted.size())
        return false;
    for (std::size_t i = 0; i < wanted.size(); i++) {
        if (wanted[i].empty() && status->health[i] != plan::RaidHealth::kFailed &&
            status->health[i] != plan::RaidHealth::kLeftOut)
            return true;
    }
    return false;
}

bool read_in_chunk(const Fd& array, std::size_t chunk) {
    alignas(kReadBytes) std::array<char, kReadBytes> page{};
    return ::pread(array.get(), page.data(), page.size(),
                   static_cast<off_t>(chunk * model::kRaidChunk)) > 0;
}

}  // namespace

void show_failures_to(const plan::DmDevice& wanted) {
    const std::vector<std::string> members = plan::raid_metadata(wanted.table.front());
    const Fd array(::open(dm_path(wanted.name).c_str(), O_RDONLY | O_DIRECT | O_CLOEXEC));
    for (std::size_t chunk = 0; chunk < kReadsForEachMember * members.size(); chunk++) {
        // Read once more after md has seen the failure: that read waits for the superblock writes.
        const bool knows = !uses_omitted_member(wanted.uuid, members);
        if (!read_in_chunk(array, chunk) || knows)
            return;
    }
}

}  // namespace dnvme::sys
