// SPDX-License-Identifier: Apache-2.0
#include "plan/layers/checksums/checksums.h"

#include <fmt/format.h>
#include <linux/dm-dnvme-member.h>

#include "base/number.h"
#include "base/word_reader.h"
#include "base/words.h"
#include "model/checksums.h"
#include "plan/layers/copy/copy.h"
#include "plan/layers/gate/gate.h"
#include "plan/layers/gate_table.h"

namespace dnvme::plan {

namespace {

using model::kMiB;

/// Word positions in "<device> <offset> <uuid> sparse <room> <limit> <growths>".
constexpr std::size_t kRoomWord = 4;
constexpr std::size_t kLimitWord = 5;
constexpr std::size_t kGrowthsWord = 6;
/// The numbers in the status line that precede <needed>.
constexpr int kCountsBeforeNeeded = 8;
/// The key in DmDevice::counters.
constexpr const char* kNeeded = "needed";

/// Whether all data of @p member will be written before it is read. Only then may the target
/// replace a missing header, which makes the member read as zeroes.
bool is_disposable(const DevicePlan& plan, const v1::Leg& leg, const v1::LogicalDisk& member) {
    // The owner builds a local member only in the plan that starts its rebuild or its copy.
    const bool is_unused = member.sync() == v1::LogicalDisk::STALE ||
                           plan.create.contains(kRdataKind.dm_uuid(model::gate_uuid(member))) ||
                           plan.create.contains(kCopyKind.dm_uuid(member.uuid()));
    return !leg.formatted() || (member.partial() && !member.bitmap_covers() && is_unused);
}

class ChecksumLayer : public Layer {
  public:
    explicit ChecksumLayer(const Layer* lower) : Layer(lower, Scope::disk, {kSumsKind}) {}

    void add_member_devices(const LegSpec& spec, const v1::LogicalDisk& member,
                            std::vector<DmDevice>& devices) const override {
        if (!member.checksums())
            return;
        std::string params = fmt::format("{} {}", take_base(member, devices), member.uuid());
        if (spec.leg.has_sparse())
            params += fmt::format(" {} {} {} {}", DNVME_MEMBER_OPT_SPARSE,
                                  model::room_bytes(member) / kMiB, member.limit_bytes() / kMiB,
                                  spec.leg.sparse().growths());
        devices.push_back(make_device(kSumsKind, member.uuid(),
                                      model::device_bytes(true, model::data_bytes(member)),
                                      DNVME_MEMBER_TARGET, std::move(params)));
    }

    void build_member(DevicePlan& plan, const LegSpec& spec,
                      const v1::LogicalDisk& member) const override {
        const std::string uuid = kSumsKind.dm_uuid(member.uuid());
        if (!plan.create.contains(uuid) || !is_disposable(plan, spec.leg, member))
            return plan.build(uuid);
        DmDevice device = plan.wanted.dm.at(uuid);
        device.table.at(0).params += " " DNVME_MEMBER_OPT_FORMAT;
        plan.add(CreateDm{.device = std::move(device)});
    }

    void reset_status(DmDevice& device) const override { device.counters.erase(kNeeded); }

    [[nodiscard]] bool needs_status(const DmDevice& device, bool /*has_had_event*/) const override {
        const auto space = member_space(device);
        return space && space->limit < space->room;
    }

    Status read_status(const DmTarget& status, DmDevice& device) const override {
        if (status.type != DNVME_MEMBER_TARGET)
            return {};
        WordReader words(status.params);
        words.letter();
        for (int i = 0; i < kCountsBeforeNeeded; i++)
            words.number<std::uint64_t>();
        const auto needed = words.number<std::uint64_t>();
        return words.result(needed, "status of dnvme-member").map([&](std::uint64_t mib) {
            device.counters[kNeeded] = mib * kMiB;
        });
    }

    void normalise(std::string_view type, std::vector<std::string>& words) const override {
        if (type == DNVME_MEMBER_TARGET)
            std::erase(words, DNVME_MEMBER_OPT_FORMAT);
    }

    [[nodiscard]] std::vector<SizeRequirement> requirements(const DmTarget& target) const override {
        if (target.type != DNVME_MEMBER_TARGET)
            return {};
        const Extent base = base_extent(target);
        return {{.reference = std::string(base.disk), .sectors = base.end()}};
    }
};

}  // namespace

std::unique_ptr<Layer> make_checksum_layer(const Layer* lower) {
    return std::make_unique<ChecksumLayer>(lower);
}

std::optional<MemberSpace> member_space(const DmDevice& device) {
    if (device.table.empty() || device.table[0].type != DNVME_MEMBER_TARGET)
        return std::nullopt;
    const std::vector<std::string> words = split_words(device.table[0].params);
    if (words.size() <= kGrowthsWord)
        return std::nullopt;
    const auto number = [&](std::size_t at) {
        return to_number<std::uint64_t>(words[at]).value_or(0);
    };
    const std::uint64_t room = number(kRoomWord) * kMiB;
    const auto needed = device.counters.find(kNeeded);
    return MemberSpace{.room = room,
                       .limit = number(kLimitWord) * kMiB,
                       .growths = number(kGrowthsWord),
                       .needed = needed == device.counters.end() ? room : needed->second};
}

void drop_excess_room(DmDevice& device) {
    std::vector<std::string> words = split_words(device.table.at(0).params);
    words.at(kRoomWord) = words.at(kLimitWord);
    device.table[0].params = join_words(words);
}

void finish_shrinking(DmDevice& device) {
    if (const auto space = member_space(device); space && space->limit < space->room)
        device.counters[kNeeded] = space->limit;
}

}  // namespace dnvme::plan
