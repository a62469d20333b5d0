// SPDX-License-Identifier: Apache-2.0
#include "sys/transport/queues.h"

#include <sstream>

#include <linux/nvmet-mpath-ext.h>

#include "base/whole_file.h"
#include "model/names.h"

namespace dnvme::sys {
namespace {

std::optional<QueuePhase> to_queue_phase(const std::string& word) {
    if (word == NVMET_MPATH_EXT_QUEUES_WAITING)
        return QueuePhase::waiting;
    if (word == NVMET_MPATH_EXT_QUEUES_CONNECTING)
        return QueuePhase::connecting;
    if (word == NVMET_MPATH_EXT_QUEUES_LIVE)
        return QueuePhase::live;
    return std::nullopt;
}

}  // namespace

TrustedQueues trusted_queues() {
    const auto text = read_whole("/dev/" NVMET_MPATH_EXT_QUEUES_DEVICE);
    return text ? parse_trusted_queues(*text) : std::nullopt;
}

TrustedQueues parse_trusted_queues(const std::string& text) {
    std::map<QueueId, QueuePhase> queues;
    std::istringstream lines(text);
    for (std::string line; std::getline(lines, line);) {
        std::istringstream words(line);
        std::string first;
        QueueId id;
        words >> first >> id.service >> id.host;
        const std::optional<QueuePhase> phase = to_queue_phase(first);
        if (!words || !phase)
            return std::nullopt;
        id.host = model::canonical_address(id.host);
        while (words >> id.host_port)
            queues[id] = *phase;
    }
    return queues;
}

}  // namespace dnvme::sys
