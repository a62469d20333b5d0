// SPDX-License-Identifier: Apache-2.0
#include "sys/dm/dm_names.h"

#include <atomic>
#include <cerrno>
#include <cstddef>
#include <cstring>
#include <span>
#include <string_view>

#include <sys/ioctl.h>

#include "plan/layers/device.h"
#include "sys/dm/dm_control.h"
#include "sys/os/kernel_error.h"

namespace dnvme::sys {
namespace {

/// @p list is a sequence of dm_name_list entries. In an empty list, the first entry has no device.
std::vector<DmName> names_in_list(std::span<const char> list) {
    constexpr std::size_t kName = offsetof(dm_name_list, name);
    std::vector<DmName> names;
    dm_name_list entry{};
    do {
        list = list.subspan(entry.next);
        std::memcpy(&entry, list.data(), kName);
        if (entry.dev == 0)
            continue;
        DmName& device = names.emplace_back(DmName{.name = &list[kName], .number = entry.dev});
        // The count of events follows the name and its zero, aligned to 8 bytes.
        std::uint32_t events = 0;
        std::memcpy(&events, &list[(kName + device.name.size() + 8) / 8 * 8], sizeof(events));
        device.has_had_event = events != 0;
    } while (entry.next != 0);
    return names;
}

}  // namespace

Result<std::vector<DmName>> list_dm_names() {
    static std::atomic<std::size_t> enough = 2 * sizeof(dm_ioctl);
    const auto control = open_dm_control();
    if (!control)
        return pass(control.error());
    while (true) {
        std::vector<char> buffer(enough);
        dm_ioctl header = dm_question(buffer.size());
        std::memcpy(buffer.data(), &header, sizeof(header));
        if (::ioctl(control->get(), DM_LIST_DEVICES, buffer.data()) != 0)
            return refused(errno, "list dm devices");
        std::memcpy(&header, buffer.data(), sizeof(header));
        if ((header.flags & DM_BUFFER_FULL_FLAG) == 0)
            return names_in_list(std::span(buffer).subspan(header.data_start));
        enough = 2 * buffer.size();
    }
}

std::string uuid_of_name(const std::string& name) {
    constexpr std::string_view kPrefix = "dnvme-";
    if (!name.starts_with(kPrefix))
        return "";
    const std::string uuid = "DNVME-" + name.substr(kPrefix.size());
    return plan::parse_dm_uuid(uuid) ? uuid : "";
}

}  // namespace dnvme::sys
