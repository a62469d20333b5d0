// SPDX-License-Identifier: Apache-2.0
#include "dnvmectl/output/disks.h"

#include <fmt/format.h>

#include "base/size.h"
#include "base/unix_time.h"
#include "dnvmectl/output/cells.h"

namespace dnvme::ctl {

namespace {

std::string device_path(const v1::DiskView& view) {
    return or_dash(view.current_path());
}

}  // namespace

void print_list(const Printer& out, const v1::DiskList& disks) {
    if (out.is_json()) {
        return out.print_json(to_json(disks));
    }
    Table table(
        {"NAME", "NODE", "SIZE", "PROVISIONED", "ALLOCATED", "USED", "FREE", "HEALTH", "PATH"});
    for (const v1::DiskView& view : disks.disks()) {
        const v1::DiskInfo& disk = view.disk();
        out.add_row(table,
                    {disk.name(), disk.node(), format_size(disk.size_bytes()),
                     format_size(view.space().provisioned_bytes()),
                     format_size(view.space().allocated_bytes()), used_text(view.space(), "-"),
                     format_size(view.free_bytes()), health_cell(view.health()), device_path(view)},
                    view.problem());
    }
    out.print(table);
}

void print_details(const Printer& out, const v1::DiskView& view) {
    if (out.is_json()) {
        return out.print_json(to_json(view));
    }
    const v1::DiskInfo& disk = view.disk();
    const v1::Space& space = view.space();
    Table table;
    table.row({"name", disk.name()})
        .row({"uuid", disk.uuid()})
        .row({"node", disk.node()})
        .row({"size", exact_size(disk.size_bytes())})
        .row({"provisioned", exact_size(space.provisioned_bytes())})
        .row({"allocated", exact_size(space.allocated_bytes())})
        .row({"used", space.has_used_bytes() ? exact_size(space.used_bytes()) : "unknown"})
        .row({"free", exact_size(view.free_bytes())})
        .row({"health", health_cell(view.health())})
        .row({"path", device_path(view)})
        .row({"added as", disk.path()})
        .row({"labels", label_list(disk)});
    add_sectors(table, disk.sector_bytes());
    if (disk.damaged_blocks() != 0) {
        table.row({"damaged", fmt::format("{} blocks of 4 KiB, last at {}{}", disk.damaged_blocks(),
                                          time_words(disk.damaged_unix_s()),
                                          disk.failing() ? "; the disk is failing" : "")});
    }
    add_problem(table, disk.name(), view.problem());
    out.print(table);
}

void print_created(const Printer& out, const v1::DiskView& view) {
    out.result(view, "disk {} created: {} on node {} ({}){}", view.disk().name(),
               format_size(view.disk().size_bytes()), view.disk().node(), device_path(view),
               and_sectors(view.disk().sector_bytes()));
}

void print_changed(const Printer& out, const v1::DiskView& view, bool has_cleared_errors) {
    if (has_cleared_errors) {
        return out.result(view, "errors of disk {} cleared", view.disk().name());
    }
    out.result(view, "labels of disk {}: {}", view.disk().name(), label_list(view.disk()));
}

}  // namespace dnvme::ctl
