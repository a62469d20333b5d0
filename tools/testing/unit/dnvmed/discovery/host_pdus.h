// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>

#include "discovery/framing.h"
#include "discovery/log_page.h"

/// The PDUs that a host sends, without digests.
namespace dnvme::daemon::discovery::host {

inline constexpr std::uint16_t kEventRequestId = 31;

template <class Number>
void set(std::string& bytes, std::size_t offset, Number number) {
    std::string field;
    put(field, number);
    bytes.replace(offset, field.size(), field);
}

inline std::string initialise(std::uint8_t digests = 0, std::uint8_t alignment = 0) {
    std::string pdu(128, '\0');
    set<std::uint8_t>(pdu, 2, 128);
    set<std::uint32_t>(pdu, 4, 128);
    set(pdu, 10, alignment);
    set(pdu, 11, digests);
    return pdu;
}

struct Command {
    std::uint8_t opcode = 0;
    std::uint16_t id = 1;
    std::uint8_t fabrics_type = 0;
    std::uint32_t length = 0;
    std::uint32_t dword10 = 0;
    std::uint32_t dword11 = 0;
    std::uint64_t dword12 = 0;
};

inline std::string capsule(const Command& command, const std::string& data = "") {
    std::string pdu(72, '\0');
    set<std::uint8_t>(pdu, 0, 4);
    set<std::uint8_t>(pdu, 2, 72);
    set<std::uint8_t>(pdu, 3, data.empty() ? 0 : 72);
    set(pdu, 4, static_cast<std::uint32_t>(72 + data.size()));
    set(pdu, 8, command.opcode);
    set(pdu, 10, command.id);
    set(pdu, 12, command.fabrics_type);
    set(pdu, 40, command.length);
    set(pdu, 48, command.dword10);
    set(pdu, 52, command.dword11);
    set(pdu, 56, command.dword12);
    return pdu + data;
}

inline std::string connect(const std::string& host_nqn,
                           const std::string& subsystem = kDiscoveryNqn,
                           std::uint32_t keep_alive_ms = 0) {
    std::string data(1024, '\0');
    data.replace(256, subsystem.size(), subsystem);
    data.replace(512, host_nqn.size(), host_nqn);
    return capsule({.opcode = 0x7f,
                    .fabrics_type = 1,
                    .length = 1024,
                    .dword11 = 31,
                    .dword12 = keep_alive_ms},
                   data);
}

inline std::string enable() {
    return capsule({.opcode = 0x7f, .fabrics_type = 0, .dword11 = 0x14, .dword12 = 1});
}

inline std::string get_property(std::uint32_t offset) {
    return capsule({.opcode = 0x7f, .fabrics_type = 4, .dword11 = offset});
}

inline std::string identify() {
    return capsule({.opcode = 6, .length = 4096, .dword10 = 1});
}

inline std::string enable_notices() {
    return capsule({.opcode = 9, .dword10 = 0xb, .dword11 = kChangeNoticeBit});
}

inline std::string request_event() {
    return capsule({.opcode = 0xc, .id = kEventRequestId});
}

inline std::string keep_alive() {
    return capsule({.opcode = 0x18});
}

inline std::string get_log(std::uint64_t offset, std::uint32_t length) {
    const std::uint32_t dwords = length / 4 - 1;
    return capsule({.opcode = 2,
                    .length = length,
                    .dword10 = 0x70U | (dwords << 16U),
                    .dword11 = dwords >> 16U,
                    .dword12 = offset});
}

}  // namespace dnvme::daemon::discovery::host
