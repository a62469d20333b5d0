// SPDX-License-Identifier: Apache-2.0
#include "sim/sim_remotes.h"

#include <algorithm>
#include <csignal>
#include <fstream>
#include <iterator>

#include <unistd.h>

#include "model/names.h"
#include "plan/state/references.h"

namespace dnvme::sys {

void SimRemotes::offer(const std::string& uuid, std::uint64_t size_bytes) {
    const std::string nqn = model::logical_disk_nqn(uuid);
    offered_[nqn] = size_bytes;
    if (const auto waits = kernel_.connections.find(nqn); waits != kernel_.connections.end())
        find_device(nqn);
}

void SimRemotes::withdraw(const std::string& uuid) {
    const std::string nqn = model::logical_disk_nqn(uuid);
    offered_.erase(nqn);
    if (const auto broken = kernel_.connections.find(nqn); broken != kernel_.connections.end())
        broken->second.live = false;
}

bool SimRemotes::offers(const std::string& nqn) const {
    return offered_.contains(nqn);
}

std::uint64_t SimRemotes::size_of(const std::string& reference) const {
    for (const auto& [nqn, size] : offered_) {
        if (plan::nvme_reference(model::uuid_in_nqn(nqn).value_or("")) == reference &&
            kernel_.connections.contains(nqn))
            return size;
    }
    return 0;
}

void SimRemotes::find_device(const std::string& nqn) {
    plan::Connection& connection = kernel_.connections.at(nqn);
    connection.live = true;
    connection.size_bytes = offered_.at(nqn);
    connection.device =
        connection.size_bytes == 0 ? "" : "/dev/simld-" + model::uuid_in_nqn(nqn).value_or("");
}

/// The file has the process id, the size and the admitted hosts.
void SimRemotes::publish(const std::string& nqn) const {
    const std::filesystem::path file = network_ / model::uuid_in_nqn(nqn).value_or("none");
    const std::filesystem::path draft = network_ / std::to_string(getpid());
    std::error_code error;
    if (std::ranges::none_of(kernel_.ports, [&](const auto& port) {
            return port.second.subsystems.contains(nqn);
        })) {
        std::filesystem::remove(file, error);
        return;
    }
    const plan::NvmetSubsystem& subsystem = kernel_.subsystems.at(nqn);
    std::ofstream out(draft);
    out << getpid() << ' '
        << (subsystem.namespaces.empty() ? 0 : subsystem.namespaces.begin()->second.size_bytes);
    for (const std::string& host : subsystem.allowed_hosts)
        out << ' ' << host;
    out.close();
    std::filesystem::rename(draft, file, error);
}

void SimRemotes::look_up(const plan::Connection& connection) {
    const std::string uuid = model::uuid_in_nqn(connection.nqn).value_or("none");
    std::ifstream in(network_ / uuid);
    pid_t process = 0;
    std::uint64_t size_bytes = 0;
    const std::istream_iterator<std::string> end;
    if (in >> process >> size_bytes && kill(process, 0) == 0 &&
        std::find(std::istream_iterator<std::string>(in), end, connection.host_nqn) != end)
        offer(uuid, size_bytes);
    else
        withdraw(uuid);
}

}  // namespace dnvme::sys
