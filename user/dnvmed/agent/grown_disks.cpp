// SPDX-License-Identifier: Apache-2.0
#include "agent/grown_disks.h"

#include <spdlog/spdlog.h>

#include "base/size.h"
#include "model/find_uuid.h"

namespace dnvme::daemon {

Status record_grown_disks(store::Store& store, const store::Loaded& records,
                          const FoundDisks& found) {
    for (const sys::BlockDevice& device : found.usable) {
        const v1::Disk* disk = model::find_uuid(records.cluster.disks, device.label_uuid);
        if (disk == nullptr || device.size_bytes <= disk->size_bytes() ||
            !device.fault_reason.empty()) {
            continue;
        }
        v1::Disk grown = *disk;
        grown.set_size_bytes(device.size_bytes);
        if (Status written = store::Change(records).put(grown).commit(store); !written) {
            return pass(written.error(), "record the new size of disk " + disk->name());
        }
        spdlog::info("disk {} has grown to {}", disk->name(), format_size(device.size_bytes));
    }
    return {};
}

}  // namespace dnvme::daemon
