// SPDX-License-Identifier: Apache-2.0
#include "repair/kernel_leg.h"

#include <algorithm>
#include <cstdio>
#include <thread>
#include <tuple>

#include <linux/dm-dnvme.h>
#include <sys/sysmacros.h>

#include "base/word_reader.h"
#include "base/words.h"
#include "model/checksums.h"
#include "plan/layers/gate/status.h"
#include "plan/layers/gate_table.h"
#include "plan/layers/stack.h"
#include "repair/geometry.h"
#include "sys/dm/dm_names.h"
#include "sys/dm/dm_task.h"
#include "sys/os/stuck_threads.h"

namespace dnvme::repair {
namespace {

/// The work of one call of check_unchecked().
constexpr int kExtentsPerCheck = 64;
/// After this time, serve_parked() retries the I/O and leaves the other extents to its next call.
constexpr std::chrono::seconds kServiceTime{1};

std::optional<plan::DmTarget> only_target(int question, const std::string& dm_uuid) {
    auto targets = sys::ask_targets(question, dm_uuid);
    return targets && targets->size() == 1 ? std::optional(std::move(targets->front()))
                                           : std::nullopt;
}

std::string data_gate(const v1::LogicalDisk& member) {
    return plan::kRdataKind.dm_uuid(model::gate_uuid(member));
}

/// The number of the device through which a member gate reads. Empty if there is none.
std::string member_number(const std::string& gate_uuid) {
    const auto gate = only_target(DM_DEVICE_TABLE, gate_uuid);
    const std::string number = gate ? std::string(plan::leg_device(*gate)) : "";
    unsigned major_number = 0;
    unsigned minor_number = 0;
    if (std::sscanf(number.c_str(), "%u:%u", &major_number, &minor_number) != 2)  // NOLINT(cert-*)
        return "";
    auto below = sys::DmTask::by_number(DM_DEVICE_TABLE, makedev(major_number, minor_number));
    const auto targets = dm_is_dm_major(major_number) != 0 && below.run()
                             ? below.targets()
                             : std::vector<plan::DmTarget>();
    return targets.size() == 1 && targets[0].type == DNVME_COPY_TARGET
               ? split_words(targets[0].params).at(0)
               : number;
}

std::optional<plan::DnvmeStatus> gate_status(const std::string& dm_uuid) {
    const auto target = only_target(DM_DEVICE_STATUS, dm_uuid);
    const auto status = plan::parse_dnvme_status(target ? target->params : "");
    return status && status->legs.size() == 1 ? std::optional(*status) : std::nullopt;
}

/// The number is read again, because it could have been reused before the device was open. A member
/// whose gate has failed may have missed writes.
std::unique_ptr<MemberIo> open_in_array(const v1::LogicalDisk& member) {
    const std::string number = member_number(data_gate(member));
    auto opened = open_member(number);
    const auto status = gate_status(data_gate(member));
    if (!opened || !status || status->legs[0].state == DNVME_STATE_DEAD ||
        member_number(data_gate(member)) != number)
        return nullptr;
    return *std::move(opened);
}

/// Whether the gates of all open members are live and hold nothing.
bool passes_all_io(const LegAccess& access) {
    for (std::size_t i = 0; i < access.members.size(); i++) {
        const auto status = gate_status(data_gate(access.leg.members(static_cast<int>(i))));
        if (access.members[i].io != nullptr &&
            (!status || status->legs[0].state != DNVME_STATE_LIVE || status->legs[0].held != 0))
            return false;
    }
    return true;
}

std::optional<plan::RaidStatus> array_status(const v1::Leg& leg) {
    const auto target = only_target(DM_DEVICE_STATUS, plan::kRaidKind.dm_uuid(leg.uuid()));
    const auto status = plan::parse_raid_status(target ? target->params : "");
    return status ? std::optional(*status) : std::nullopt;
}

Result<std::string> send(const std::string& dm_uuid, const std::string& text) {
    auto task = sys::DmTask::by_uuid(DM_DEVICE_TARGET_MSG, dm_uuid);
    return task.message(0, text).run().map([&] { return task.answer(); });
}

/// Threads that are stuck in a repair write nothing that could harm the next daemon.
std::string step_name(const OwnedLeg& leg) {
    return "repair " + leg.leg.uuid();
}

}  // namespace

Result<OwnedLeg> OwnedLeg::of(const v1::Volume& volume, const v1::Leg& leg, keys::Secret key) {
    const auto shape = model::shape_of(volume);
    if (!shape || std::cmp_not_equal(shape->members, leg.members_size()))
        return fail(Code::invalid, "the record of the volume is not valid");
    return Marker::of(volume, leg, std::move(key)).map([&](Marker marker) {
        return OwnedLeg{
            .volume_uuid = volume.uuid(), .leg = leg, .shape = *shape, .marker = std::move(marker)};
    });
}

/// The position of a parity array counts the sectors of one member.
KernelLeg::KernelLeg(const OwnedLeg& leg)
    : access_{.leg = leg.leg,
              .shape = leg.shape,
              .marker = leg.marker,
              .members = {},
              .is_quiet = [this] { return passes_all_io(access_); },
              .wait = [](auto pause) { std::this_thread::sleep_for(pause); }} {
    const auto array =
        model::has_parity(leg.shape.redundancy) ? array_status(leg.leg) : std::nullopt;
    const bool is_recovering = array && array->sync_action == "recover";
    const std::uint64_t position =
        array ? plan::kRaidMetadata + array->synced_sectors * model::kSector : 0;
    if (!is_recovering && (!array || array->synced_sectors < array->total_sectors))
        access_.resync_offset = position;
    for (const v1::LogicalDisk& member : leg.leg.members()) {
        open_.push_back(member.sync() == v1::LogicalDisk::STALE ? nullptr : open_in_array(member));
        Source& source = access_.members.emplace_back(Source{.io = open_.back().get()});
        const std::size_t index = access_.members.size() - 1;
        if (member.sync() == v1::LogicalDisk::IN_SYNC ||
            (source.io != nullptr && array && index < array->health.size() &&
             array->health[index] == plan::RaidHealth::kInSync))
            source.valid_bytes = UINT64_MAX;
        else if (source.io != nullptr && is_recovering)
            source.valid_bytes = position;
    }
}

Result<std::vector<model::Piece>> allocated_below(const std::string& gate, std::uint64_t bytes) {
    return open_member(member_number(gate)).and_then([&](const auto& member) {
        return member->allocated(bytes);
    });
}

std::vector<std::string> parking_devices(const v1::LogicalDisk& member) {
    std::vector<std::string> devices = plan::member_gates(member);
    // A copy is named after the successor, which may have replaced the member already.
    devices.push_back(plan::kCopyKind.dm_uuid(member.has_successor() ? member.successor().uuid()
                                                                     : member.uuid()));
    return devices;
}

std::vector<model::Piece> parked_ranges(const std::string& dm_uuid) {
    const auto table = only_target(DM_DEVICE_TABLE, dm_uuid);
    if (!table || !table->params.ends_with(" " DNVME_OPT_REPAIR))
        return {};
    const std::string answer = send(dm_uuid, DNVME_MSG_PARKED).value_or("0");
    WordReader words(answer);
    std::vector<model::Piece> ranges(
        std::min<std::size_t>(words.number<std::size_t>(), DNVME_PARKED_MAX));
    for (model::Piece& range : ranges) {
        range.offset = words.number<std::uint64_t>() * model::kSector;
        range.size = words.number<std::uint64_t>() * model::kSector;
    }
    return words.ok() ? ranges : std::vector<model::Piece>();
}

std::set<std::string> devices_with_parked_io() {
    std::set<std::string> uuids;
    for (const sys::DmName& device : sys::list_dm_names().value_or(std::vector<sys::DmName>())) {
        std::string uuid = device.has_had_event ? sys::uuid_of_name(device.name) : "";
        if (plan::is_kind(uuid, plan::kRmetaKind, plan::kRdataKind, plan::kCopyKind) &&
            !parked_ranges(uuid).empty())
            uuids.insert(std::move(uuid));
    }
    return uuids;
}

void retry_parked(const std::string& dm_uuid, bool is_last_try) {
    std::ignore =
        send(dm_uuid, is_last_try ? DNVME_MSG_RETRY " " DNVME_RETRY_LAST : DNVME_MSG_RETRY);
}

Outcome serve_parked(const OwnedLeg& leg, bool gives_up) {
    const sys::StepMark mark(step_name(leg));
    std::map<std::uint64_t, Request> requests;   // by extent
    std::map<std::string, std::size_t> waiting;  // the member of each device
    for (std::size_t member = 0; member < leg.shape.members; member++) {
        for (const std::string& device :
             parking_devices(leg.leg.members(static_cast<int>(member)))) {
            for (const model::Piece& range : parked_ranges(device)) {
                waiting[device] = member;
                for (std::uint64_t block = range.offset / kBlockBytes;
                     block * kBlockBytes < range.offset + range.size; block++) {
                    Request& request = requests[block / kExtentBlocks];
                    request.extent = block / kExtentBlocks;
                    request.members.insert(member);
                    request.awaited.insert(block % kExtentBlocks);
                }
            }
        }
    }
    Outcome outcome;
    const KernelLeg opened(leg);
    const auto deadline = std::chrono::steady_clock::now() + kServiceTime;
    for (; !requests.empty() && std::chrono::steady_clock::now() < deadline;
         requests.erase(requests.begin()))
        outcome.add(repair_extent(opened.access(), requests.begin()->second).outcome);
    const auto has_failed = [&](std::size_t member) {
        return outcome.failed.contains(member) || opened.access().members[member].io == nullptr;
    };
    for (const auto& [device, member] : waiting)
        retry_parked(device, has_failed(member) || gives_up);
    // The agent drops a member only if its gate holds, which no I/O may have caused yet.
    for (std::size_t i = 0; i < leg.shape.members && outcome.is_undecided; i++) {
        const std::string gate = data_gate(leg.leg.members(static_cast<int>(i)));
        const auto status = gate_status(gate);
        if (has_failed(i) && status && status->legs[0].state == DNVME_STATE_LIVE)
            std::ignore = send(gate, DNVME_MSG_LEG " 0 " DNVME_MSG_HOLD);
    }
    return outcome;
}

CheckProgress check_unchecked(const OwnedLeg& leg, std::uint64_t first) {
    const sys::StepMark mark(step_name(leg));
    const KernelLeg opened(leg);
    const std::uint64_t extents = model::data_bytes(leg.leg.members(0)) / kExtentBytes;
    CheckProgress progress{.outcome = {}, .next = first};
    for (int i = 0; i < kExtentsPerCheck && progress.next; i++) {
        Request request{.extent = extents};
        for (std::size_t member = 0; member < leg.shape.members && progress.next < extents;
             member++) {
            MemberIo* io = opened.access().members[member].io;
            const std::uint64_t next =
                io == nullptr
                    ? extents
                    : io->next_unchecked(*progress.next).value_or(std::nullopt).value_or(extents);
            if (next < request.extent)
                request = {.extent = next};
            if (next == request.extent)
                request.members.insert(member);
        }
        progress.next = std::nullopt;
        if (request.extent < extents) {
            progress.outcome.add(repair_extent(opened.access(), request).outcome);
            progress.next = request.extent + 1;
        }
    }
    return progress;
}

Outcome examine_lost(const OwnedLeg& leg, const std::set<std::uint64_t>& offsets) {
    const sys::StepMark mark(step_name(leg));
    std::map<std::uint64_t, std::set<std::uint64_t>> by_extent;
    for (const std::uint64_t offset : offsets)
        by_extent[member_offset(leg.shape, offset) / kExtentBytes].insert(offset);
    Outcome outcome;
    for (const auto& [extent, watched] : by_extent)
        outcome.add(
            repair_extent(KernelLeg(leg).access(), {.extent = extent, .watched = watched}).outcome);
    return outcome;
}

}  // namespace dnvme::repair
