// SPDX-License-Identifier: Apache-2.0
#include "thin/metadata_check.h"

#include <algorithm>
#include <filesystem>

#include <fmt/format.h>

#include "base/words.h"
#include "model/layout.h"
#include "plan/layers/thin/thin.h"
#include "sys/os/stuck_threads.h"
#include "thin/listing.h"
#include "thin/metadata_image.h"
#include "thin/metadata_snapshot.h"

namespace dnvme::thin {
namespace {

using v1::PoolCheck;

/// The first word of the marker. The node and the id of the repair follow.
constexpr std::string_view kMarkerMagic = "DNVME-POOL-REPAIR";
/// Bit 0 of this byte of the superblock is the flag needs_check.
constexpr std::size_t kFlagsOffset = 4;

Status discard(std::string_view /*output*/) {
    return {};
}

PoolCheck verdict(PoolCheck::Verdict verdict, const std::string& findings = "") {
    PoolCheck check;
    check.set_verdict(verdict);
    check.set_findings(findings);
    return check;
}

PoolCheck listed(const PoolJob& job, const Listing& listing, PoolCheck check) {
    for (const std::uint32_t id : job.thin_ids) {
        if (!listing.contains(id))
            check.add_missing_thin_ids(id);
    }
    return check;
}

/// Turns the errors that a retry would not fix into verdicts.
Result<PoolCheck> conclude(const PoolJob& job, Result<PoolCheck> check) {
    if (!check && check.error().code() != Code::conflict)
        check =
            verdict(sys::is_tool_failure(check.error()) ? PoolCheck::DAMAGED : PoolCheck::FAILED,
                    check.error().message());
    if (check)
        check->set_node(job.node);
    return check;
}

Result<PoolCheck> check_image(const PoolJob& job, const Image& image, const std::string& superblock,
                              sys::ToolRunner& runner) {
    const Status checked = runner.run({"thin_check", image.path()}, discard);
    if (!checked && sys::is_tool_failure(checked.error()))
        return verdict(PoolCheck::DAMAGED, checked.error().message());
    if (checked && (static_cast<unsigned char>(superblock[kFlagsOffset]) & 1U) != 0)
        return verdict(PoolCheck::DAMAGED, "the kernel has set the flag needs_check");
    return checked.and_then([&] { return list_thins_in(image.path(), runner); })
        .map([&](const Listing& thins) { return listed(job, thins, verdict(PoolCheck::HEALTHY)); });
}

/// dm-thin overwrites no block of the committed state. The copy is therefore consistent if the
/// superblock has not changed meanwhile.
Result<PoolCheck> check_copy(const PoolJob& job, const MetadataDevice& device,
                             sys::ToolRunner& runner) {
    const auto before = device.read_superblock();
    const auto image = before.and_then(
        [&](const auto& /*block*/) { return device.copy_into(job.directory, runner); });
    if (!image)
        return pass(image.error());
    if (device.read_superblock().value_or("") != *before)
        return fail(Code::conflict, "the metadata has changed during the check");
    return check_image(job, *image, *before, runner);
}

/// One attempt to repair a device.
class Repair {
  public:
    Repair(const PoolJob& job, const MetadataDevice& device, sys::ToolRunner& runner)
        : job_(job), device_(device), runner_(runner), id_(std::to_string(job.repair_id)) {}

    Result<PoolCheck> run();

  private:
    [[nodiscard]] std::string file(const char* kind) const {
        return fmt::format("{}/{}-{}.{}", job_.directory, job_.leg, id_, kind);
    }
    [[nodiscard]] bool has_file(const char* kind) const {
        std::error_code ignored;
        return std::filesystem::exists(file(kind), ignored);
    }
    Status check_roots(const Image& damaged);
    Result<PoolCheck> rebuild(const Image& damaged, const std::string& findings);
    Result<PoolCheck> resume(const std::string& node);
    Result<Listing> verify(const std::string& image);
    PoolCheck write_back(const Listing& thins, const std::string& findings);
    [[nodiscard]] PoolCheck finish(PoolCheck check) const;

