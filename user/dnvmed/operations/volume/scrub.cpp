// SPDX-License-Identifier: Apache-2.0
// The requests `volume scrub` and `volume repair`. Both only edit records.
#include <algorithm>

#include <fmt/format.h>

#include "base/size.h"
#include "base/unix_time.h"
#include "health/node_status.h"
#include "model/checksums.h"
#include "model/find_uuid.h"
#include "model/layout.h"
#include "model/owner_change.h"
#include "model/redundancy.h"
#include "model/slices.h"
#include "model/topology.h"
#include "model/validity.h"
#include "operations/completion.h"
#include "operations/volume/volumes.h"
#include "scheduler/new_member.h"
#include "scrub/findings.h"
#include "status/scrub_report.h"

namespace dnvme::daemon {

namespace {

constexpr std::uint64_t kMinScrubRate = model::kMiB;
constexpr std::uint64_t kMaxScrubRate = 1024 * model::kGiB;
constexpr std::uint32_t kMinScrubInterval = 3600;

Status check_scrub_request(const v1::ScrubVolumeRequest& request) {
    const std::uint64_t rate = request.bytes_per_s();
    if (rate != 0 && (rate < kMinScrubRate || rate > kMaxScrubRate)) {
        return fail(Code::invalid, fmt::format("a scrub rate of {}/s is out of range: use 1M to 1T",
                                               format_size(rate)));
    }
    if (request.interval_s() != 0 && request.interval_s() < kMinScrubInterval) {
        return fail(Code::invalid, "the scrub interval is too short: use at least one hour");
    }
    return {};
}

bool starts_scrub(const v1::ScrubVolumeRequest& request) {
    return !request.cancel() && !request.has_interval_s();
}

void apply_scrub_request(const v1::ScrubVolumeRequest& request, v1::Scrub& record) {
    if (request.bytes_per_s() != 0) {
        record.set_bytes_per_s(request.bytes_per_s());
    }
    if (request.has_interval_s()) {
        record.set_interval_s(request.interval_s());
        record.set_next_unix_s(request.interval_s() == 0 ? 0 : unix_now() + request.interval_s());
    }
    if (request.cancel()) {
        scrub::cancel_pass(record);
    }
}

void explain_scrub_start(const std::vector<const v1::Volume*>& parts, Intent& intent) {
    const bool has_copies = model::has_raid(parts.front()->redundancy());
    if (model::has_checksums(*parts.front()) && model::awaits_checksums(*parts.front())) {
        intent.notes.emplace_back(
            "the conversion is not complete: only members with checksums are repaired");
    } else if (model::has_checksums(*parts.front())) {
        intent.notes.emplace_back(
            has_copies ? "the scrub verifies all checksums and repairs damaged blocks"
                       : "the scrub verifies all checksums; there is no other copy to repair from");
    } else {
        intent.notes.emplace_back(
            has_copies
                ? "the scrub compares the members and changes no data"
                : "there is only one copy: the scrub finds unreadable sectors and damaged pool "
                  "metadata, but cannot detect wrong data");
    }
    if (!std::ranges::all_of(parts, [](const auto* part) { return model::is_in_sync(*part); })) {
        intent.warnings.emplace_back("the scrub pauses at each leg until its members are in sync");
    }
}

/// Edits the legs of one record for a repair.
class RepairPlanner {
  public:
    RepairPlanner(const Context& context, const v1::RepairVolumeRequest& request,
                  bool findings_name_a_disk, Intent& intent)
        : context_(context),
          topology_(context.cluster),
          request_(request),
          findings_name_a_disk_(findings_name_a_disk),
          intent_(intent) {}

    /// Adds an edit if there is something to repair in @p part.
    Status plan(v1::Volume part);
    /// Errors: invalid (a disk of the request has no member of the volume).
    [[nodiscard]] Status check_disks_were_found() const;

