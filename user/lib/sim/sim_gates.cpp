// SPDX-License-Identifier: Apache-2.0
#include "sim/sim_gates.h"

#include <cerrno>

#include <fmt/format.h>
#include <linux/dm-dnvme.h>

#include "base/word_reader.h"
#include "plan/layers/gate_table.h"
#include "sys/os/kernel_error.h"

namespace dnvme::sys {

Result<std::uint64_t> SimGates::epoch_of(const std::string& uuid) const {
    const auto device = kernel_.dm.find(uuid);
    if (device == kernel_.dm.end()) {
        return refused(ENXIO, "dm device " + uuid);
    }
    if (device->second.table.empty() || device->second.table[0].type != DNVME_TARGET_NAME) {
        return refused(EINVAL, fmt::format("dm device {} is not a gate", uuid));
    }
    if (const auto fenced = fenced_.find(uuid); fenced != fenced_.end()) {
        return fenced->second;
    }
    return WordReader(device->second.table[0].params).number<std::uint64_t>();
}

Result<DnvmeStatus> SimGates::status(const std::string& uuid) {
    const Result<std::uint64_t> epoch = epoch_of(uuid);
    if (!epoch) {
        return pass(epoch.error());
    }
    DnvmeStatus status;
    status.epoch = *epoch;
    const bool standby = !plan::has_legs(kernel_.dm.at(uuid));
    status.state = standby ? DNVME_STATE_HELD : DNVME_STATE_LIVE;
    if (fenced_.contains(uuid)) {
        status.state = DNVME_STATE_FENCED;
    }
    return status;
}

Result<std::string> SimGates::send(const std::string& uuid, const std::string& text) {
    const Result<std::uint64_t> current = epoch_of(uuid);
    if (!current) {
        return pass(current.error());
    }
    WordReader words(text);
    const bool is_fence = words.word() == "fence";
    const std::uint64_t epoch = is_fence ? words.number<std::uint64_t>() : *current;
    if (is_fence && epoch <= *current) {
        return refused(ESTALE, fmt::format("gate {} is at epoch {}", uuid, *current));
    }
    if (!is_fence && !fenced_.contains(uuid)) {
        return refused(EBUSY, fmt::format("gate {} is not fenced", uuid));
    }
    fenced_[uuid] = epoch;
    const std::uint64_t below = in_flight_[uuid];
    return fmt::format("{} {} {} 0 0 {}", epoch, below == 0 ? "drained" : "undrained", below,
                       idle_.count());
}

void SimGates::forget(const std::string& uuid) {
    fenced_.erase(uuid);
    in_flight_.erase(uuid);
}

void SimGates::forget_all() {
    fenced_.clear();
    in_flight_.clear();
}

}  // namespace dnvme::sys
