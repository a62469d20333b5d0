// SPDX-License-Identifier: Apache-2.0
#include "plan/state/references.h"

#include <algorithm>

#include <linux/dm-dnvme.h>

#include "base/words.h"

namespace dnvme::plan {
namespace {

constexpr std::string_view kDmPrefix = "{dm:";
constexpr std::string_view kDiskPrefix = "{disk:";
constexpr std::string_view kNvmePrefix = "{nvme:";
constexpr std::string_view kHeadPrefix = "{head:";

/// Calls @p take for each uuid that follows @p prefix in the table of @p device. Nothing is copied,
/// because the tables of all devices are scanned often.
template <class Take>
void each_below(const DmDevice& device, std::string_view prefix, const Take& take) {
    for (const DmTarget& target : device.table) {
        const std::string_view params = target.params;
        std::size_t at = params.find(prefix);
        while (at != std::string_view::npos) {
            const std::size_t begin = at + prefix.size();
            const std::size_t end = std::min(params.find('}', begin), params.size());
            take(params.substr(begin, end - begin));
            at = params.find(prefix, end);
        }
    }
}

std::set<std::string> all_below(const DmDevice& device, std::string_view prefix) {
    std::set<std::string> below;
    each_below(device, prefix, [&](std::string_view uuid) { below.emplace(uuid); });
    return below;
}

/// Whether some table line refers to the logical disk and satisfies @p is.
template <class Is>
bool any_on(const KernelState& state, std::string_view logical_disk_uuid, const Is& is) {
    const std::string reference = nvme_reference(logical_disk_uuid);
    return std::any_of(state.dm.begin(), state.dm.end(), [&](const auto& entry) {
        const auto& table = entry.second.table;
        return std::any_of(table.begin(), table.end(), [&](const DmTarget& target) {
            return target.params.find(reference) != std::string::npos && is(target);
        });
    });
}

}  // namespace

std::string dm_reference(std::string_view dm_uuid) {
    return concat({kDmPrefix, dm_uuid, "}"});
}

std::string disk_reference(std::string_view disk_uuid) {
    return concat({kDiskPrefix, disk_uuid, "}"});
}

std::string nvme_reference(std::string_view logical_disk_uuid) {
    return concat({kNvmePrefix, logical_disk_uuid, "}"});
}

std::string head_reference(std::string_view member_uuid) {
    return concat({kHeadPrefix, member_uuid, "}"});
}

std::string device_reference(std::string_view path) {
    return concat({"{dev:", path, "}"});
}

std::string dm_uuid_in(std::string_view word) {
    return word.starts_with(kDmPrefix)
               ? std::string(word.substr(kDmPrefix.size(), word.size() - kDmPrefix.size() - 1))
               : "";
}

bool is_disk_reference(std::string_view word) {
    return word.starts_with(kDiskPrefix);
}

std::set<std::string> dm_devices_below(const DmDevice& device) {
    return all_below(device, kDmPrefix);
}

std::set<std::string> logical_disks_below(const DmDevice& device) {
    return all_below(device, kNvmePrefix);
}

std::set<std::string> heads_below(const DmDevice& device) {
    return all_below(device, kHeadPrefix);
}

bool is_stacked_on(const DmDevice& device, std::string_view dm_uuid) {
    bool found = false;
    each_below(device, kDmPrefix,
               [&](std::string_view below) { found = found || below == dm_uuid; });
    return found;
}

bool is_held(const KernelState& state, std::string_view logical_disk_uuid) {
    return any_on(state, logical_disk_uuid, [](const DmTarget& /*target*/) { return true; });
}

bool is_exposed(const KernelState& state, std::string_view logical_disk_uuid) {
    return any_on(state, logical_disk_uuid, [](const DmTarget& target) {
        return target.params.find(DNVME_OPT_HOLD_ON_ERROR) == std::string::npos;
    });
}

std::map<std::string, std::size_t, std::less<>> count_holders(const KernelState& state) {
    std::map<std::string, std::size_t, std::less<>> holders;
    for (const auto& [uuid, device] : state.dm) {
        for (const std::string& below : dm_devices_below(device))
            holders[below]++;
    }
    for (const auto& [nqn, subsystem] : state.subsystems) {
        for (const auto& [nsid, ns] : subsystem.namespaces) {
            if (ns.enabled)
                holders[ns.device_uuid]++;
        }
    }
    return holders;
}

std::size_t count_holders(const KernelState& state, std::string_view dm_uuid) {
    std::size_t holders = 0;
    for (const auto& [uuid, device] : state.dm)
        holders += is_stacked_on(device, dm_uuid) ? 1 : 0;
    for (const auto& [nqn, subsystem] : state.subsystems) {
        for (const auto& [nsid, ns] : subsystem.namespaces)
            holders += ns.enabled && ns.device_uuid == dm_uuid ? 1 : 0;
    }
    return holders;
}

}  // namespace dnvme::plan
