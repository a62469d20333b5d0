// SPDX-License-Identifier: Apache-2.0
#include "model/names.h"

#include <algorithm>
#include <array>

#include <absl/strings/ascii.h>
#include <arpa/inet.h>
#include <fmt/format.h>

#include "base/uuid.h"

namespace dnvme::model {
namespace {

constexpr std::string_view kNqnUuidPrefix = "nqn.2014-08.org.nvmexpress:uuid:";
constexpr std::string_view kHeadPrefix = "dnvme-";
constexpr std::string_view kLegHeadPrefix = "dnvme-leg-";
constexpr std::size_t kSerialLength = 20;
constexpr std::size_t kMaxName = 63;
constexpr std::size_t kMaxNqn = 223;

bool is_digit(char letter) {
    return letter >= '0' && letter <= '9';
}

bool is_lower_or_digit(char letter) {
    return is_digit(letter) || (letter >= 'a' && letter <= 'z');
}

bool is_name_letter(char letter) {
    return is_lower_or_digit(letter) || letter == '-' || letter == '_' || letter == '.';
}

/// A slash is excluded because the NQN becomes a directory in configfs, a blank because users type
/// it, and a comma because it separates the options of a connection.
bool is_nqn_letter(char letter) {
    return letter > ' ' && letter <= '~' && letter != '/' && letter != ',';
}

/// Some firmware writes UUIDs in upper case.
bool is_uuid_of_any_case(std::string_view text) {
    return is_uuid(absl::AsciiStrToLower(std::string(text)));
}

bool is_year_month(std::string_view date) {
    if (date.size() != 7 || date[4] != '-')
        return false;
    const std::string_view month = date.substr(5);
    return std::all_of(date.begin(), date.begin() + 4, is_digit) &&
           std::all_of(month.begin(), month.end(), is_digit) && month >= "01" && month <= "12";
}

/// "<yyyy-mm>.<reverse domain>:<at least one character>", the part after "nqn.".
bool is_nqn_tail(std::string_view tail) {
    const std::size_t colon = tail.find(':');
    if (tail.size() < 8 || tail[7] != '.' || colon == std::string_view::npos)
        return false;
    return is_year_month(tail.substr(0, 7)) && colon > 8 && colon + 1 < tail.size();
}

tl::unexpected<Error> bad_nqn(std::string_view nqn, std::string_view why) {
    return fail(
        Code::invalid,
        fmt::format(
            "'{}' is not an NVMe qualified name: {}; a host's NQN is in its /etc/nvme/hostnqn", nqn,
            why));
}

std::optional<std::string> uuid_behind(std::string_view prefix, std::string_view name) {
    if (!name.starts_with(prefix) || !is_uuid(name.substr(prefix.size())))
        return std::nullopt;
    return std::string(name.substr(prefix.size()));
}

}  // namespace

std::string subsystem_nqn(std::string_view controller_uuid) {
    return fmt::format("{}{}", kNqnUuidPrefix, controller_uuid);
}

std::string logical_disk_nqn(std::string_view logical_disk_uuid) {
    return subsystem_nqn(logical_disk_uuid);
}

std::string node_nqn(std::string_view node_uuid) {
    return fmt::format("{}{}", kNqnUuidPrefix, node_uuid);
}

std::optional<std::string> uuid_in_nqn(std::string_view nqn) {
    return uuid_behind(kNqnUuidPrefix, nqn);
}

std::string subsystem_serial(std::string_view uuid) {
    std::string serial(uuid);
    std::erase(serial, '-');
    return serial.substr(0, kSerialLength);
}

std::string logical_disk_serial(std::string_view uuid) {
    return subsystem_serial(uuid).replace(0, 2, "ld");
}

std::string head_dir(std::string_view head_uuid) {
    return fmt::format("{}{}", kHeadPrefix, head_uuid);
}

std::string leg_head_dir(std::string_view member_uuid) {
    return fmt::format("{}{}", kLegHeadPrefix, member_uuid);
}

std::optional<std::string> member_of_head(std::string_view name) {
    return uuid_behind(kLegHeadPrefix, name);
}

bool is_head_dir(std::string_view name) {
    return uuid_behind(kHeadPrefix, name) || member_of_head(name);
}

Status check_identity(std::string_view identity) {
    const bool eui64 =
        identity.size() == 16 && identity.find_first_not_of("0123456789abcdef") == identity.npos;
    if (eui64 || is_uuid(identity))
        return {};
    return fail(
        Code::invalid,
        fmt::format("'{}' is not a valid identity: expected a UUID in lower case, or 16 hex digits",
                    identity));
}

std::uint16_t nvmet_port_id(std::uint16_t first, std::uint32_t portal, std::uint32_t port_offset) {
    return static_cast<std::uint16_t>(first + portal * (kMaxPortOffset + 1) + port_offset);
}

Status check_name(std::string_view what, std::string_view name) {
    const bool good = !name.empty() && name.size() <= kMaxName && is_lower_or_digit(name[0]) &&
                      std::all_of(name.begin(), name.end(), is_name_letter);
    if (good)
        return {};
    return fail(Code::invalid,
                fmt::format("'{}' is not a valid name for a {}: expected 1 to {} of a-z, 0-9, '-', "
                            "'_' and '.', starting with a letter or digit",
                            name, what, kMaxName));
}

Status check_nqn(std::string_view nqn) {
    if (nqn.size() > kMaxNqn)
        return bad_nqn(nqn, fmt::format("it is longer than {} bytes", kMaxNqn));
    if (!std::all_of(nqn.begin(), nqn.end(), is_nqn_letter))
        return bad_nqn(nqn, "spaces, '/', ',' and non-ASCII characters are not allowed");
    if (!nqn.starts_with("nqn.") || !is_nqn_tail(nqn.substr(4)))
        return bad_nqn(nqn, "expected nqn.<yyyy-mm>.<reverse domain>:<name>");
    if (nqn.starts_with(kNqnUuidPrefix) && !is_uuid_of_any_case(nqn.substr(kNqnUuidPrefix.size())))
        return bad_nqn(nqn, "expected a UUID after 'uuid:'");
    return {};
}

std::string canonical_address(const std::string& address) {
    in6_addr parsed{};
    std::array<char, INET6_ADDRSTRLEN> text{};
    const bool is_ipv6 = inet_pton(AF_INET6, address.c_str(), &parsed) == 1;
    constexpr std::size_t kMappedPrefixBytes = 12;
    if (is_ipv6 && IN6_IS_ADDR_V4MAPPED(&parsed))
        return inet_ntop(AF_INET, &parsed.s6_addr[kMappedPrefixBytes], text.data(), text.size());
    return is_ipv6 && inet_ntop(AF_INET6, &parsed, text.data(), text.size()) != nullptr
               ? std::string(text.data())
               : address;
}

Status check_portal(const std::string& address, std::uint32_t port) {
    in6_addr parsed{};
    const bool numeric = inet_pton(AF_INET, address.c_str(), &parsed) == 1 ||
                         inet_pton(AF_INET6, address.c_str(), &parsed) == 1;
    if (!numeric)
        return fail(Code::invalid,
                    fmt::format("'{}' is not an IPv4 or IPv6 address: expected numbers such as "
                                "192.0.2.1 or 2001:db8::1, not a host name",
                                address));
    if (port == 0 || port > kMaxTcpPort)
        return fail(Code::invalid,
                    fmt::format("{} is not a TCP port: expected 1 to {}", port, kMaxTcpPort));
    return {};
}

}  // namespace dnvme::model
