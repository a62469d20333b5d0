// SPDX-License-Identifier: Apache-2.0
#include "plan/layers/thin/balloon.h"

#include <algorithm>

#include <fmt/format.h>
#include <linux/dm-dnvme.h>

#include "base/word_reader.h"
#include "model/sparse.h"
#include "plan/layers/thin/layout.h"
#include "plan/layers/thin/thin.h"

namespace dnvme::plan {
namespace {

using model::kSector;

/// The keys in DmDevice::counters.
constexpr const char* kState = "balloon state";
constexpr const char* kFilled = "balloon bytes";

std::uint64_t counter(const DmDevice& device, const char* key) {
    const auto found = device.counters.find(key);
    return found == device.counters.end() ? 0 : found->second;
}

class BalloonLayer : public Layer {
  public:
    explicit BalloonLayer(const Layer* lower)
        : Layer(lower, Scope::leg, {kBalloonThinKind, kBalloonKind}) {}

    /// The devices have the size of the largest pool, so that they need not grow with it.
    void add_leg_devices(const LegSpec& spec, std::vector<DmDevice>& devices) const override {
        const v1::Leg& leg = spec.leg;
        if (!model::has_balloon_work(leg))
            return;
        const v1::SparseLeg& sparse = leg.sparse();
        const std::uint64_t kept =
            model::is_held(leg) ? sparse.returned_bytes() : sparse.zeroed_bytes();
        const std::uint64_t bytes = kMaxGrownPoolBlocks * leg.pool_block_bytes();
        devices.push_back(make_device(kBalloonThinKind, leg.uuid(), bytes, "thin",
                                      fmt::format("{} {}", below(spec), model::kBalloonThinId)));
        devices.push_back(make_device(
            kBalloonKind, leg.uuid(), bytes, DNVME_BALLOON_TARGET,
            fmt::format("{} {} {} {} {}", kBalloonThinKind.reference(leg.uuid()),
                        leg.pool_block_bytes() / kSector,
                        sparse.needs_refill() ? 0 : kept / kSector,
                        sparse.returned_bytes() / kSector, sparse.mapped_bytes() / kSector)));
    }

    void build(DevicePlan& plan, const LegSpec& spec) const override {
        if (plan.create.contains(kBalloonThinKind.dm_uuid(spec.leg.uuid())))
            plan.add(CreateThin{.pool_uuid = kPoolKind.dm_uuid(spec.leg.uuid()),
                                .thin_id = model::kBalloonThinId});
        for (const std::string& uuid : balloon_parts(spec.leg))
            plan.build(uuid);
    }

    Status read_status(const DmTarget& status, DmDevice& device) const override {
        if (status.type != DNVME_BALLOON_TARGET)
            return {};
        WordReader words(status.params);
        const char state = words.letter();
        const auto sectors = words.number<std::uint64_t>();
        return words.result(sectors, "status of dnvme-balloon").map([&](std::uint64_t filled) {
            device.counters[kState] = static_cast<unsigned char>(state);
            device.counters[kFilled] = filled * kSector;
        });
    }

    void reset_status(DmDevice& device) const override {
        device.counters.erase(kState);
        device.counters.erase(kFilled);
    }
};

}  // namespace

std::unique_ptr<Layer> make_balloon_layer(const Layer* lower) {
    return std::make_unique<BalloonLayer>(lower);
}

std::vector<std::string> balloon_parts(const v1::Leg& leg) {
    return {kBalloonThinKind.dm_uuid(leg.uuid()), kBalloonKind.dm_uuid(leg.uuid())};
}

char balloon_state(const DmDevice& device) {
    return static_cast<char>(counter(device, kState));
}

void finish_balloon(DmDevice& device) {
    if (is_kind(device.uuid, kBalloonKind))
        device.counters[kState] = DNVME_BALLOON_FULL;
}

std::uint64_t without_balloon(const KernelState& actual, const v1::Leg& leg,
                              std::uint64_t pool_bytes) {
    const DmDevice* device = kBalloonKind.find(actual, leg.uuid());
    const std::uint64_t balloon =
        std::max(leg.sparse().zeroed_bytes(), device == nullptr ? 0 : counter(*device, kFilled));
    return pool_bytes - std::min(pool_bytes, balloon);
}

}  // namespace dnvme::plan
