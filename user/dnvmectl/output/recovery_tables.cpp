// SPDX-License-Identifier: Apache-2.0
#include "dnvmectl/output/recovery_tables.h"

#include "base/size.h"

namespace dnvme::ctl {

Table recovered_disks_table(const v1::RecoveryReport& report) {
    Table table({"DISK", "NODE", "COPY OF"});
    for (const v1::RecoveryReport::Disk& disk : report.disks()) {
        table.row({disk.name(), disk.node(), disk.copied_at().empty() ? "-" : disk.copied_at()});
    }
    return table;
}

Table recovered_volumes_table(const v1::RecoveryReport& report) {
    Table table({"VOLUME", "SIZE", "SNAPSHOTS"});
    for (const v1::RecoveryReport::Volume& volume : report.volumes()) {
        table.row(
            {volume.name(), format_size(volume.size_bytes()), std::to_string(volume.snapshots())});
        for (const std::string& note : volume.notes()) {
            table.note("  " + note);
        }
    }
    return table;
}

}  // namespace dnvme::ctl
