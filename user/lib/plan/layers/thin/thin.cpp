// SPDX-License-Identifier: Apache-2.0
#include "plan/layers/thin/thin.h"

#include <fmt/format.h>
#include <linux/dm-dnvme.h>

#include "base/number.h"
#include "base/words.h"
#include "model/controllers.h"
#include "model/growth.h"
#include "model/layout.h"
#include "model/sparse.h"
#include "plan/layers/device.h"
#include "plan/layers/gate/gate.h"
#include "plan/layers/thin/pool_layout.h"
#include "plan/state/references.h"

namespace dnvme::plan {

using model::kSector;

namespace {

/// <metadata dev> <data dev> <block sectors> <low water> [<#features> ...]
constexpr std::size_t kPoolWords = 4;
/// The kernel prints this feature last.
constexpr std::string_view kFailWhenFull = "error_if_no_space";

/// The number of free blocks at which the pool of a thin volume must grow; 0: it never does.
///
/// dm-thin reports the mark only once after each reload, so the end of a deflation must cause one.
std::uint64_t low_water_mark(const v1::Leg& leg) {
    const std::uint64_t block = leg.pool_block_bytes();
    return model::has_all_blocks(leg) || model::is_deflating(leg) ? 0 : pool_margin(leg) / block;
}

/// Like low_water_mark(), from the table of an existing pool.
std::uint64_t loaded_mark(const DmDevice& pool) {
    const auto words = split_words(pool.table.empty() ? "" : pool.table[0].params);
    return words.size() < kPoolWords ? 0
                                     : to_number<std::uint64_t>(words[kPoolWords - 1]).value_or(0);
}

/// Discards are not passed down. While dm-thin passes a discard down, its blocks have no owner and
/// are not committed as free. A crash at any time before the next new mapping would leak all of
/// them.
///
/// A volume with an origin ignores discards, which would uncover the old data.
DmDevice pool_device(const v1::Volume& volume, const v1::Leg& leg) {
    return make_device(
        kPoolKind, leg.uuid(), leg.pool_data_bytes(), "thin-pool",
        fmt::format("{} {} {} {} {} no_discard_passdown", kTmetaKind.reference(leg.uuid()),
                    kTdataKind.reference(leg.uuid()), leg.pool_block_bytes() / kSector,
                    low_water_mark(leg), volume.has_origin() ? "2 ignore_discard" : "1"));
}

/// In an encrypted leg, the zeroes of the balloon must reach the members as they are.
DmDevice data_device(const LegSpec& spec, const std::string& below, const std::string& array) {
    DmDevice device =
        linear_device(kTdataKind, spec.leg.uuid(), below, model::pool_areas(spec.leg).data);
    if (spec.leg.has_key() && spec.leg.has_sparse()) {
        for (DmTarget& target : device.table) {
            target.type = DNVME_BYPASS_TARGET;
            target.params += " " + array;
        }
    }
    return device;
}

/// The legs of a multi-active volume are volumes with their own pools.
class PoolLayer : public Layer {
  public:
    explicit PoolLayer(const Layer* lower)
        : Layer(lower, Scope::leg, {kTmetaKind, kTdataKind, kPoolKind}) {}

    [[nodiscard]] std::string top(const LegSpec& spec) const override {
        return model::is_multi_active(spec.volume) ? below(spec)
                                                   : kPoolKind.reference(spec.leg.uuid());
    }

    void add_leg_devices(const LegSpec& spec, std::vector<DmDevice>& devices) const override {
        const v1::Leg& leg = spec.leg;
        devices.push_back(
            linear_device(kTmetaKind, leg.uuid(), below(spec), model::pool_areas(leg).metadata));
        devices.push_back(data_device(spec, below(spec), lower().below(spec)));
        devices.push_back(pool_device(spec.volume, leg));
    }

    void build(DevicePlan& plan, const LegSpec& spec) const override {
        const std::string pool = kPoolKind.dm_uuid(spec.leg.uuid());
        for (const DeviceKind& kind : {kTmetaKind, kTdataKind})
            plan.build(kind.dm_uuid(spec.leg.uuid()));
        if (spec.is_unformatted && plan.create.contains(pool))
            plan.add(CreateDm{.device = plan.wanted.dm.at(pool), .may_format = true});
        else
            plan.build(pool);
    }

    [[nodiscard]] std::vector<const char*> modules(const v1::Volume& /*volume*/) const override {
        return {"dm_thin_pool"};
    }

    [[nodiscard]] std::uint64_t superblock_bytes(const v1::Volume& /*volume*/) const override {
        return model::kMiB;
    }

