// SPDX-License-Identifier: Apache-2.0
#include "sys/transport/addresses.h"

#include <array>
#include <memory>

#include <arpa/inet.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <netinet/in.h>

namespace dnvme::sys {
namespace {

/// Empty for other families, such as that of link-layer addresses.
std::string text_of_address(const sockaddr* address) {
    std::array<char, INET6_ADDRSTRLEN> text{};
    const void* number = nullptr;
    if (address != nullptr && address->sa_family == AF_INET)
        number = &reinterpret_cast<const sockaddr_in*>(address)->sin_addr;
    if (address != nullptr && address->sa_family == AF_INET6)
        number = &reinterpret_cast<const sockaddr_in6*>(address)->sin6_addr;
    const bool known = number != nullptr &&
                       inet_ntop(address->sa_family, number, text.data(), text.size()) != nullptr;
    return known ? text.data() : "";
}

}  // namespace

std::optional<std::set<std::string>> own_addresses() {
    ifaddrs* first = nullptr;
    if (getifaddrs(&first) != 0)
        return std::nullopt;
    const std::unique_ptr<ifaddrs, decltype(&freeifaddrs)> all(first, freeifaddrs);
    std::set<std::string> found;
    for (const ifaddrs* one = first; one != nullptr; one = one->ifa_next) {
        const std::string address = text_of_address(one->ifa_addr);
        if ((one->ifa_flags & IFF_UP) != 0 && !address.empty())
            found.insert(address);
    }
    return found;
}

}  // namespace dnvme::sys
