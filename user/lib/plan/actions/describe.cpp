// SPDX-License-Identifier: Apache-2.0
// The description of each action for --dry-run, progress reports and the log.
#include <array>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/size.h"
#include "plan/actions/action.h"
#include "plan/layers/gate/gate.h"

namespace dnvme::plan {
namespace {

std::string line(const DmTarget& target) {
    return fmt::format("{} {} {} {}", target.start_sectors, target.length_sectors, target.type,
                       target.params);
}

std::string table(const DmDevice& device) {
    std::vector<std::string> lines;
    for (const DmTarget& target : device.table)
        lines.push_back(line(target));
    return fmt::format("{}", fmt::join(lines, "; "));
}

/// The name of the device under /dev/mapper.
std::string name_of(const std::string& dm_uuid) {
    const auto identity = parse_dm_uuid(dm_uuid);
    return identity ? identity->kind.dm_name(identity->uuid) : dm_uuid;
}

/// Formats the address of a port or of a connection.
template <class A>
std::string endpoint(const A& a) {
    const bool v6 = a.address.find(':') != std::string::npos;
    return fmt::format("{}{}{}:{}", v6 ? "[" : "", a.address, v6 ? "]" : "", a.service);
}

std::string sentence(const LoadModule& a) {
    return fmt::format("load module {}", a.module);
}

std::string sentence(const CreateDm& a) {
    return fmt::format("create dm device {}: {}", a.device.name, table(a.device));
}

std::string sentence(const ReloadDm& a) {
    const std::string back = a.returning.empty()
                                 ? ""
                                 : fmt::format("; member {} is resynchronized from its bitmap",
                                               fmt::join(a.returning, ", "));
    return fmt::format("reload dm device {}: {}{}", a.device.name, table(a.device), back);
}

std::string sentence(const Fence& a) {
    return fmt::format("fence dm device {} under epoch {} and wait up to {} ms until it is drained",
                       name_of(a.uuid), a.epoch, a.drain_ms);
}

std::string sentence(const FailAll& a) {
    return fmt::format("fail the I/O that dm device {} holds", name_of(a.uuid));
}

std::string sentence(const ResumeDm& a) {
    return fmt::format("resume dm device {}", name_of(a.uuid));
}

std::string sentence(const RemoveDm& a) {
    return fmt::format("remove dm device {}", a.name);
}

std::string sentence(const WipeDm& a) {
    return fmt::format("wipe dm device {}: {} from byte {}", name_of(a.uuid),
                       format_size(a.length_bytes), a.offset_bytes);
}

std::string sentence(const WipeRemote& a) {
    return fmt::format("wipe logical disk {} of another node: {} from byte {}", a.logical_disk,
                       format_size(a.length_bytes), a.offset_bytes);
}

std::string sentence(const ResyncDirty& a) {
    return fmt::format("resynchronize the dirty regions of dm device {}", name_of(a.rmeta_uuid));
}

std::string sentence(const TrustParity& a) {
    return fmt::format("mark all parity as valid on dm device {}", name_of(a.rmeta_uuid));
}

std::string sentence(const FailMember& a) {
    const bool leg = is_kind(a.uuid, kLegKind);
    return fmt::format("fail all I/O to {} gate {}", leg ? "leg" : "member", name_of(a.uuid));
}

std::string sentence(const ReleaseMember& a) {
    return fmt::format("resubmit the I/O that member gate {} holds", name_of(a.uuid));
}

std::string sentence(const HoldErrors& a) {
    return fmt::format("make the members of dm device {} hold failed I/O from now on",
                       name_of(a.uuid));
}

std::string sentence(const Preallocate& a) {
    if (a.is_complete)
        return fmt::format("mark leg {} of {} as preallocated", a.leg, name_of(a.uuid));
    return fmt::format("preallocate leg {} of {} from sector {}", a.leg, name_of(a.uuid), a.sector);
}

std::string sentence(const StartCopy& a) {
    return fmt::format("start copying the data through {}", name_of(a.uuid));
}

std::string sentence(const DetachCopy& a) {
    return fmt::format("continue without the destination of {}", name_of(a.uuid));
}

std::string sentence(const RecordMigration& a) {
    switch (a.step) {
        case RecordMigration::Step::begin:
            return fmt::format("record that the writes to volume {} are tracked", a.volume);
        case RecordMigration::Step::reset:
            return fmt::format("record that volume {} must be compared with its other copy: {}",
                               a.volume, a.reason);
        case RecordMigration::Step::open_link:
            return fmt::format("ask the other cluster to export its copy of volume {}", a.volume);
        case RecordMigration::Step::close_link:
            return fmt::format("record that the other copy of volume {} is stale: {}", a.volume,
                               a.reason);
        case RecordMigration::Step::synced:
            return fmt::format("record that the other copy of volume {} is in sync", a.volume);
        case RecordMigration::Step::release:
            break;
    }
    return fmt::format("record that the other cluster may serve volume {}", a.volume);
}

std::string sentence(const RecordFlatten& a) {
    switch (a.step) {
        case RecordFlatten::Step::begin:
            return fmt::format("record that volume {} writes to its new legs too", a.volume);
        case RecordFlatten::Step::synced:
            return fmt::format("record that the new legs of volume {} have all data", a.volume);
        case RecordFlatten::Step::resume:
            return fmt::format("record that the copy of volume {} resumes: {}", a.volume, a.reason);
        case RecordFlatten::Step::commit:
            return fmt::format("record that volume {} has legs of its own", a.volume);
        case RecordFlatten::Step::abandon:
        case RecordFlatten::Step::discard:
            break;
    }
    return fmt::format("give up the new legs of volume {}: {}", a.volume, a.reason);
}

std::string sentence(const CreateThin& a) {
    return fmt::format(
        "create thin volume {} in dm device {}{}", a.thin_id, name_of(a.pool_uuid),
        a.origin_id ? fmt::format(", as a copy of thin volume {}", *a.origin_id) : "");
}

std::string sentence(const DeleteThin& a) {
    return fmt::format("delete thin volume {} in dm device {}", a.thin_id, name_of(a.pool_uuid));
}

std::string sentence(const Pause& a) {
    return fmt::format("pause the I/O of dm device {}", name_of(a.uuid));
}

std::string sentence(const Unpause& a) {
    return fmt::format("resume the I/O of dm device {}{}", name_of(a.uuid),
                       a.after_ms == 0 ? "" : fmt::format(" within {} ms", a.after_ms));
}

std::string sentence(const MarkCloned& a) {
    return fmt::format("record that volume {} has its thin volumes", a.volume);
}

std::string sentence(const ForgetThins& a) {
    return fmt::format("record that the pools of volume {} no longer have thin volume {}", a.volume,
                       fmt::join(a.thin_ids, ", "));
}

std::string sentence(const RecordSnapshot& a) {
    constexpr std::array kStates{"pending", "prepared", "started", "created", "complete"};
    return fmt::format("record that snapshot {} is {} on this node", a.snapshot,
                       kStates.at(static_cast<std::size_t>(a.to)));
}

std::string sentence(const AbortSnapshots& a) {
    return fmt::format("discard snapshot {} and the rest of its group: {}", a.snapshot, a.reason);
}

std::string sentence(const CreateNvmetHost& a) {
    return fmt::format("create nvmet host {}", a.nqn);
}

std::string sentence(const SetHostSecret& a) {
    return fmt::format("{} the secret of nvmet host {}", a.secret.empty() ? "remove" : "set",
                       a.nqn);
}

std::string sentence(const AddPsk& a) {
    return "add a TLS key of " + keys::describe_psk(a.psk.identity);
}

std::string sentence(const RemovePsk& a) {
    return "remove a TLS key of " + keys::describe_psk(a.identity);
}

std::string sentence(const Reauthenticate& a) {
    return fmt::format("authenticate to {} with a new secret", a.connection.nqn);
}

std::string sentence(const RemoveNvmetHost& a) {
    return fmt::format("remove nvmet host {}", a.nqn);
}

std::string sentence(const CreateSubsystem& a) {
    const std::string ids = a.ids == model::ControllerIds{}
                                ? ""
                                : fmt::format(", connections {} to {}", a.ids.first, a.ids.last);
    return fmt::format("create nvmet subsystem {} with serial number {}{}", a.nqn, a.serial, ids);
}

std::string sentence(const RemoveSubsystem& a) {
    return fmt::format("remove nvmet subsystem {}", a.nqn);
}

std::string sentence(const CreateNamespace& a) {
    return fmt::format("create namespace {} of nvmet subsystem {} on dm device {} with uuid {}",
                       a.nsid, a.nqn, name_of(a.ns.device_uuid), a.ns.uuid);
}

std::string sentence(const AnnounceSize& a) {
    return fmt::format("announce that namespace {} of nvmet subsystem {} has {}{}", a.nsid, a.nqn,
                       format_size(a.size_bytes), a.rescan ? ", and have hosts rescan it" : "");
}

std::string sentence(const RemoveNamespace& a) {
    return fmt::format("remove namespace {} of nvmet subsystem {}", a.nsid, a.nqn);
}

std::string sentence(const SetHostView& a) {
    return fmt::format("show nvmet subsystem {} to host {}{}{}{}{}{}", a.nqn, a.host_nqn,
                       a.view == HostView() ? " unchanged" : "",
                       a.view.nsid == 0 ? "" : fmt::format(", with NSID {}", a.view.shown_nsid),
                       a.view.passive ? ", as inaccessible" : "",
                       a.view.read_only ? ", as write-protected" : "",
                       a.view.guarded ? ", after a check of each connection" : "");
}

std::string sentence(const AllowHost& a) {
    return fmt::format("allow host {} on nvmet subsystem {}", a.host_nqn, a.nqn);
}

std::string sentence(const DisallowHost& a) {
    if (a.evicts)
        return fmt::format("evict host {} from nvmet subsystem {}", a.host_nqn, a.nqn);
    return fmt::format("disallow host {} on nvmet subsystem {}", a.host_nqn, a.nqn);
}

std::string sentence(const CreatePort& a) {
    return fmt::format("create nvmet port {} at {}{}{}", a.port.id, endpoint(a.port),
                       a.port.tls ? " with TLS" : "", a.port.inaccessible ? ", inaccessible" : "");
}

std::string sentence(const RemovePort& a) {
    return fmt::format("remove nvmet port {}", a.id);
}

std::string sentence(const SetAccess& a) {
    return fmt::format("make nvmet port {} {}", a.port,
                       a.inaccessible ? "inaccessible" : "optimized");
}

std::string sentence(const LinkSubsystem& a) {
    return fmt::format("link nvmet subsystem {} to port {}", a.nqn, a.port);
}

std::string sentence(const UnlinkSubsystem& a) {
    return fmt::format("unlink nvmet subsystem {} from port {}", a.nqn, a.port);
}

std::string sentence(const Connect& a) {
    return fmt::format("connect to nvmet subsystem {} at {} as {}{}", a.connection.nqn,
                       endpoint(a.connection), a.connection.host_nqn,
                       a.connection.tls ? " with TLS" : "");
}

std::string sentence(const Disconnect& a) {
    return fmt::format("disconnect from nvmet subsystem {} as {}", a.nqn, a.host_nqn);
}

std::string sentence(const CreateHead& a) {
    std::vector<std::string> settings;
    for (const auto& [attribute, value] : a.attributes)
        settings.push_back(fmt::format("{}={}", attribute, value));
    return fmt::format("create head {}: {}", a.head, fmt::join(settings, " "));
}

std::string sentence(const SetHead& a) {
    return fmt::format("set {} of head {} to {}", a.attribute, a.head, a.value);
}

std::string sentence(const EnableHead& a) {
    return fmt::format("enable head {}", a.head);
}

std::string sentence(const DisableHead& a) {
    return fmt::format("disable head {}", a.head);
}

std::string sentence(const RemoveHead& a) {
    return fmt::format("remove head {}", a.head);
}

std::string sentence(const CreatePath& a) {
    return fmt::format("create path {} of head {} with priority {}{}", a.path, a.head, a.priority,
                       a.identity.empty() ? "" : " and identity " + a.identity);
}

std::string sentence(const SetPriority& a) {
    return fmt::format("set priority of path {} of head {} to {}", a.path, a.head, a.priority);
}

std::string sentence(const EnablePath& a) {
    return fmt::format("enable path {} of head {} on {}", a.path, a.head, a.device);
}

std::string sentence(const DisablePath& a) {
    return fmt::format("disable path {} of head {}", a.path, a.head);
}

std::string sentence(const RemovePath& a) {
    return fmt::format("remove path {} of head {}", a.path, a.head);
}

std::string sentence(const MarkFormatted& a) {
    return fmt::format("record the legs of volume {} as formatted", a.volume);
}

const char* sync_words(const RecordMember& a) {
    switch (a.to) {
        case v1::LogicalDisk::IN_SYNC:
            return "in-sync";
        case v1::LogicalDisk::REBUILDING:
            return a.is_marked ? "rebuilding, from the bitmap" : "rebuilding";
        default:
            break;
    }
    switch (a.fault_reason) {
        case v1::LogicalDisk::ERRORS:
            return "stale, it returns I/O errors";
        case v1::LogicalDisk::ABSENT:
            return "stale, it is missing";
        default:
            return "stale";
    }
}

std::string sentence(const RecordMember& a) {
    return fmt::format("record member {} of leg {} on {} as {}", a.member_uuid, a.leg_uuid, a.where,
                       sync_words(a));
}

std::string sentence(const RecordReceipt& a) {
    return fmt::format("record the receipt of member {} on {}", a.member_uuid, a.where);
}

std::string sentence(const RecordRelease& a) {
    return fmt::format("record that this node has released volume {}", a.volume);
}

std::string sentence(const RecordServed& a) {
    return fmt::format("record that this node serves volume {}", a.volume);
}

std::string sentence(const RecordGrowth& a) {
    return a.controller ? fmt::format("record that controller {} of volume {} exposes {}",
                                      *a.controller, a.volume, format_size(a.size_bytes))
                        : fmt::format("record that the legs of volume {} have grown for {}",
                                      a.volume, format_size(a.size_bytes));
}

std::string sentence(const GrowPools& a) {
    if (a.spare)
        return fmt::format("add spare blocks to volume {}, because its pool is filling up early",
                           a.volume);
    return fmt::format("allocate more disk space to thin volume {}, because its pool is filling up",
                       a.volume);
}

std::string sentence(const RecordBalloon& a) {
    return fmt::format("record that the pool of leg {} of volume {} {} {}", a.leg_uuid, a.volume,
                       a.is_full ? "has returned" : "returns at most", format_size(a.size_bytes));
}

std::string sentence(const RecordLimit& a) {
    return fmt::format("record that member {} on {} has {} {}", a.member_uuid, a.where,
                       a.has_shrunk ? "shrunk to" : "room for", format_size(a.limit_bytes));
}

std::string sentence(const RecordBoot& a) {
    return a.restarted ? fmt::format(
                             "record that this node has restarted, and that its earlier writes to "
                             "remote members of volume {} must be fenced",
                             a.volume)
                       : fmt::format("record that volume {} is assembled in this boot of the node",
                                     a.volume);
}

std::string sentence(const ForgetVolume& a) {
    return fmt::format("delete the record of volume {}", a.name);
}

std::string sentence(const ForgetHost& a) {
    return fmt::format("delete the record of host {}", a.name);
}

std::string sentence(const ForgetHead& a) {
    return fmt::format("delete the record of head {}", a.name);
}

}  // namespace

std::string describe(const Action& action) {
    return std::visit([](const auto& a) { return sentence(a); }, action);
}

}  // namespace dnvme::plan
