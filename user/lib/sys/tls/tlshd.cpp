// SPDX-License-Identifier: Apache-2.0
#include "sys/tls/tlshd.h"

#include <cstdint>
#include <fstream>
#include <sstream>

#include <linux/netlink.h>

#include "sys/os/text_file.h"
#include "sys/tls/psk_keyring.h"

namespace dnvme::sys {
namespace {

/// libnl puts the process id into these bits of a socket's port id.
constexpr std::uint32_t kPidMask = (1U << 22U) - 1;

/// Returns the state letter of the process @p pid if it is tlshd, otherwise 0.
char tlshd_state(const std::filesystem::path& proc, std::uint32_t pid) {
    std::istringstream fields(text_of(proc / std::to_string(pid) / "stat"));
    std::string number;
    std::string name;
    char state = 0;
    return fields >> number >> name >> state && name == "(tlshd)" ? state : '\0';
}

}  // namespace

/// tlshd listens on a generic netlink socket. There are far fewer of those than processes, and the
/// table has only those of this network namespace.
std::string why_no_tlshd(const std::filesystem::path& proc) {
    std::ifstream sockets(proc / "net/netlink");
    bool is_running = false;
    for (std::string line; std::getline(sockets, line);) {
        std::istringstream fields(line);
        std::string address;
        int protocol = 0;
        std::uint32_t port_id = 0;
        if (!(fields >> address >> protocol >> port_id) || protocol != NETLINK_GENERIC)
            continue;
        const char state = tlshd_state(proc, port_id & kPidMask);
        if (state == 'T')
            return "tlshd is suspended";
        is_running |= state != '\0';
    }
    return is_running ? "" : "tlshd is not running";
}

std::string why_no_tls() {
    return PskKeyring::of_kernel() ? why_no_tlshd() : "its kernel has no TLS for NVMe/TCP";
}

}  // namespace dnvme::sys