    const PoolJob& job_;
    const MetadataDevice& device_;
    sys::ToolRunner& runner_;
    std::string id_;
};

Result<PoolCheck> Repair::run() {
    const auto superblock = device_.read_superblock();
    if (!superblock)
        return pass(superblock.error());
    const std::vector<std::string> words =
        split_words(superblock->substr(0, superblock->find('\0')));
    if (words.size() == 3 && words[0] == kMarkerMagic) {
        id_ = words[2];
        return resume(words[1]);
    }
    const auto image = device_.copy_into(job_.directory, runner_);
    if (!image)
        return pass(image.error());
    return check_image(job_, *image, *superblock, runner_)
        .and_then([&](const PoolCheck& check) -> Result<PoolCheck> {
            if (check.verdict() == PoolCheck::DAMAGED)
                return rebuild(*image, check.findings());
            // An earlier attempt may have written everything, but not recorded its result.
            return has_file("damaged") ? finish(check) : check;
        });
}

/// Without an intact superblock and roots, thin_repair searches the device for the latest trees.
/// Version 0.9 does not sort its candidates properly, so it crashes or restores any earlier state.
Status Repair::check_roots(const Image& damaged) {
    std::string version;
    const Status asked = runner_.run({"thin_repair", "--version"}, [&](std::string_view piece) {
        version += piece;
        return Status();
    });
    if (!asked || !version.starts_with("0."))
        return asked;
    const Status checked = runner_.run({"thin_check", "--skip-mappings", damaged.path()}, discard);
    if (checked || !sys::is_tool_failure(checked.error()))
        return checked;
    return fail(
        Code::precondition,
        fmt::format("thin_repair 0.9 cannot reliably rebuild the superblock or a tree root: "
                    "install thin-provisioning-tools 1.0 or later on node {}",
                    job_.node));
}

/// The three numbers replace those of a destroyed superblock.
Result<PoolCheck> Repair::rebuild(const Image& damaged, const std::string& findings) {
    if (Status found = check_roots(damaged); !found)
        return pass(found.error(), findings);
    const auto image = Image::create(job_.directory, device_.bytes());
    if (!image)
        return pass(image.error());
    const auto thins =
        runner_
            .run({"thin_repair", "--input", damaged.path(), "--output", image->path(),
                  "--transaction-id", "0", "--data-block-size",
                  std::to_string(job_.block_bytes / model::kSector), "--nr-data-blocks",
                  std::to_string(job_.data_bytes / job_.block_bytes)},
                 discard)
            .and_then([&] { return verify(image->path()); });
    if (!thins)
        return sys::is_tool_failure(thins.error()) ? pass(thins.error(), findings)
                                                   : pass(thins.error());
    if (std::ranges::none_of(*thins, [this](const auto& thin) {
            return job_.thin_ids.contains(thin.first) && thin.second.mapped_bytes != 0;
        }))
        return verdict(PoolCheck::DAMAGED, findings + ": thin_repair found no data");
    return damaged.keep_as(file("damaged"))
        .and_then([&] { return image->keep_as(file("repaired")); })
        .map([&] { return write_back(*thins, findings); });
}

/// The blocks on the device are a mixture of two versions, so they must not be repaired again.
Result<PoolCheck> Repair::resume(const std::string& node) {
    if (node != job_.node)
        return verdict(PoolCheck::INCOMPLETE,
                       fmt::format("only node {0} has the repaired metadata: make {0} the owner "
                                   "again with 'dnvmectl volume activate'",
                                   node));
    const auto thins = verify(file("repaired"));
    if (!thins && thins.error().code() == Code::conflict)
        return pass(thins.error());
    return thins ? write_back(*thins, "")
                 : verdict(PoolCheck::INCOMPLETE,
                           fmt::format("{}: {}", file("repaired"), thins.error().message()));
}

Result<Listing> Repair::verify(const std::string& image) {
    return runner_.run({"thin_check", "--clear-needs-check-flag", image}, discard).and_then([&] {
        return list_thins_in(image, runner_);
    });
}

/// This is not cancelled, so that a switchover waits for it.
PoolCheck Repair::write_back(const Listing& thins, const std::string& findings) {
    const Status written = device_.replace_with(
        file("repaired"), fmt::format("{} {} {}\n", kMarkerMagic, job_.node, id_));
    return written ? finish(listed(job_, thins, verdict(PoolCheck::REPAIRED, findings)))
                   : verdict(PoolCheck::INCOMPLETE, written.error().message());
}

PoolCheck Repair::finish(PoolCheck check) const {
    ::unlink(file("repaired").c_str());
    check.set_verdict(PoolCheck::REPAIRED);
    check.set_saved_as(file("damaged"));
    return check;
}

}  // namespace

Result<PoolCheck> check_pool(const PoolJob& job, sys::ToolRunner& runner) {
    const auto thins = inspect_pool(job.leg, runner, {"thin_check"}, discard).and_then([&] {
        return list_thins(job.leg, runner);
    });
    if (!thins && !sys::is_tool_failure(thins.error()))
        return check_device(job, runner);
    PoolCheck check = thins ? listed(job, *thins, verdict(PoolCheck::HEALTHY))
                            : verdict(PoolCheck::DAMAGED, thins.error().message());
    check.set_online(true);
    return conclude(job, check);
}

Result<PoolCheck> check_device(const PoolJob& job, sys::ToolRunner& runner) {
    const sys::StepMark mark(plan::kPoolKind.dm_uuid(job.leg));
    return conclude(job, MetadataDevice::open(job.device, false).and_then([&](const auto& device) {
        return check_copy(job, device, runner);
    }));
}

/// If this thread outlives its daemon, the open device keeps the pool and other repairs away.
Result<PoolCheck> repair_device(const PoolJob& job, sys::ToolRunner& runner) {
    const sys::StepMark mark(plan::kPoolKind.dm_uuid(job.leg));
    return conclude(job, MetadataDevice::open(job.device, true).and_then([&](const auto& device) {
        return Repair(job, device, runner).run();
    }));
}

}  // namespace dnvme::thin