  private:
    [[nodiscard]] Status check_healthy(const v1::Volume& part) const;
    /// A member is named by any of its disks.
    [[nodiscard]] bool is_named(const v1::LogicalDisk& member) const {
        return model::any_disk(member, [this](const std::string& uuid) {
            return std::ranges::count(request_.disks(), topology_.disk_name(uuid)) != 0;
        });
    }
    [[nodiscard]] Status check_sources(const v1::Volume& part, const v1::Leg& leg,
                                       const std::vector<v1::ScrubFinding>& findings) const;
    Result<bool> plan_rebuild(const v1::Volume& part, v1::Leg& leg,
                              const std::vector<v1::ScrubFinding>& findings);

    const Context& context_;
    const model::Topology topology_;
    const v1::RepairVolumeRequest& request_;
    const bool findings_name_a_disk_;
    Intent& intent_;
    std::set<std::string> member_disks_;
    int leg_number_ = 0;  ///< counted over all parts
};

bool names_any_disk(const v1::ScrubFinding& finding, const v1::RepairVolumeRequest& request) {
    return std::ranges::find_first_of(finding.disks(), request.disks()) != finding.disks().end();
}

/// A repair reduces redundancy temporarily, so it requires full redundancy.
Status RepairPlanner::check_healthy(const v1::Volume& part) const {
    const v1::VolumeStatus* reported =
        find_volume(context_.statuses, topology_.node_of(part), part.uuid());
    const bool is_reported_busy = reported != nullptr && (reported->health() != v1::HEALTH_OK ||
                                                          !reported->rebuilds().empty());
    if (model::is_in_sync(part) && model::has_served(part) && !is_reported_busy) {
        return {};
    }
    return fail(Code::precondition,
                fmt::format("volume '{}' is degraded, down or being synchronized: repeat the "
                            "repair when 'dnvmectl volume show' says that it is ok",
                            part.name()));
}

/// The members that are kept must not be known to be bad, and must hold all data.
Status RepairPlanner::check_sources(const v1::Volume& part, const v1::Leg& leg,
                                    const std::vector<v1::ScrubFinding>& findings) const {
    std::vector<bool> kept;
    for (const v1::LogicalDisk& member : leg.members()) {
        kept.push_back(!is_named(member));
        for (const std::string& uuid : model::disks_of(member)) {
            const std::string disk = topology_.disk_name(uuid);
            const auto fault = std::ranges::find_if(findings, [&](const v1::ScrubFinding& finding) {
                return scrub::blames(finding, disk);
            });
            if (kept.back() && fault != findings.end()) {
                return fail(
                    Code::precondition,
                    fmt::format("the rebuild would read from disk {0}, but {1}: name disk {0}",
                                disk, scrub::describe(*fault, part.redundancy())));
            }
        }
    }
    if (!model::survives(part.redundancy(), kept)) {
        return fail(Code::precondition,
                    fmt::format("the other members of leg {} do not hold all data: name fewer "
                                "disks, or restore the volume from a backup",
                                leg_number_));
    }
    return {};
}

/// The owner drops a stale member from the array, and then rebuilds it. Without bitmap_covers it
/// copies everything.
Result<bool> RepairPlanner::plan_rebuild(const v1::Volume& part, v1::Leg& leg,
                                         const std::vector<v1::ScrubFinding>& findings) {
    const bool is_affected =
        !findings_name_a_disk_ || std::ranges::any_of(findings, [&](const auto& finding) {
            return names_any_disk(finding, request_);
        });
    bool is_changed = false;
    for (v1::LogicalDisk& member : *leg.mutable_members()) {
        for (const std::string& uuid : model::disks_of(member)) {
            member_disks_.insert(topology_.disk_name(uuid));
        }
        if (is_affected && is_named(member)) {
            member.set_sync(v1::LogicalDisk::STALE);
            member.set_sync_since_unix_s(unix_now());
            member.set_bitmap_covers(false);
            intent_.notes.push_back(fmt::format("the member of leg {} on disk {} is rebuilt",
                                                leg_number_, topology_.disk_names(member)));
            is_changed = true;
        }
    }
    return (is_changed ? check_sources(part, leg, findings) : Status()).map([&] {
        return is_changed;
    });
}

/// Recomputing parity would make the damage permanent where a data member is known to be bad.
Result<bool> needs_new_parity(const v1::Volume& part,
                              const std::vector<v1::ScrubFinding>& findings) {
    for (const v1::ScrubFinding& finding : findings) {
        if (finding.kind() != v1::ScrubFinding::MISMATCH) {
            return fail(Code::precondition,
                        fmt::format("parity is still needed, because {}: use --disk instead",
                                    scrub::describe(finding, part.redundancy())));
        }
    }
    return !findings.empty();
}

Status RepairPlanner::plan(v1::Volume part) {
    if (auto healthy = check_healthy(part); !healthy) {
        return healthy;
    }
    const std::size_t notes_before = intent_.notes.size();
    scrub::start_pass(*part.mutable_scrub(), unix_now_ms());
    for (int index = 0; index < part.legs_size(); ++index, ++leg_number_) {
        std::vector<v1::ScrubFinding> findings;
        std::ranges::copy_if(part.scrub().findings(), std::back_inserter(findings),
                             [&](const auto& one) { return std::cmp_equal(one.leg(), index); });
        const auto is_repaired = request_.parity()
                                     ? needs_new_parity(part, findings)
                                     : plan_rebuild(part, *part.mutable_legs(index), findings);
        if (!is_repaired) {
            return pass(is_repaired.error());
        }
        if (*is_repaired && request_.parity()) {
            part.mutable_scrub()->mutable_current()->add_recompute_parity(
                static_cast<std::uint32_t>(index));
            intent_.notes.push_back(fmt::format("the parity of leg {} is recomputed", leg_number_));
        }
    }
    if (intent_.notes.size() != notes_before) {
        intent_.needs = part.uuid();
        intent_.edits.emplace_back(std::move(part));
    }
    return {};
}

Status RepairPlanner::check_disks_were_found() const {
    for (const std::string& disk : request_.disks()) {
        if (!member_disks_.contains(disk)) {
            return fail(Code::invalid, fmt::format("volume '{}' has no member on disk '{}': see "
                                                   "'dnvmectl volume show'",
                                                   request_.name(), disk));
        }
    }
    return {};
}

Status check_repair_request(const v1::RepairVolumeRequest& request, v1::Redundancy redundancy) {
    if (request.parity() != request.disks().empty()) {
        return fail(Code::invalid, "a repair needs either the disks to rebuild, or parity");
    }
    if (!model::has_raid(redundancy)) {
        return fail(Code::precondition,
                    fmt::format("volume '{}' has no redundancy to repair it from: restore the data "
                                "from a backup",
                                request.name()));
    }
    if (request.parity() && !model::has_parity(redundancy)) {
        return fail(Code::invalid,
                    fmt::format("volume '{}' has no parity: name the bad member with --disk",
                                request.name()));
    }
    return {};
}

Result<Intent> plan_repair(const Context& context, const v1::RepairVolumeRequest& request,
                           const std::vector<const v1::Volume*>& parts) {
    const bool findings_name_a_disk = std::ranges::any_of(parts, [&](const v1::Volume* part) {
        return std::ranges::any_of(scrub::known_findings(part->scrub()),
                                   [&](const auto& one) { return names_any_disk(one, request); });
    });
    Intent intent;
    RepairPlanner planner(context, request, findings_name_a_disk, intent);
    Status planned = check_repair_request(request, parts.front()->redundancy());
    for (const v1::Volume* part : parts) {
        planned = planned.and_then([&] { return planner.plan(*part); });
    }
    if (planned = planned.and_then([&] { return planner.check_disks_were_found(); }); !planned) {
        return pass(planned.error());
    }
    if (intent.edits.empty()) {
        return fail(Code::precondition, fmt::format("volume '{0}' has no known mismatch: run "
                                                    "'dnvmectl volume scrub {0}' first",
                                                    request.name()));
    }
    const bool has_findings = std::ranges::any_of(
        parts, [](const v1::Volume* part) { return plan::has_scrub_findings(*part); });
    if (has_findings && !findings_name_a_disk && !request.parity()) {
        intent.warnings.emplace_back(
            "the scrub found its problems on other disks, so this repair does not fix them");
    }
    return intent;
}

}  // namespace

/// Waits for no node, because the owner acts on the record asynchronously.
Result<Intent> scrub_volume(const Context& context, const v1::ScrubVolumeRequest& request) {
    const auto volume = check_scrub_request(request).and_then(
        [&] { return find_own_volume(context, request.name()); });
    if (!volume) {
        return pass(volume.error());
    }
    const auto parts = scrubbed_parts(context.cluster, *volume);
    const bool is_running =
        std::ranges::any_of(parts, [](const auto* part) { return part->scrub().has_current(); });
    if (request.cancel() && !is_running) {
        return fail(Code::precondition, fmt::format("volume '{}' is not being scrubbed, so there "
                                                    "is nothing to cancel",
                                                    volume->name()));
    }
    Intent intent;
    intent.what = fmt::format("{} volume '{}'", request.cancel() ? "stop scrubbing" : "scrub",
                              volume->name());
    for (const v1::Volume* part : parts) {
        v1::Volume edited_part = *part;
        apply_scrub_request(request, *edited_part.mutable_scrub());
        if (starts_scrub(request) && !is_running) {
            scrub::start_pass(*edited_part.mutable_scrub(), unix_now_ms());
        }
        intent.edits.emplace_back(std::move(edited_part));
    }
    if (request.cancel()) {
        intent.notes.emplace_back("a cancelled scrub keeps its findings");
    } else if (!starts_scrub(request)) {
        intent.notes.emplace_back(request.interval_s() == 0 ? "the schedule is removed"
                                                            : "the schedule is set");
    } else if (is_running) {
        intent.notes.emplace_back("a scrub is already running, and continues");
    } else {
        explain_scrub_start(parts, intent);
    }
    for (const auto& [name, node] : context.cluster.nodes) {
        intent.without.insert(name);
    }
    intent.starts_jobs = true;
    intent.finish = show(*volume);
    return intent;
}

Result<Intent> start_scheduled_scrub(const Context& context, const std::string& uuid,
                                     std::int64_t now_unix_ms) {
    const v1::Volume* found = model::find_uuid(context.cluster.volumes, uuid);
    if (found == nullptr || found->deleting() ||
        scrub::time_until_due(found->scrub(), now_unix_ms / 1000) != std::chrono::seconds(0)) {
        return fail(Code::conflict, "no scrub is due");
    }
    v1::Volume volume = *found;
    scrub::start_pass(*volume.mutable_scrub(), now_unix_ms);
    Intent intent;
    intent.what = fmt::format("start the scheduled scrub of volume '{}'", volume.name());
    intent.edits = {volume};
    intent.starts_jobs = true;
    for (const auto& [name, node] : context.cluster.nodes) {
        intent.without.insert(name);
    }
    return model::check_valid(context.cluster, volume).map([&] { return intent; });
}

Result<Intent> repair_volume(const Context& context, const v1::RepairVolumeRequest& request) {
    const auto volume = find_own_volume(context, request.name());
    if (!volume) {
        return pass(volume.error());
    }
    return plan_repair(context, request, scrubbed_parts(context.cluster, *volume))
        .map([&](Intent intent) {
            intent.what = fmt::format("repair volume '{}'", volume->name());
            intent.notes.emplace_back("a scrub then verifies the result and clears the findings");
            intent.needs_members = true;
            intent.starts_jobs = true;
            intent.finish = show(*volume);
            return intent;
        });
}

}  // namespace dnvme::daemon
