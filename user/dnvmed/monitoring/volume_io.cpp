// SPDX-License-Identifier: Apache-2.0
#include "monitoring/volume_io.h"

#include <algorithm>
#include <chrono>
#include <map>
#include <set>
#include <vector>

#include <linux/dm-dnvme.h>

#include "base/number.h"
#include "base/words.h"
#include "model/controllers.h"
#include "plan/layers/frontend/frontend.h"
#include "plan/layers/gate/status.h"
#include "plan/state/references.h"
#include "sys/dm/dm_task.h"
#include "sys/os/text_file.h"

namespace dnvme::daemon {

namespace {

/// Columns of a block device's `stat`. See Documentation/block/stat.rst in Linux. Each operation
/// has four: requests, merges, sectors and milliseconds.
constexpr std::size_t kStatRead = 0;
constexpr std::size_t kStatWrite = 4;
constexpr std::size_t kStatInFlight = 8;
constexpr std::size_t kStatDiscard = 11;
constexpr std::uint64_t kStatSectorBytes = 512;

v1::ControllerIo parse_block_stat(const std::string& text) {
    const std::vector<std::string> words = split_words(text);
    const auto column = [&](std::size_t index) -> std::uint64_t {
        return index < words.size() ? to_number<std::uint64_t>(words[index]).value_or(0) : 0;
    };
    const auto fill = [&](std::size_t first, v1::IoCounters& counters) {
        counters.set_requests(column(first));
        counters.set_bytes(column(first + 2) * kStatSectorBytes);
        counters.set_time_ms(column(first + 3));
    };
    v1::ControllerIo io;
    fill(kStatRead, *io.mutable_read());
    fill(kStatWrite, *io.mutable_write());
    fill(kStatDiscard, *io.mutable_discard());
    io.set_in_flight(column(kStatInFlight));
    return io;
}

/// Sums the held I/O of the devices below @p uuid that are not in @p visited. It stops at
/// frontends, which are read with their own records.
std::uint64_t held_below(const plan::KernelState& kernel, const std::string& uuid,
                         const GateReader& read, std::set<std::string>& visited) {
    std::uint64_t held = 0;
    for (const std::string& below : plan::dm_devices_below(kernel.dm.at(uuid))) {
        const auto device = kernel.dm.find(below);
        if (device == kernel.dm.end() || plan::is_kind(below, plan::kFrontendKind) ||
            !visited.insert(below).second) {
            continue;
        }
        const auto& table = device->second.table;
        if (!table.empty() && table.front().type == DNVME_TARGET_NAME) {
            held += read(below).value_or(GateReading()).held;
        }
        held += held_below(kernel, below, read, visited);
    }
    return held;
}

struct VolumeReading {
    v1::VolumeIo io;
    std::set<std::string> visited;  ///< dm uuids
};

void read_controllers(const plan::KernelState& kernel, const v1::Volume& part,
                      const GateReader& read, std::map<std::string, VolumeReading>& volumes) {
    std::uint32_t next = model::frontend_number(part);
    for (const v1::Controller& controller : model::controllers_of(part)) {
        const std::uint32_t number = next++;
        const std::string uuid = plan::kFrontendKind.dm_uuid(controller.uuid());
        const auto frontend = kernel.dm.contains(uuid) ? read(uuid) : std::nullopt;
        if (!frontend) {
            continue;
        }
        v1::ControllerIo io = parse_block_stat(frontend->block_stat);
        io.set_number(number);
        VolumeReading& volume = volumes[model::name_of_whole(part)];
        // Skip the gates below an idle frontend: there are many, and no host is waiting for their
        // I/O.
        const std::uint64_t below =
            io.in_flight() == 0 ? 0 : held_below(kernel, uuid, read, volume.visited);
        volume.io.set_held(volume.io.held() + frontend->held + below);
        // The I/O of a leg has already been counted at a controller of its volume.
        if (!part.has_leg_of()) {
            *volume.io.add_controllers() = std::move(io);
        }
    }
}

}  // namespace

std::optional<GateReading> read_kernel_gate(const std::string& dm_uuid) {
    sys::DmTask task = sys::DmTask::by_uuid(DM_DEVICE_STATUS, dm_uuid);
    const auto info = task.no_flush().run().and_then([&] { return task.info(); });
    if (!info) {
        return std::nullopt;
    }
    GateReading reading;
    for (const plan::DmTarget& target : task.targets()) {
        reading.held += plan::parse_dnvme_status(target.params).value_or(plan::DnvmeStatus()).held;
    }
    if (plan::is_kind(dm_uuid, plan::kFrontendKind)) {
        reading.block_stat = sys::text_of("/sys/dev/block/" + info->number + "/stat");
        if (reading.block_stat.empty()) {
            return std::nullopt;
        }
    }
    return reading;
}

std::optional<GateReading> read_simulated_gate(const std::string& /*dm_uuid*/) {
    return GateReading();
}

v1::NodeIo read_volume_io(const Observation& seen, const GateReader& read) {
    v1::NodeIo node;
    node.set_node(seen.node);
    const auto now = std::chrono::steady_clock::now().time_since_epoch();
    node.set_monotonic_ms(std::chrono::duration_cast<std::chrono::milliseconds>(now).count());
    std::map<std::string, VolumeReading> volumes;
    for (const auto& [name, part] : seen.cluster.volumes) {
        if (!part.has_copy_of() && !part.has_retained() && !part.has_transfer()) {
            read_controllers(seen.kernel, part, read, volumes);
        }
    }
    for (auto& [name, volume] : volumes) {
        volume.io.set_name(name);
        *node.add_volumes() = std::move(volume.io);
    }
    return node;
}

}  // namespace dnvme::daemon
