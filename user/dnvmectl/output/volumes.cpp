// SPDX-License-Identifier: Apache-2.0
#include "dnvmectl/output/volumes.h"

#include <algorithm>
#include <set>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/size.h"
#include "base/unix_time.h"
#include "client/words.h"
#include "dnvmectl/output/cells.h"
#include "dnvmectl/output/migrations.h"
#include "dnvmectl/output/verdict.h"
#include "host/connections.h"

namespace dnvme::ctl {

using nlohmann::ordered_json;

namespace {

/// The sync state, with the progress if it is known: "rebuilding 42%".
Cell sync_cell(const v1::MemberInfo& member, const v1::VolumeView& view) {
    const auto rebuild = std::find_if(view.rebuilds().begin(), view.rebuilds().end(),
                                      [&](const auto& one) { return one.uuid() == member.uuid(); });
    const std::string done =
        rebuild == view.rebuilds().end() ? "" : fmt::format(" {}%", rebuild->percent());
    return {api::word(member.sync()) + done,
            member.sync() == v1::MemberInfo::IN_SYNC ? Tone::good : Tone::warning};
}

std::uint32_t sector_bytes(const v1::VolumeInfo& volume) {
    return volume.legs().empty() ? 0 : volume.legs(0).sector_bytes();
}

std::string disk_name(const std::string& uuid, const DisksByUuid& disks) {
    const auto found = disks.find(uuid);
    return found == disks.end() ? uuid : found->second.name();
}

/// Names and node of a member's disks.
std::vector<Cell> disk_cells(const v1::MemberInfo& member, const DisksByUuid& disks) {
    const auto found = disks.find(member.disk_uuid());
    if (found == disks.end()) {
        return {member.disk_uuid(), "-"};
    }
    std::string names = found->second.name();
    std::set<std::string> named{"", member.disk_uuid()};
    for (const auto& slice : member.further_slices()) {
        if (named.insert(slice.disk_uuid()).second) {
            names += "+" + disk_name(slice.disk_uuid(), disks);
        }
    }
    return {names, found->second.node()};
}

/// For example "site=a, rack!=7; anti-affinity db; preferred site a; manual". May be empty.
std::string placement_text(const v1::PlacementRules& placement) {
    std::vector<std::string> parts;
    if (!placement.rules().empty()) {
        parts.push_back(fmt::format("{}", fmt::join(placement.rules(), ", ")));
    }
    if (!placement.anti_affinity().empty()) {
        parts.push_back("anti-affinity " + placement.anti_affinity());
    }
    if (!placement.preferred_site().empty()) {
        parts.push_back("preferred site " + placement.preferred_site());
    }
    if (placement.pinned()) {
        parts.emplace_back("manual");
    }
    return fmt::format("{}", fmt::join(parts, "; "));
}

/// The offsets of all slices of a member, in order. Those on other disks than the first one have
/// the name of the disk as a prefix.
std::string offsets_cell(const v1::MemberInfo& member, const DisksByUuid& disks) {
    std::string cell = format_size(member.offset_bytes());
    for (const auto& slice : member.further_slices()) {
        const std::string disk =
            slice.disk_uuid().empty() ? "" : disk_name(slice.disk_uuid(), disks) + ":";
        cell += ", " + disk + format_size(slice.offset_bytes());
    }
    return cell;
}

void add_members(Table& table, int number, const v1::LegInfo& leg, const v1::VolumeView& view,
                 const DisksByUuid& disks) {
    const auto add = [&](const v1::MemberInfo& member, const std::string& label) {
        const auto disk = disk_cells(member, disks);
        table.row({std::to_string(number), std::to_string(leg.epoch()), label, disk[0], disk[1],
                   offsets_cell(member, disks), format_size(member.size_bytes()),
                   sync_cell(member, view)});
    };
    for (int i = 0; i < leg.members_size(); ++i) {
        add(leg.members(i), std::to_string(i));
        if (leg.members(i).has_successor()) {
            add(leg.members(i).successor(), fmt::format("{} (new)", i));
        }
    }
}

Table member_table(const v1::VolumeView& view, const DisksByUuid& disks) {
    const v1::VolumeInfo& volume = view.volume();
    Table table({"LEG", "EPOCH", "MEMBER", "DISK", "NODE", "OFFSET", "SIZE", "STATE"});
    for (int i = 0; i < view.legs_size(); ++i) {
        for (const v1::LegInfo& leg : view.legs(i).volume().legs()) {
            add_members(table, i, leg, view.legs(i), disks);
        }
    }
    for (int i = 0; view.legs().empty() && i < volume.legs_size(); ++i) {
        add_members(table, i, volume.legs(i), view, disks);
    }
    return table;
}

/// The owner and the standbys of each leg of a multi-active volume.
Table owner_table(const v1::VolumeView& view) {
    Table table({"LEG", "NAME", "OWNER", "STANDBYS", "HEALTH"});
    for (int i = 0; i < view.legs_size(); ++i) {
        std::string owner;
        std::vector<std::string> standbys;
        for (const v1::ControllerView& controller : view.legs(i).controllers()) {
            if (controller.role() == v1::ROLE_ACTIVE) {
                owner = controller.node();
            } else {
                standbys.push_back(controller.node());
            }
        }
        table.row({std::to_string(i), view.legs(i).volume().name(), or_dash(owner),
                   joined(standbys), health_cell(view.legs(i))});
    }
    return table;
}

bool has_standbys(const v1::VolumeView& view) {
    return !view.volume().standbys().empty() || view.volume().mode() == v1::MODE_ACTIVE_ACTIVE;
}

Table controller_table(const v1::VolumeView& view) {
    Table table({"CONTROLLER", "ROLE", "NODE", "PORTALS", "SUBSYSTEM"});
    for (const v1::ControllerView& controller : view.controllers()) {
        table.row({std::to_string(controller.number()),
                   controller.in_other_cluster() ? "other cluster" : api::word(controller.role()),
                   controller.node(), portal_list(controller.portals()),
                   controller.subsystem_nqn()});
    }
    return table;
}

Table replica_table(const v1::VolumeView& view) {
    Table table({"REPLICA", "NODE", "STATE", "HEALTH", "PORTALS"});
    for (const v1::VolumeView& replica : view.replicas()) {
        table.row({replica.volume().name(), replica.controllers(0).node(),
                   api::word(replica.volume().replica().state()), health_cell(replica),
                   portal_list(replica.portals())});
    }
    return table;
}

/// All replicas of a host-mirrored volume have the same layout.
const v1::VolumeInfo& layout_of(const v1::VolumeView& view) {
    return (view.replicas().empty() ? view : view.replicas(0)).volume();
}

/// The first leg that has a pool.
const v1::LegInfo& first_leg(const v1::VolumeView& view) {
    const auto& legs = (view.legs().empty() ? layout_of(view) : view.legs(0).volume()).legs();
    return legs.empty() ? v1::LegInfo::default_instance() : legs[0];
}

bool is_encrypted(const v1::VolumeView& view) {
    return first_leg(view).encrypted();
}

/// The owner columns appear only if some volume can change its owner, and the column ENCRYPTED only
/// if some volume is encrypted.
std::vector<std::string> volume_headers(bool owners, bool encryption) {
    std::vector<std::string> headers{"NAME", "SIZE", "LEGS", "REDUNDANCY", "HEALTH", "HOSTS"};
    if (encryption) {
        headers.emplace_back("ENCRYPTED");
    }
    if (owners) {
        headers.insert(headers.end(), {"CONTROLLERS", "OWNER", "EPOCH"});
    }
    headers.emplace_back("USED");
    return headers;
}

std::vector<Cell> volume_row(const v1::VolumeView& view, bool owners, bool encryption) {
    const v1::VolumeInfo& volume = view.volume();
    std::vector<Cell> row{volume.name(),
                          volume.retained() ? "-" : format_size(volume.size_bytes()),
                          std::to_string(layout_of(view).legs_size()),
                          api::redundancy_word(view),
                          health_cell(view),
                          joined(volume.hosts())};
    if (encryption) {
        row.emplace_back(is_encrypted(view) ? "yes" : "no");
    }
    if (owners && volume.mode() == v1::MODE_ACTIVE_ACTIVE) {
        row.insert(row.end(), {std::to_string(view.controllers_size()), "all", "-"});
    } else if (owners && !view.replicas().empty()) {
        row.insert(row.end(), {"-", "-", "-"});
    } else if (owners) {
        row.insert(row.end(), {std::to_string(volume.standbys_size() + 1),
                               std::to_string(volume.owner()), std::to_string(volume.epoch())});
    }
    row.emplace_back(used_text(view, "-"));
    return row;
}

/// The nodes that serve the volume now.
std::string active_nodes(const v1::VolumeView& view) {
    std::vector<std::string> nodes;
    for (const v1::ControllerView& controller : view.controllers()) {
        if (controller.role() == v1::ROLE_ACTIVE) {
            nodes.push_back(controller.node());
        }
    }
    return joined(nodes);
}

/// ", 1 standby", or nothing.
std::string and_standbys(const v1::VolumeView& view) {
    const int count = (view.legs().empty() ? view : view.legs(0)).volume().standbys_size();
    return count == 0 ? "" : fmt::format(", {} standby{}", count, count == 1 ? "" : "s");
}

constexpr auto kRetained = "deleted, but its pools still hold snapshots or clones";

/// Adds the space usage of a volume, and the other users of its pools.
void add_space(Table& table, const v1::VolumeView& view) {
    const auto& legs = (view.legs().empty() ? view : view.legs(0)).volume().legs();
    const v1::Space& pools = view.pool_space();
    table.row({"used", used_text(view, "unknown")})
        .row(
            {"pools", fmt::format("{} provisioned, {} allocated, {} used{}",
                                  format_size(pools.provisioned_bytes()),
                                  format_size(pools.allocated_bytes()), used_text(pools, "unknown"),
                                  !legs.empty() && legs[0].thin() ? " (thin)" : "")});
    if (!view.shares_pools_with().empty()) {
        table.row({"shared with", joined(view.shares_pools_with())});
    }
    if (view.volume().read_only()) {
        table.row({"access", "read-only"});
        return;
    }
    if (!view.volume().source().empty()) {
        table.row(
            {view.shares_pools_with().empty() ? "copy of" : "clone of", view.volume().source()});
    }
    if (view.has_flattened_bytes()) {
        const std::string& problem = view.flatten_problem();
        table.row({"flatten", fmt::format("{} left{}{}", format_size(api::flatten_left_bytes(view)),
                                          problem.empty() ? "" : "; ", problem)});
    }
    table.row({"snapshots", std::to_string(view.snapshot_count())});
}

void add_preallocation(Table& table, const v1::VolumeView& view) {
    const auto& legs = (view.legs().empty() ? view : view.legs(0)).volume().legs();
    if (legs.empty() || !legs[0].preallocate()) {
        return;
    }
    const std::uint64_t left = view.preallocation_left_bytes();
    const std::string progress = left == 0 ? "complete" : format_size(left) + " left";
    table.row({"preallocation", view.has_preallocation_left_bytes() ? progress : "unknown"});
}

/// The recorded lease applies only while the volume has a standby.
void add_lease(Table& table, const v1::VolumeInfo& volume) {
    if (!volume.standbys().empty() && !volume.legs().empty() && volume.legs(0).has_lease_ms()) {
        table.row({"lease", fmt::format("{} ms", volume.legs(0).lease_ms())});
    }
}

/// Returns an empty string if the volume has no rebuild limit.
std::string rebuild_rate(const v1::VolumeView& view) {
    const auto& legs = (view.legs().empty() ? view : view.legs(0)).volume().legs();
    const std::uint64_t bytes = legs.empty() ? 0 : legs[0].rebuild_bytes_per_s();
    return bytes == 0 ? "" : format_size(bytes) + "/s";
}

/// "running, 42% done; limit 100 MiB/s; every 7d, next at ..."
std::string scrub_summary(const v1::ScrubView& scrub) {
    constexpr std::uint32_t kHour = 3600;
    constexpr std::uint32_t kDay = 24 * kHour;
    std::string text = scrub.completed_unix_s() == 0
                           ? "never completed"
                           : "completed " + time_words(scrub.completed_unix_s());
    if (scrub.running()) {
        text = fmt::format("{}, {}% done; limit {}/s",
                           scrub.paused().empty() ? "running" : "paused (" + scrub.paused() + ")",
                           scrub.percent(), format_size(scrub.bytes_per_s()));
    } else if (scrub.completed_unix_s() != 0 && scrub.findings().empty()) {
        text += ", no problem found";
    }
    if (const std::uint32_t interval = scrub.interval_s(); interval != 0) {
        const bool in_days = interval % kDay == 0;
        text += fmt::format("; every {}{}, next at {}", interval / (in_days ? kDay : kHour),
                            in_days ? 'd' : 'h', time_words(scrub.next_unix_s()));
    }
    return text;
}

/// The device that hosts get, and the NSID of each host that does not have the usual one.
void add_attachments(Table& table, const v1::VolumeView& view) {
    const v1::VolumeInfo& volume = view.volume();
    if (!volume.hosts().empty()) {
        table.row({"device", host::device_on_host(view)});
    }
    for (const v1::AttachmentInfo& attachment : volume.attachments()) {
        if (attachment.nsid() != 1) {
            table.row({"nsid on " + attachment.host(), std::to_string(attachment.nsid())});
        }
    }
}

std::string checksum_state(const v1::VolumeView& view) {
    int members = 0;
    int converted = 0;
    bool lacks_space = false;
    bool is_copying = false;
    const auto count = [&](const v1::VolumeView& part) {
        for (const v1::LegInfo& leg : part.volume().legs()) {
            for (const v1::MemberInfo& member : leg.members()) {
                ++members;
                converted += member.checksums() ? 1 : 0;
                lacks_space |= member.lacks_space_to_convert();
                is_copying |= !member.checksums() && member.successor().checksums();
            }
        }
    };
    if (view.legs().empty() && view.replicas().empty()) {
        count(view);
    }
    std::ranges::for_each(view.legs(), count);
    std::ranges::for_each(view.replicas(), count);
    const v1::LegInfo& leg = first_leg(view);
    if (leg.has_checksums() && !leg.checksums()) {
        return "no";
    }
    if (leg.checksums() && converted == members) {
        return "yes";
    }
    const char* state = leg.checksums() ? "is waiting" : "has not begun";
    if (is_copying || lacks_space) {
        state = is_copying ? "is running" : "lacks space";
    }
    return fmt::format("{} of {} member{}; the conversion {}", converted, members,
                       members == 1 ? "" : "s", state);
}

void add_damage(Table& table, const v1::VolumeView& view) {
    const v1::DamageView& damage = view.damage();
    table.row({"checksums", damage.repaired_bytes() == 0
                                ? checksum_state(view)
                                : fmt::format("{}; {} repaired", checksum_state(view),
                                              format_size(damage.repaired_bytes()))});
    std::vector<std::string> lost;
    for (const v1::DamageView::Range& range : damage.lost()) {
        lost.push_back(
            fmt::format("{} at offset {}", format_size(range.size_bytes()), range.offset_bytes()));
    }
    for (const std::string& snapshot : damage.damaged_snapshots()) {
        lost.push_back("data of snapshot " + snapshot);
    }
    if (damage.has_lost_metadata()) {
        lost.emplace_back("pool metadata");
    }
    if (damage.is_incomplete()) {
        lost.emplace_back("further data that is not located");
    }
    for (const std::string& line : lost) {
        table.row({"damaged", Cell(line, Tone::bad)});
    }
}

void add_scrub(Table& table, const v1::VolumeView& view) {
    if (view.has_scrub()) {
        table.row({"scrub", scrub_summary(view.scrub())});
    }
    for (const std::string& finding : view.scrub().findings()) {
        table.row({"scrub found", Cell(finding, Tone::bad)});
    }
}

void print_replicated(const Printer& out, const v1::VolumeView& view) {
    const v1::VolumeInfo& volume = view.volume();
    Table table;
    table.row({"name", volume.name()})
        .row({"uuid", volume.uuid()})
        .row({"size", exact_size(volume.size_bytes())})
        .row({"mode", "host-mirrored"})
        .row({"redundancy", api::redundancy_word(view)})
        .row({"health", health_cell(view)})
        .row({"hosts", joined(volume.hosts())})
        .row({"device", host::device_on_host(view)})
        .row({"labels", label_list(volume)});
    add_problem(table, volume.name(), view.problem());
    out.print(table);
    out.stream() << '\n';
    out.print(replica_table(view));
}

}  // namespace

void print_list(const Printer& out, const v1::VolumeList& volumes) {
    if (out.is_json()) {
        return out.print_json(to_json(volumes));
    }
    const auto& views = volumes.volumes();
    const bool owners = std::any_of(views.begin(), views.end(), has_standbys);
    const bool encryption = std::ranges::any_of(views, is_encrypted);
    Table table(volume_headers(owners, encryption));
    for (const v1::VolumeView& view : views) {
        out.add_row(table, volume_row(view, owners, encryption), view.problem());
        if (view.volume().retained() && !out.is_quiet()) {
            table.note(fmt::format("  {}: {}", view.volume().name(), kRetained));
        }
    }
    out.print(table);
}

void print_details(const Printer& out, const v1::VolumeView& view, const DisksByUuid& disks) {
    if (out.is_json()) {
        return out.print_json(to_json(view));
    }
    if (!view.replicas().empty()) {
        print_replicated(out, view);
        return;
    }
    const v1::VolumeInfo& volume = view.volume();
    Table table;
    table.row({"name", volume.name()})
        .row({"uuid", volume.uuid()})
        .row(volume.retained() ? std::vector<Cell>{"state", kRetained}
                               : std::vector<Cell>{"size", exact_size(volume.size_bytes())});
    add_space(table, view);
    add_preallocation(table, view);
    if (is_encrypted(view)) {
        table.row({"encryption", "AES-256-XTS"});
    }
    if (api::tls_of(volume) != v1::TLS_NONE) {
        table.row({"tls", api::word(api::tls_of(volume))});
    }
    table.row({"chunk", format_size(volume.chunk_bytes())})
        .row({"redundancy", api::redundancy_word(view)})
        .row({"health", health_cell(view)})
        .row({"epoch", std::to_string(volume.epoch())})
        .row({"subsystem", view.subsystem_nqn()})
        .row({"portals", portal_list(view.portals())})
        .row({"hosts", joined(volume.hosts())});
    add_attachments(table, view);
    if (view.has_migration()) {
        table.row({"migration", migration_state(view.migration())});
    }
    if (const v1::ForeignSource& origin = volume.origin(); volume.has_origin()) {
        table.row({"importing from", origin.device() + origin.subsystem_nqn()});
    }
    if (!volume.detaching_hosts().empty()) {
        table.row({"detaching", joined(volume.detaching_hosts())});
    }
    if (!volume.labels().empty()) {
        table.row({"labels", label_list(volume)});
    }
    add_sectors(table, sector_bytes(volume));
    add_lease(table, view.legs().empty() ? volume : view.legs(0).volume());
    if (const std::string rate = rebuild_rate(view); !rate.empty()) {
        table.row({"rebuild rate", rate});
    }
    // Without an explicit node, the volume is served by the node of its disks.
    if (!volume.node().empty()) {
        table.row({"node", active_nodes(view)});
    }
    if (const std::string placement = placement_text(volume.placement()); !placement.empty()) {
        table.row({"placement", placement});
    }
    add_damage(table, view);
    add_scrub(table, view);
    add_problem(table, volume.name(), view.problem());
    out.print(table);
    out.stream() << '\n';
    out.print(member_table(view, disks));
    if (!view.legs().empty()) {
        out.stream() << '\n';
        out.print(owner_table(view));
    }
    if (has_standbys(view)) {
        out.stream() << '\n';
        out.print(controller_table(view));
    }
}

void print_created(const Printer& out, const v1::VolumeView& view) {
    if (out.is_json()) {
        return out.print_json(to_json(view));
    }
    const v1::VolumeInfo& volume = view.volume();
    out.say("volume {} created{}: {}, {} {}, redundancy {}{}{}{}", volume.name(),
            volume.source().empty() ? "" : " from " + volume.source(),
            format_size(volume.size_bytes()), layout_of(view).legs_size(),
            layout_of(view).legs_size() == 1 ? "leg" : "legs", api::redundancy_word(view),
            and_standbys(view), and_sectors(sector_bytes(layout_of(view))),
            is_encrypted(view) ? ", encrypted" : "");
    if (view.has_flattened_bytes()) {
        print_flattened(out, view);
    }
}

void print_changed(const Printer& out, const v1::VolumeView& view, bool shows_checksums) {
    if (out.is_json()) {
        return out.print_json(to_json(view));
    }
    const v1::VolumeInfo& volume = view.volume();
    const std::string& site = volume.placement().preferred_site();
    const std::string rate = rebuild_rate(view);
    out.say("volume {} has {} controller{} and {}{}{}{}; labels: {}", volume.name(),
            view.controllers_size(), view.controllers_size() == 1 ? "" : "s",
            site.empty() ? "no preferred site" : "preferred site " + site,
            volume.has_preferred_owner() && !site.empty() ? ", and moves there in a minute" : "",
            rate.empty() ? "" : "; rebuild rate: " + rate,
            api::tls_of(volume) == v1::TLS_NONE ? "" : "; TLS: " + api::word(api::tls_of(volume)),
            label_list(volume));
    if (shows_checksums) {
        out.say("checksums: {}", checksum_state(view));
    }
}

void print_flattened(const Printer& out, const v1::VolumeView& view) {
    if (out.is_json()) {
        return out.print_json(to_json(view));
    }
    const v1::VolumeInfo& volume = view.volume();
    if (view.has_flattened_bytes()) {
        const char* what = api::has_own_legs(view) ? "changing its layout" : "being flattened";
        out.say("volume {} is {}: see 'dnvmectl job list' for progress", volume.name(),
                volume.has_origin() ? "usable, and is being filled from its source" : what);
    } else if (api::has_own_legs(view)) {
        out.say("volume {} has legs of its own: {} {}, redundancy {}", volume.name(),
                volume.legs_size(), volume.legs_size() == 1 ? "leg" : "legs",
                api::redundancy_word(view));
    } else {
        out.say("volume {} is no longer being flattened", volume.name());
    }
}

void print_exported_image(const Printer& out, const std::string& name, const std::string& file,
                          const std::string& format) {
    if (out.is_json()) {
        return out.print_json({{"name", name}, {"file", file}, {"format", format}});
    }
    out.say("{} exported to {} ({})", name, file, format);
}

void print_activated(const Printer& out, const v1::VolumeView& view) {
    if (out.is_json()) {
        return out.print_json(to_json(view));
    }
    const v1::VolumeInfo& volume = view.volume();
    if (volume.fenced()) {
        out.say("volume {} is fenced as of epoch {}", volume.name(), volume.epoch());
        return;
    }
    out.say("volume {} is owned by controller {} as of epoch {}", volume.name(), volume.owner(),
            volume.epoch());
}

void print_scrubbed(const Printer& out, const v1::VolumeView& view, const v1::Plan& plan) {
    if (out.is_json()) {
        ordered_json document = to_json(view);
        document["notes"] = to_json(plan)["notes"];
        return out.print_json(document);
    }
    for (const std::string& note : plan.notes()) {
        out.say("{}", note);
    }
    out.say("scrub of volume {}: {}", view.volume().name(), scrub_summary(view.scrub()));
    for (const std::string& finding : view.scrub().findings()) {
        out.say("found: {}", finding);
    }
}

}  // namespace dnvme::ctl
