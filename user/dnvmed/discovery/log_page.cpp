// SPDX-License-Identifier: Apache-2.0
#include "discovery/log_page.h"

#include <algorithm>
#include <bit>
#include <span>
#include <string_view>

#include <endian.h>
#include <nvme/types.h>

#include "base/version.h"

namespace dnvme::daemon::discovery {

namespace {

/// The header and each entry have this size.
constexpr std::uint64_t kRecordBytes = sizeof(nvmf_disc_log_entry);
constexpr std::uint16_t kDynamicController = 0xffff;
constexpr std::uint32_t kVersion14 = 0x10400;
constexpr std::uint32_t kMemoryPageBytes = 4096;
/// SGLs are supported, also with an offset into the capsule.
constexpr std::uint32_t kSglSupport = 1U | (1U << 20U);

/// ASCII fields are padded with spaces, and NQNs with zeros.
void fill(std::span<char> field, std::string_view text, char padding) {
    std::ranges::fill(field, padding);
    text.copy(field.data(), field.size());
}

template <class Structure>
std::string_view bytes_of(const Structure& structure) {
    return {reinterpret_cast<const char*>(&structure), sizeof(structure)};
}

std::string header_of(const Log& log) {
    nvmf_discovery_log header{};
    header.genctr = htole64(log.generation);
    header.numrec = htole64(log.paths.size());
    return std::string(bytes_of(header));
}

std::string entry_of(const Path& path) {
    nvmf_disc_log_entry entry{};
    entry.trtype = NVMF_TRTYPE_TCP;
    entry.adrfam =
        path.address.find(':') == std::string::npos ? NVMF_ADDR_FAMILY_IP4 : NVMF_ADDR_FAMILY_IP6;
    entry.subtype = NVME_NQN_NVME;
    entry.treq = path.tls ? NVMF_TREQ_REQUIRED : NVMF_TREQ_NOT_SPECIFIED;
    entry.portid = htole16(static_cast<std::uint16_t>(path.port));
    entry.cntlid = htole16(kDynamicController);
    entry.asqsz = htole16(kQueueEntries);
    fill(entry.trsvcid, std::to_string(path.port), ' ');
    fill(entry.subnqn, path.subsystem_nqn, '\0');
    fill(entry.traddr, path.address, ' ');
    entry.tsas.tcp.sectype = path.tls ? NVMF_TCP_SECTYPE_TLS13 : NVMF_TCP_SECTYPE_NONE;
    return std::string(bytes_of(entry));
}

}  // namespace

std::uint64_t Log::size() const {
    return (paths.size() + 1) * kRecordBytes;
}

std::string Log::read(std::uint64_t offset, std::uint32_t length) const {
    std::string data;
    while (data.size() < length && offset < size()) {
        const std::uint64_t index = offset / kRecordBytes;
        const std::string record = index == 0 ? header_of(*this) : entry_of(paths[index - 1]);
        data.append(record, offset % kRecordBytes);
        offset = (index + 1) * kRecordBytes;
    }
    data.resize(length);
    return data;
}

std::string identify_controller(std::uint16_t controller_id) {
    nvme_id_ctrl data{};
    fill(data.sn, "discovery", ' ');
    fill(data.mn, "dnvme", ' ');
    fill(data.fr, version(), ' ');
    data.mdts = std::countr_zero(kMaxTransferBytes / kMemoryPageBytes);
    data.cntlid = htole16(controller_id);
    data.ver = htole32(kVersion14);
    data.oaes = htole32(kChangeNoticeBit);
    data.cntrltype = NVME_CTRL_CNTRLTYPE_DISCOVERY;
    data.lpa = NVME_CTRL_LPA_EXTENDED;
    data.kas = htole16(1);
    data.maxcmd = htole16(kQueueEntries);
    data.sgls = htole32(kSglSupport);
    fill(data.subnqn, kDiscoveryNqn, '\0');
    return std::string(bytes_of(data));
}

}  // namespace dnvme::daemon::discovery
