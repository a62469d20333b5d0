// SPDX-License-Identifier: Apache-2.0
#include "plan/layers/crypt/crypt.h"

#include <fmt/format.h>

#include "base/words.h"
#include "model/encryption.h"
#include "model/sectors.h"
#include "plan/layers/device.h"
#include "plan/layers/thin/thin.h"

namespace dnvme::plan {

namespace {

/// <cipher> <key> <iv offset> <device> <offset> <#options> <option>...
constexpr std::size_t kCryptDeviceWord = 3;
/// dm-thin formats its metadata device only if this much of it reads as zeroes.
constexpr std::uint64_t kPoolSuperblockBytes = 4096;

/// In the order in which dm-crypt prints them. The cipher, the sector size and the numbering of the
/// sectors are part of the on-disk format, and repair/xts.h depends on them.
///
/// The workqueues stay on, because a write waits for memory while a gate below holds earlier ones,
/// and must not block its submitter. Without submit_from_crypt_cpus, one thread would take all
/// writes through the lower layers.
std::string crypt_options(const v1::Leg& leg) {
    const std::uint32_t sector = model::sector_of(leg);
    return sector == model::kSmallSector
               ? "1 submit_from_crypt_cpus"
               : fmt::format("3 submit_from_crypt_cpus sector_size:{} iv_large_sectors", sector);
}

class CryptLayer : public Layer {
  public:
    explicit CryptLayer(const Layer* lower) : Layer(lower, Scope::leg, {kCryptKind}) {}

    [[nodiscard]] std::string top(const LegSpec& spec) const override {
        return spec.leg.has_key() ? kCryptKind.reference(spec.leg.uuid()) : below(spec);
    }

    void add_leg_devices(const LegSpec& spec, std::vector<DmDevice>& devices) const override {
        const v1::Leg& leg = spec.leg;
        if (!leg.has_key())
            return;
        const std::string params = fmt::format(
            "aes-xts-plain64 :{}:logon:{} 0 {} 0 {}", model::kPoolKeyBytes,
            key_description(kCryptKind.dm_uuid(leg.uuid())), below(spec), crypt_options(leg));
        devices.push_back(make_device(kCryptKind, leg.uuid(),
                                      leg.pool_metadata_bytes() + leg.pool_data_bytes(), "crypt",
                                      params));
        devices.back().key = spec.key;
    }

    /// The zeroes on the wiped members decrypt to random bytes, so the superblock is wiped again.
    void build(DevicePlan& plan, const LegSpec& spec) const override {
        const std::string crypt = kCryptKind.dm_uuid(spec.leg.uuid());
        plan.build(crypt);
        if (spec.is_unformatted && plan.create.contains(crypt))
            plan.add(
                WipeDm{.uuid = crypt, .offset_bytes = 0, .length_bytes = kPoolSuperblockBytes});
    }

    [[nodiscard]] std::vector<const char*> modules(const v1::Volume& volume) const override {
        return model::is_encrypted(volume) ? std::vector{"dm_crypt"} : std::vector<const char*>();
    }

    Status simulate(const SimulatedNode& /*node*/, const Action& action) const override {
        const DmDevice* device = device_of(action);
        return device == nullptr ? Status() : check_key(*device);
    }

    [[nodiscard]] std::vector<SizeRequirement> requirements(const DmTarget& target) const override {
        if (target.type != "crypt")
            return {};
        return {{.reference = split_words(target.params).at(kCryptDeviceWord),
                 .sectors = target.length_sectors}};
    }
};

}  // namespace

std::unique_ptr<Layer> make_crypt_layer(const Layer* lower) {
    return std::make_unique<CryptLayer>(lower);
}

std::vector<std::string> array_holders(const v1::Leg& leg) {
    if (leg.has_key())
        return {kCryptKind.dm_uuid(leg.uuid())};
    return {kTmetaKind.dm_uuid(leg.uuid()), kTdataKind.dm_uuid(leg.uuid())};
}

std::string key_description(std::string_view dm_uuid) {
    return "dnvme:" + parse_dm_uuid(dm_uuid).value().uuid;
}

Status check_key(const DmDevice& device) {
    if (!is_kind(device.uuid, kCryptKind) || !device.key.empty())
        return {};
    return fail(Code::precondition,
                "this node cannot unwrap the key of the pool: see 'dnvmectl status', and restore "
                "its cluster.key");
}

}  // namespace dnvme::plan
