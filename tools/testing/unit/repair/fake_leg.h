// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <random>
#include <string>
#include <vector>

#include "model/checksums.h"
#include "model/encryption.h"
#include "plan/layers/raid/raid.h"
#include "repair/extent.h"
#include "repair/geometry.h"
#include "repair/parity.h"

namespace dnvme::repair {

/// One extent of a member, with the behaviour of dnvme-member.
class FakeMember : public MemberIo {
  public:
    struct Block {
        std::string data = std::string(kBlockBytes, '\0');
        std::optional<std::uint32_t> crc{};  ///< not set: lost
    };

    void put(std::size_t block, const std::string& data) {
        blocks[block] = {data, block_crc(data)};
    }
    void damage(std::size_t block) { blocks.at(block).data[100] ^= 1; }

    [[nodiscard]] Verdict verdict(std::size_t block) const {
        const auto found = blocks.find(block);
        if (found == blocks.end())
            return Verdict::unwritten;
        if (!found->second.crc)
            return Verdict::lost;
        if (block_crc(found->second.data) == found->second.crc)
            return Verdict::good;
        return is_unchecked ? Verdict::suspect : Verdict::bad;
    }

    Result<Report> inspect(std::uint64_t /*extent*/) override {
        inspections++;
        if (is_dead)
            return fail(Code::unavailable, "dead");
        Report report;
        report.crcs.fill(block_crc(Block().data));
        for (const auto& [number, block] : blocks) {
            report.verdicts.at(number) = verdict(number);
            report.crcs.at(number) = block.crc.value_or(0);
        }
        return report;
    }

    Result<std::string> read(std::uint64_t offset, std::size_t size) override {
        std::string data;
        for (std::size_t block = offset % kExtentBytes / kBlockBytes; data.size() < size; block++)
            data += blocks.contains(block) ? blocks.at(block).data : Block().data;
        return data;
    }

    Status write(Window window, std::uint64_t offset, std::string_view data) override {
        for (std::size_t at = 0; at < data.size(); at += kBlockBytes) {
            const std::size_t block = (offset % kExtentBytes + at) / kBlockBytes;
            const std::string one(data.substr(at, kBlockBytes));
            if (!is_damaged(verdict(block)) || drops_writes)
                continue;
            if (window == Window::substitute)
                substitutes[block] = one;
            else if (window == Window::replace || verdict(block) != Verdict::bad ||
                     block_crc(one) == blocks[block].crc)
                put(block, one);
        }
        return {};
    }

    Result<std::optional<std::uint64_t>> next_unchecked(std::uint64_t /*extent*/) override {
        return std::nullopt;
    }

    std::map<std::size_t, Block> blocks;
    std::map<std::size_t, std::string> substitutes;
    bool is_unchecked = false;
    bool is_dead = false;
    bool drops_writes = false;
    int inspections = 0;
};

/// A leg whose members agree in the blocks kFilled of one extent. Member i is on the disk "d<i>".
class FakeLeg {
  public:
    /// They are in different stripes.
    static constexpr std::array<std::size_t, 4> kFilled{0, 17, 40, 255};

    explicit FakeLeg(model::Shape its_shape, bool encrypts = false, std::uint64_t its_extent = 9)
        : shape(its_shape),
          extent(its_extent),
          members(shape.members),
          valid_bytes(shape.members, UINT64_MAX) {
        v1::Leg& leg = *volume.add_legs();
        leg.set_uuid("6ba7b810-9dad-41d1-80b4-00c04fd430c8");
        for (std::size_t i = 0; i < shape.members; i++) {
            v1::LogicalDisk& member = *leg.add_members();
            member.set_disk_uuid("d" + std::to_string(i));
            member.set_size_bytes(64 * kExtentBytes);
            member.set_checksums(true);
        }
        if (encrypts) {
            leg.mutable_key();
            key = keys::Secret(noise().substr(0, model::kPoolKeyBytes));
        }
        for (const std::size_t block : kFilled)
            fill(block);
    }

    std::string noise() {
        std::string data(kBlockBytes, '\0');
        for (char& byte : data)
            byte = static_cast<char>(random());
        return data;
    }

    [[nodiscard]] std::uint64_t offset(std::size_t block) const {
        return extent * kExtentBytes + block * kBlockBytes;
    }
    [[nodiscard]] std::optional<std::uint64_t> on_array(std::size_t member,
                                                        std::size_t block) const {
        return array_offset(shape, member, offset(block));
    }
    [[nodiscard]] Marker marker() const { return Marker::of(volume, volume.legs(0), key).value(); }

    [[nodiscard]] Row row(std::size_t block) const {
        Row all;
        for (const FakeMember& member : members)
            all.push_back(member.blocks.at(block).data);
        return all;
    }

    /// Writes new data to all members.
    void fill(std::size_t block) {
        Row all;
        std::vector<std::size_t> parity;
        for (std::size_t i = 0; i < members.size(); i++) {
            const std::size_t first = copies_of(shape, i, offset(block)).front();
            all.push_back(first == i ? noise() : all[first]);
            if (!on_array(i, block) && !is_raid_metadata(shape, offset(block)))
                parity.push_back(i);
        }
        if (!parity.empty())
            all = reconstructed(parity_equations(shape, offset(block)), all, parity);
        for (std::size_t i = 0; i < members.size(); i++)
            members[i].put(block, all[i]);
    }

    Outcome repair(Request request = {}) {
        const Marker its_marker = marker();
        LegAccess access{.leg = volume.legs(0),
                         .shape = shape,
                         .marker = its_marker,
                         .members = {},
                         .resync_offset = is_resyncing ? 0 : UINT64_MAX,
                         .is_quiet = [this] { return is_quiet; },
                         .wait = [this](auto /*pause*/) { on_wait(); }};
        for (std::size_t i = 0; i < members.size(); i++)
            access.members.push_back({.io = absent.contains(i) ? nullptr : &members[i],
                                      .valid_bytes = absent.contains(i) ? 0 : valid_bytes[i]});
        request.extent = extent;
        return repair_extent(access, request).outcome;
    }

    const model::Shape shape;
    const std::uint64_t extent;
    std::vector<FakeMember> members;
    std::vector<std::uint64_t> valid_bytes;
    std::set<std::size_t> absent;
    v1::Volume volume;
    keys::Secret key;
    bool is_resyncing = false;
    bool is_quiet = true;
    std::function<void()> on_wait = [] {};
    std::mt19937 random{1};  // NOLINT(cert-msc32-c,cert-msc51-cpp)
};

}  // namespace dnvme::repair