    /// A pool raises an event when it changes its mode.
    [[nodiscard]] bool needs_status(const DmDevice& device, bool has_had_event) const override {
        return is_kind(device.uuid, kPoolKind) && (has_had_event || loaded_mark(device) != 0);
    }

    [[nodiscard]] LayerHealth health(const KernelState& actual, const v1::Volume& volume,
                                     const std::string& node) const override {
        for (const v1::Leg& leg : volume.legs()) {
            if (const DmDevice* pool = kPoolKind.find(actual, leg.uuid());
                pool != nullptr && pool->is_damaged)
                return {v1::HEALTH_DOWN,
                        fmt::format("a thin pool has failed or is read-only, so hosts get I/O "
                                    "errors: see the kernel log on node {}, and run '{}'",
                                    node, check_pool_command(volume))};
        }
        return {};
    }

    Status read_status(const DmTarget& status, DmDevice& device) const override {
        if (status.type != "thin-pool")
            return {};
        return parse_pool_status(status.params).map([&](const PoolStatus& pool) {
            const std::uint64_t mark = loaded_mark(device);
            device.is_low =
                mark != 0 && !pool.failed && pool.total_data_blocks - pool.used_data_blocks <= mark;
            device.used_bytes = space_in_use(status).value_or(v1::PoolSpace()).data_bytes();
            device.is_exhausted = pool.mode == "out_of_data_space";
            device.is_damaged = pool.failed || pool.mode == "ro" || pool.needs_check;
        });
    }

    /// The kernel always prints the number of features.
    void normalise(std::string_view type, std::vector<std::string>& words) const override {
        if (type == "thin-pool" && words.size() == kPoolWords)
            words.emplace_back("0");
    }

    [[nodiscard]] std::vector<SizeRequirement> requirements(const DmTarget& target) const override {
        if (target.type != "thin-pool")
            return {};
        return {{.reference = split_words(target.params).at(1), .sectors = target.length_sectors}};
    }
};

class ThinLayer : public Layer {
  public:
    explicit ThinLayer(const Layer* lower) : Layer(lower, Scope::thin, {kThinKind}) {}

    [[nodiscard]] std::string top(const LegSpec& spec) const override {
        return model::is_multi_active(spec.volume)
                   ? below(spec)
                   : kThinKind.reference(thin_uuid(spec.volume, spec.leg));
    }

    void add_leg_devices(const LegSpec& spec, std::vector<DmDevice>& devices) const override {
        std::string params = fmt::format("{} {}", below(spec), spec.volume.thin_id());
        if (spec.volume.has_origin())
            params += " " + dm_reference(origin_gate_uuid(spec.volume));
        devices.push_back(make_device(kThinKind, thin_uuid(spec.volume, spec.leg),
                                      spec.leg.size_bytes(), "thin", std::move(params)));
    }

    void build(DevicePlan& plan, const LegSpec& spec) const override {
        const v1::PendingThin& pending = spec.volume.pending_thin();
        if (spec.volume.has_origin())
            plan.build(origin_gate_uuid(spec.volume));
        if (spec.is_unformatted || spec.is_pending)
            plan.add(CreateThin{.pool_uuid = kPoolKind.dm_uuid(spec.leg.uuid()),
                                .thin_id = spec.volume.thin_id(),
                                .origin_id = pending.has_origin_thin_id()
                                                 ? std::optional(pending.origin_thin_id())
                                                 : std::nullopt});
        Layer::build(plan, spec);
    }

    Status simulate(const SimulatedNode& node, const Action& action) const override {
        return simulate_thin(node, action);
    }
};

}  // namespace

std::string check_pool_command(const v1::Volume& volume) {
    return "dnvmectl volume check-pool " + model::name_of_whole(volume);
}

bool fails_when_full(const DmDevice& pool) {
    return !pool.table.empty() && pool.table[0].params.ends_with(kFailWhenFull);
}

void fail_when_full(DmDevice& pool) {
    std::vector<std::string> words = split_words(pool.table.at(0).params);
    words.emplace_back(kFailWhenFull);
    words.at(kPoolWords) = std::to_string(words.size() - kPoolWords - 1);
    pool.table[0].params = join_words(words);
}

std::unique_ptr<Layer> make_pool_layer(const Layer* lower) {
    return std::make_unique<PoolLayer>(lower);
}

std::unique_ptr<Layer> make_thin_layer(const Layer* lower) {
    return std::make_unique<ThinLayer>(lower);
}

}  // namespace dnvme::plan
