// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <array>
#include <memory>
#include <sstream>

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include "base/fd.h"
#include "model/checksums.h"
#include "model/layout.h"
#include "model/redundancy.h"
#include "model/slices.h"
#include "plan/layers/raid/raid.h"
#include "scrub/step.h"
#include "scrub/thin_metadata.h"
#include "sys/dm/dm_task.h"
#include "sys/os/stuck_threads.h"

namespace dnvme::scrub {
namespace {

/// The program ID of our dm-stats regions.
constexpr const char* kStatsProgram = "dnvme-scrub";

std::string array_of(const v1::Leg& leg) {
    return plan::kRaidKind.dm_uuid(leg.uuid());
}

Result<std::string> message_array(const v1::Leg& leg, const std::string& text) {
    auto task = sys::DmTask::by_uuid(DM_DEVICE_TARGET_MSG, array_of(leg));
    if (Status sent = task.message(0, text).run(); !sent)
        return pass(sent.error(), fmt::format("message '{}' to the array", text));
    return task.answer();
}

/// Members are expected to be consistent only while md has all of them and nothing to synchronize.
Status check_array(const Step& step) {
    if (!model::has_raid(step.redundancy))
        return {};
    const auto targets = sys::ask_targets(DM_DEVICE_STATUS, array_of(step.leg));
    if (!targets || targets->size() != 1)
        return fail(Code::unavailable, "the array is not running");
    const auto status = plan::parse_raid_status(targets->front().params);
    if (!status)
        return pass(status.error());
    if (status->sync_action != "idle" || status->synced_sectors < status->total_sectors)
        return fail(Code::unavailable, "the array is being synchronized");
    if (status->health.find_first_not_of(plan::RaidHealth::kInSync) != std::string::npos)
        return fail(Code::unavailable, "the array is degraded");
    const model::Shape shape{.redundancy = step.redundancy,
                             .members = static_cast<std::uint32_t>(step.members.size())};
    if (targets->front().length_sectors * model::kSector !=
        plan::raid_bytes(model::data_bytes(step.leg.members(0)), shape))
        return fail(Code::unavailable, "the volume is being resized");
    return {};
}

/// Reads below the member gates, so a read error cannot make the daemon give up a member. Without
/// checksums, no device-mapper device is opened.
class KernelLegIo final : public LegIo {
  public:
    explicit KernelLegIo(const Step& step) : step_(step) {}

    /// Null unless the members have checksums.
    [[nodiscard]] const repair::LegAccess* checksums() const {
        return checksums_ ? &checksums_->access() : nullptr;
    }

    Status open() {
        if (step_.checksums) {
            checksums_.emplace(*step_.checksums);
            return {};
        }
        for (const MemberDevice& member : step_.members) {
            for (const auto& [uuid, disk] : member.disks) {
                Fd fd(::open(disk.path.c_str(), O_RDONLY | O_DIRECT | O_CLOEXEC));
                if (!fd.valid())
                    return fail_errno(errno,
                                      fmt::format("open {} (disk {})", disk.path, disk.name));
                fds_.emplace(disk.path, std::move(fd));
            }
        }
        return {};
    }

    bool read(std::size_t member, std::uint64_t offset, std::span<char> buffer) override {
        if (checksums_) {
            return checksums_->access()
                .members[member]
                .io->read(offset, buffer.size())
                .map([&](const std::string& data) { std::ranges::copy(data, buffer.begin()); })
                .has_value();
        }
        const MemberDevice& device = step_.members[member];
        const auto at = model::locate(step_.leg.members(static_cast<int>(member)), offset);
        if (!at ||
            ::pread(fds_.at(device.disks.at(at->disk_uuid).path).get(), aligned_->bytes.data(),
                    buffer.size(), static_cast<off_t>(device.is_remote ? offset : at->offset)) !=
                std::ssize(buffer))
            return false;
        std::copy_n(aligned_->bytes.begin(), buffer.size(), buffer.begin());
        return true;
    }

    /// To create a statistics region, device-mapper waits for all I/O in flight. Unlike a suspend,
    /// this does not involve md, and the kernel resumes the device even if the daemon dies.
    Status drain() override {
        if (!model::has_raid(step_.redundancy))
            return {};
        return message_array(step_.leg, fmt::format("@stats_create 0+1 /1 {}", kStatsProgram))
            .and_then([this](const std::string&) { return delete_regions(); });
    }

  private:
    struct alignas(kBlock) Chunk {
        std::array<char, model::kRaidChunk> bytes;
    };

    /// Includes those that a dead daemon has left. Each line of the list starts with "<id>:".
    [[nodiscard]] Status delete_regions() const {
        const auto list = message_array(step_.leg, fmt::format("@stats_list {}", kStatsProgram));
        if (!list)
            return pass(list.error());
        std::istringstream lines(*list);
        for (std::string line; std::getline(lines, line);) {
            const std::string id = line.substr(0, line.find(':'));
            if (const auto deleted = message_array(step_.leg, "@stats_delete " + id); !deleted)
                return pass(deleted.error());
        }
        return {};
    }

    const Step& step_;
    std::map<std::string, Fd> fds_;  ///< by path
    std::optional<repair::KernelLeg> checksums_;
    const std::unique_ptr<Chunk> aligned_ = std::make_unique<Chunk>();
};

/// md does the work in the background. check_array() delays the next step until md has finished.
Result<Progress> start_parity_recomputation(const Step& step) {
    if (const auto started = message_array(step.leg, "repair"); !started)
        return pass(started.error());
    Progress progress{.pass = step.pass, .read_bytes = 0};
    auto& legs = *progress.pass.mutable_recompute_parity();
    legs.erase(std::remove(legs.begin(), legs.end(), step.pass.leg()), legs.end());
    return progress;
}

}  // namespace

Result<Progress> run_kernel_step(const Step& step) {
    // The next daemon must be able to start while this thread is stuck in I/O.
    const sys::StepMark mark("scrub " + step.leg.uuid());
    if (Status ready = check_array(step); !ready)
        return pass(ready.error());
    // On a mirror, "repair" would overwrite all copies with an arbitrary one.
    if (model::has_parity(step.redundancy) &&
        std::ranges::count(step.pass.recompute_parity(), step.pass.leg()) != 0)
        return start_parity_recomputation(step);
    KernelLegIo io(step);
    auto progress = io.open().and_then([&] { return run_step(step, io, io.checksums()); });
    // A member that failed during the step has missed writes.
    if (Status still_ready = check_array(step); !still_ready)
        return pass(still_ready.error());
    return progress;
}

}  // namespace dnvme::scrub
