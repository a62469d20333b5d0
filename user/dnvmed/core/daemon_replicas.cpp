// SPDX-License-Identifier: Apache-2.0
#include <array>
#include <filesystem>
#include <future>
#include <thread>

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include "base/fd.h"
#include "core/daemon.h"
#include "model/find_uuid.h"
#include "model/md_superblock.h"
#include "plan/layers/frontend/frontend.h"
#include "status/remote_status.h"
#include "sys/os/text_file.h"

namespace dnvme::daemon {

namespace {

constexpr std::chrono::seconds kSuperblockTimeout{10};

Result<std::string> read_second_block(const std::string& dm_uuid) {
    std::error_code error;
    for (const auto& disk : std::filesystem::directory_iterator("/sys/block", error)) {
        if (sys::text_of(disk.path() / "dm/uuid") != dm_uuid) {
            continue;
        }
        alignas(model::kMdSuperblockBytes) std::array<char, model::kMdSuperblockBytes> block{};
        const Fd device(
            open(("/dev" / disk.path().filename()).c_str(), O_RDONLY | O_DIRECT | O_CLOEXEC));
        if (!device.valid() || pread(device.get(), block.data(), block.size(), block.size()) < 0) {
            return fail_errno(errno, "read its md superblock");
        }
        return std::string(block.data(), block.size());
    }
    return fail(Code::conflict, "its device does not exist");
}

/// A host that still has access could change the superblock after it was read.
Status check_others_fenced(const plan::KernelState& kernel, const std::string& nqn,
                           const std::string& host_nqn) {
    std::set<std::string> hosts;
    if (const auto subsystem = kernel.subsystems.find(nqn); subsystem != kernel.subsystems.end()) {
        hosts = subsystem->second.allowed_hosts;
    }
    if (kernel.connected_hosts && kernel.connected_hosts->contains(nqn)) {
        hosts.insert(kernel.connected_hosts->at(nqn).begin(),
                     kernel.connected_hosts->at(nqn).end());
    }
    hosts.erase(host_nqn);
    return hosts.empty() ? Status() : fail(Code::conflict, "its previous host is not fenced yet");
}

}  // namespace

/// Reads in a separate thread, because the frontend may hold the I/O.
Result<std::string> Daemon::read_superblock(const v1::SuperblockQuery& query) {
    const auto seen = observe([&] { return store::Scope{.names = {query.replica()}}; });
    if (!seen) {
        return pass(seen.error());
    }
    const v1::Volume* replica = model::find_uuid(seen->cluster.volumes, query.replica());
    if (replica == nullptr) {
        return fail(Code::conflict, "it was deleted");
    }
    if (const VolumeState state = volume_state(*seen, *replica);
        state.health != v1::HEALTH_OK && state.health != v1::HEALTH_DEGRADED) {
        return fail(Code::conflict, state.problem);
    }
    const v1::Controller owner = model::controllers_of(*replica).at(replica->owner());
    if (auto fenced = check_others_fenced(seen->kernel, model::exported_nqn(*replica, owner),
                                          query.host_nqn());
        !fenced) {
        return pass(fenced.error());
    }
    if (simulated_) {
        return std::string(model::kMdSuperblockBytes, '\0');
    }
    std::packaged_task<Result<std::string>(std::string)> task(read_second_block);
    auto block = task.get_future();
    std::thread(std::move(task), plan::kFrontendKind.dm_uuid(owner.uuid())).detach();
    if (block.wait_for(kSuperblockTimeout) != std::future_status::ready) {
        return fail(Code::conflict, "its disk does not answer");
    }
    return block.get();
}

}  // namespace dnvme::daemon
