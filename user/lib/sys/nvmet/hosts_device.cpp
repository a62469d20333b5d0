// SPDX-License-Identifier: Apache-2.0
#include "sys/nvmet/hosts_device.h"

#include <cerrno>
#include <sstream>

#include <fcntl.h>
#include <fmt/format.h>
#include <linux/nvmet-mpath-ext.h>
#include <unistd.h>

#include "base/whole_file.h"
#include "sys/os/kernel_error.h"

namespace dnvme::sys {
namespace {

constexpr const char* kHostsDevice = "/dev/" NVMET_MPATH_EXT_HOSTS_DEVICE;

}  // namespace

Result<plan::HostsBySubsystem> list_connected_hosts() {
    const auto text = read_whole(kHostsDevice);
    if (!text)
        return pass(text.error());
    plan::HostsBySubsystem hosts;
    std::istringstream lines(*text);
    std::string nqn;
    std::string host_nqn;
    while (std::getline(lines, nqn, ' ') && std::getline(lines, host_nqn))
        hosts[nqn].insert(host_nqn);
    return hosts;
}

Result<Eviction> Eviction::begin(const std::string& nqn, const std::string& host_nqn) {
    Fd device(::open(kHostsDevice, O_WRONLY | O_CLOEXEC));
    if (!device.valid())
        return refused(errno, std::string("open ") + kHostsDevice);
    Eviction eviction(std::move(device));
    const Status sent =
        eviction.send(fmt::format("{} {} {}", NVMET_MPATH_EXT_HOSTS_EVICT, nqn, host_nqn));
    if (!sent)
        return pass(sent.error());
    return eviction;
}

bool Eviction::has_host_scanned() const {
    return send(NVMET_MPATH_EXT_HOSTS_SCANNED).has_value();
}

Status Eviction::disconnect() const {
    return send(NVMET_MPATH_EXT_HOSTS_DISCONNECT);
}

Status Eviction::send(const std::string& command) const {
    if (::write(device_.get(), command.data(), command.size()) < 0)
        return refused(errno, fmt::format("write '{}' to {}", command, kHostsDevice));
    return {};
}

}  // namespace dnvme::sys
