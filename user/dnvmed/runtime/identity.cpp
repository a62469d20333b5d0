// SPDX-License-Identifier: Apache-2.0
#include "runtime/identity.h"

#include <array>

#include <systemd/sd-id128.h>

#include "base/uuid.h"
#include "base/whole_file.h"

namespace dnvme::daemon {

namespace {

/// The application id for deriving Identity::machine, so that the machine id is not revealed.
constexpr sd_id128_t kPurpose = {{0x3f, 0x0e, 0x9c, 0x52, 0x71, 0xd4, 0x4a, 0x8b, 0x9a, 0x26, 0x5d,
                                  0xe8, 0x14, 0xb7, 0xc0, 0x6f}};

std::string text(sd_id128_t id) {
    std::array<char, SD_ID128_STRING_MAX> buffer{};
    return sd_id128_to_string(id, buffer.data());
}

/// Assumes a hypervisor unless /proc/cpuinfo shows otherwise, which it does only on x86.
bool can_be_paused() {
    const auto processors = read_whole("/proc/cpuinfo");
    return !processors || processors->find("\nflags\t") == std::string::npos ||
           processors->find(" hypervisor") != std::string::npos;
}

}  // namespace

Result<Identity> identify(const std::string& node, bool simulated) {
    if (simulated) {
        return Identity{
            .node = node, .instance = make_uuid(), .machine = make_uuid(), .boot = make_uuid()};
    }
    sd_id128_t machine{};
    if (const int got = sd_id128_get_machine_app_specific(kPurpose, &machine); got < 0) {
        return fail_errno(-got, "read the machine id, /etc/machine-id: see machine-id(5)");
    }
    sd_id128_t boot{};
    if (const int got = sd_id128_get_boot(&boot); got < 0) {
        return fail_errno(-got, "read the boot id");
    }
    return Identity{.node = node,
                    .instance = make_uuid(),
                    .machine = text(machine),
                    .boot = text(boot),
                    .can_be_paused = can_be_paused()};
}

}  // namespace dnvme::daemon
