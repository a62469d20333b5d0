// SPDX-License-Identifier: Apache-2.0
// System shutdown: hold, cut and fail, each for all gates at once.
#include <string>
#include <vector>

#include <fmt/format.h>
#include <linux/dm-dnvme.h>

#include "sys/executor/executor.h"

namespace dnvme::sys {
namespace {

struct Gate {
    std::string uuid;
    DnvmeStatus status;
};

Result<std::vector<Gate>> all_gates(DmClient& dm) {
    const auto devices = dm.list();
    if (!devices)
        return pass(devices.error());
    std::vector<Gate> gates;
    for (const ListedDm& device : *devices) {
        if (device.table.empty() || device.table.front().type != DNVME_TARGET_NAME)
            continue;
        auto status = dm.gate_status(device.info.uuid);
        if (!status)
            return pass(status.error());
        gates.push_back({device.info.uuid, *std::move(status)});
    }
    return gates;
}

Status message_legs(DmClient& dm, const std::vector<Gate>& gates, const char* verb) {
    for (const Gate& gate : gates) {
        for (std::size_t leg = 0; leg < gate.status.legs.size(); leg++) {
            if (Status reported =
                    dm.message(gate.uuid, fmt::format("{} {} {}", DNVME_MSG_LEG, leg, verb));
                !reported)
                return reported;
        }
    }
    return {};
}

Status cut_all(NvmetConfigfs& nvmet) {
    const auto exports = nvmet.probe();
    if (!exports)
        return pass(exports.error());
    for (const auto& [id, port] : exports->ports) {
        for (const std::string& nqn : port.subsystems) {
            if (Status cut = nvmet.unlink(id, nqn); !cut)
                return cut;
        }
    }
    return {};
}

/// A fenced gate would hold all new I/O. With dead legs it passes nothing even when it is open
/// (invariant 1). A gate without legs is left unchanged.
void open_to_fail(DmClient& dm, const Gate& gate) {
    if (gate.status.state == DNVME_STATE_LIVE)
        return;
    (void)dm.message(gate.uuid, DNVME_MSG_FAIL_HELD);
    if (!gate.status.legs.empty())
        (void)dm.message(gate.uuid, fmt::format("{} {}", DNVME_MSG_OPEN, gate.status.epoch + 1));
}

}  // namespace

/// All gates hold before any fails, so that no array can record a member failure (invariant 2).
Status LinuxKernel::halt() {
    const auto gates = all_gates(dm_);
    if (!gates)
        return pass(gates.error());
    return message_legs(dm_, *gates, DNVME_MSG_HOLD)
        .and_then([&] { return cut_all(nvmet_); })
        .and_then([&] { return message_legs(dm_, *gates, DNVME_MSG_LEG_FAIL); })
        .map([&] {
            for (const Gate& gate : *gates)
                open_to_fail(dm_, gate);
        });
}

}  // namespace dnvme::sys
