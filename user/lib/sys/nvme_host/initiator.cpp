// SPDX-License-Identifier: Apache-2.0
#include "sys/nvme_host/initiator.h"

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <optional>
#include <thread>

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/number.h"
#include "model/layout.h"
#include "model/names.h"
#include "sys/os/kernel_error.h"
#include "sys/os/kernel_log.h"
#include "sys/os/text_file.h"
#include "sys/tls/psk_keyring.h"
#include "sys/tls/tlshd.h"
#include "sys/transport/peers.h"
#include "sys/transport/reachability.h"

namespace dnvme::sys {
namespace {

constexpr const char* kFabrics = "/dev/nvme-fabrics";
/// Seconds. A peer that is silent is noticed within two keep-alive commands; its I/O fails
/// kFastIoFail later.
constexpr int kKeepAlive = 5;
/// Reconnect forever.
constexpr int kForEver = -1;

constexpr auto kTimeout = std::chrono::seconds(2);
constexpr auto kPause = std::chrono::milliseconds(10);
/// Each attempt costs CPU time on the node that is being waited for.
constexpr auto kLongestPause = std::chrono::milliseconds(60);
/// How long one run waits, in total, for other nodes to create exports that were just requested.
constexpr auto kUntilExported = std::chrono::milliseconds(1000);
/// TCP retransmits a SYN after one and three seconds.
constexpr auto kAnswer = std::chrono::milliseconds(5000);
/// See preconnect().
constexpr auto kQuickAnswer = std::chrono::milliseconds(200);
constexpr auto kShunned = std::chrono::seconds(30);
/// For this long after a successful connect, a node is assumed to be reachable.
constexpr auto kStillThere = std::chrono::seconds(1);

plan::Connection read_connection(const Path& controller) {
    const std::string address = text_of(controller / "address");
    const std::string secret = text_of(controller / "dhchap_secret");
    return {.nqn = text_of(controller / "subsysnqn"),
            .address = value_in(address, "traddr"),
            .service = to_number<std::uint16_t>(value_in(address, "trsvcid")).value_or(0),
            .host_nqn = text_of(controller / "hostnqn"),
            .live = false,
            .device = "",
            .secret = keys::Secret(secret == "none" ? "" : secret),
            .tls = ConfigFs::exists(controller / "tls_key")};
}

Status delete_controllers(const Path& sys, const plan::Disconnect& a) {
    const auto controllers = ConfigFs::list(sys / "class/nvme");
    if (!controllers)
        return pass(controllers.error());
    for (const std::string& name : *controllers) {
        const Path dir = sys / "class/nvme" / name;
        const plan::Connection connection = read_connection(dir);
        if (connection.nqn != a.nqn || connection.host_nqn != a.host_nqn)
            continue;
        // While it deletes a controller, the kernel does not detect a broken connection. It would
        // wait for the timeout of each in-flight I/O and of its shutdown command if the other node
        // is just removing the export. Aborting the sockets first avoids that, on a best-effort
        // basis. A connection that is down is skipped, because its port may belong to another
        // member by now.
        if (a.is_below_gate || text_of(dir / "state") == "live")
            (void)abort_connections({.address = model::canonical_address(connection.address),
                                     .service = connection.service});
        if (Status deleted = ConfigFs().write(dir / "delete_controller", "1"); !deleted)
            return deleted;
    }
    return {};
}

/// The options name the keyring and no key, so the kernel looks up the current key whenever it
/// reconnects. Without a working tlshd, the attempt could block other connects for ten seconds.
Result<std::string> tls_options() {
    if (const std::string why = why_no_tls(); !why.empty())
        return fail(Code::unavailable, "this node cannot use TLS: " + why);
    return PskKeyring::of_daemon(false).map(
        [](const PskKeyring& keyring) { return fmt::format(",tls,keyring={}", keyring.serial()); });
}

}  // namespace

std::string connect_options(const plan::Connection& connection) {
    return fmt::format(
        "nqn={},transport=tcp,traddr={},trsvcid={},hostnqn={},hostid={},keep_alive_tmo={},"
        "reconnect_delay={},fast_io_fail_tmo={},ctrl_loss_tmo={}{}{}{}",
        connection.nqn, connection.address, connection.service, connection.host_nqn,
        model::uuid_in_nqn(connection.host_nqn).value_or(""), kKeepAlive, kReconnectDelay.count(),
        kFastIoFail.count(), kForEver,
        connection.io_queues == 0 ? "" : fmt::format(",nr_io_queues={}", connection.io_queues),
        connection.digests && !connection.tls ? ",hdr_digest,data_digest" : "",
        connection.secret.empty() ? "" : ",dhchap_secret=" + connection.secret.reveal());
}

Status fail_connection(const Path& sys, const plan::Connection& connection) {
    for (const auto& name :
         ConfigFs::list(sys / "class/nvme").value_or(std::vector<std::string>())) {
        const Path dir = sys / "class/nvme" / name;
        if (text_of(dir / "subsysnqn") != connection.nqn || read_connection(dir) != connection ||
            text_of(dir / "state") != "live")
            continue;
        return ConfigFs().write(dir / "fast_io_fail_tmo", "0").and_then([&] {
            return abort_connections({.address = model::canonical_address(connection.address),
                                      .service = connection.service});
        });
    }
    return fail(Code::not_found, "the connection is not live");
}

/// This writes to the device itself. The retry policy and the error messages need the kernel's
/// errno, and nvmf_add_ctrl() of libnvme 1.3 cannot report ETIMEDOUT or EHOSTUNREACH.
Status connect_by_fabrics(const plan::Connection& connection,
                          std::chrono::milliseconds probe_reachability) {
    const auto tls = connection.tls ? tls_options() : std::string();
    if (!tls)
        return pass(tls.error());
    if (Status answered =
            probe_reachability.count() == 0
                ? Status()
                : probe_portal(connection.address, connection.service, probe_reachability);
        !answered)
        return answered;
    const std::string options = connect_options(connection) + *tls;
    const Fd fabrics(::open(kFabrics, O_RDWR | O_CLOEXEC));
    if (!fabrics.valid())
        return fail(Code::unavailable,
                    fmt::format("{} cannot be opened: module nvme-tcp is missing", kFabrics));
    KernelLog log(initiator_words);
    if (::write(fabrics.get(), options.data(), options.size()) >= 0)
        return {};
    // tlshd reports a handshake that the peer has ended as a timeout, but that node is responsive.
    if (connection.tls && errno == ETIMEDOUT)
        return log.explain(refused(EACCES, "the TLS handshake"));
    return log.explain(refused(errno, kFabrics));
}

/// Empty if @p block is no logical disk. With nvme_core.multipath=Y, the disk belongs to the
/// subsystem and those of its connections are hidden. Otherwise it belongs to the connection.
std::string Initiator::logical_disk_at(const Path& block) const {
    const auto disk = disks_.get(block, [&]() -> std::optional<std::string> {
        if (text_of(block / "hidden") == "1")
            return "";
        auto uuid = model::uuid_in_nqn(text_of(block / "device/subsysnqn"));
        return uuid && *uuid == text_of(block / "uuid") ? uuid : std::nullopt;
    });
    return disk && !disk->empty() && text_of(block / "size") != "0" ? *disk : "";
}

/// The result has no NQN if the transport is not TCP. Only a live controller is cached, because its
/// attributes are incomplete before.
plan::Connection Initiator::connection_at(const Path& controller) const {
    const auto read = [&]() -> std::optional<plan::Connection> {
        return text_of(controller / "transport") == "tcp" ? read_connection(controller)
                                                          : plan::Connection();
    };
    const bool live = text_of(controller / "state") == "live";
    auto connection =
        (live ? connections_.get(controller, read) : read()).value_or(plan::Connection());
    connection.live = live;
    return connection;
}

Result<std::map<std::string, std::string>> Initiator::devices() const {
    const auto blocks = ConfigFs::list(sys_ / "block");
    if (!blocks)
        return pass(blocks.error());
    std::map<std::string, std::string> found;
    std::map<std::string, std::string> names;
    for (const std::string& name : *blocks) {
        if (!name.starts_with("nvme"))
            continue;
        std::string uuid = logical_disk_at(sys_ / "block" / name);
        if (uuid.empty())
            continue;
        names[uuid] = name;
        found[std::move(uuid)] = "/dev/" + name;
    }
    const MutexLock lock(mutex_);
    names_ = std::move(names);
    return found;
}

/// Tries the last known name first, because every step of a plan may call this and a large volume
/// has dozens of such devices.
Result<std::string> Initiator::device_of(const std::string& logical_disk) const {
    {
        const MutexLock lock(mutex_);
        const auto known = names_.find(logical_disk);
        if (known != names_.end() &&
            logical_disk_at(sys_ / "block" / known->second) == logical_disk)
            return "/dev/" + known->second;
    }
    const auto name = find_device(logical_disk);
    const MutexLock lock(mutex_);
    if (!name) {
        names_.erase(logical_disk);
        return pass(name.error());
    }
    names_[logical_disk] = *name;
    return "/dev/" + *name;
}

/// Retries, because a device appears in sysfs shortly before it can be opened.
Status Initiator::with_device(const std::string& logical_disk,
                              const std::function<Status(const std::string& path)>& use) const {
    const auto end = std::chrono::steady_clock::now() + std::chrono::seconds(timeout_s_);
    for (;;) {
        Status used = device_of(logical_disk).and_then(use);
        if (used || used.error().code() != Code::not_found ||
            std::chrono::steady_clock::now() >= end)
            return used;
        std::this_thread::sleep_for(kLongestPause);
    }
}

/// Returns the name of the device. Each candidate costs one file read, so new devices are tried
/// first, except for the hidden disks of connections (nvme0c1n1).
Result<std::string> Initiator::find_device(const std::string& logical_disk) const {
    auto blocks = ConfigFs::list(sys_ / "block");
    if (!blocks)
        return pass(blocks.error());
    std::set<std::string> seen;
    {
        const MutexLock lock(mutex_);
        for (const auto& [uuid, name] : names_)
            seen.insert(name);
    }
    std::partition(blocks->begin(), blocks->end(), [&](const std::string& name) {
        return name.starts_with("nvme") && name.find('c') == std::string::npos &&
               !seen.contains(name);
    });
    for (const std::string& name : *blocks) {
        const Path block = sys_ / "block" / name;
        if (name.starts_with("nvme") && text_of(block / "uuid") == logical_disk &&
            logical_disk_at(block) == logical_disk)
            return name;
    }
    return fail(Code::not_found,
                fmt::format("the device of logical disk {} is missing", logical_disk));
}

std::uint64_t Initiator::size_of(const Path& device) const {
    const std::string sectors = text_of(sys_ / "block" / device.filename() / "size");
    return to_number<std::uint64_t>(sectors).value_or(0) * model::kSector;
}

Result<std::map<std::string, plan::Connection>> Initiator::probe() const {
    const auto controllers = ConfigFs::list(sys_ / "class/nvme");
    const auto paths = devices();
    if (!controllers || !paths)
        return pass(!controllers ? controllers.error() : paths.error(), "probe connections");
    std::map<std::string, plan::Connection> found;
    for (const std::string& name : *controllers) {
        plan::Connection connection = connection_at(sys_ / "class/nvme" / name);
        const auto uuid = model::uuid_in_nqn(connection.nqn);
        if (!uuid && !model::uuid_in_nqn(connection.host_nqn))
            continue;
        if (const auto path = paths->find(uuid.value_or("")); path != paths->end()) {
            connection.device = path->second;
            connection.size_bytes = size_of(path->second);
        }
        if (const auto there = found.find(connection.nqn);
            there == found.end() || !there->second.live)
            found[connection.nqn] = std::move(connection);
    }
    disks_.forget_old();
    connections_.forget_old();
    return found;
}

Status Initiator::run(const std::string& nqn, SlowSteps::Step step) {
    int seconds = 0;
    Status done = steps_.run(nqn, std::move(step), [&] { return ++seconds >= timeout_s_; });
    if (!done && steps_.is_busy(nqn))
        return fail(Code::unavailable,
                    "the other node has not answered yet: the kernel continues to connect in the "
                    "background");
    return done;
}

Status Initiator::try_to_connect(const plan::Connection& connection,
                                 std::chrono::milliseconds probe_reachability) {
    if (silent_.contains(connection.address))
        return refused(ETIMEDOUT, connection.address);
    if (steps_.is_busy(stalled_))
        return fail(Code::unavailable,
                    fmt::format("the kernel makes one connection at a time, and still waits for an "
                                "answer from {}",
                                stalled_));
    const bool was_busy = steps_.is_busy(connection.nqn);  // an earlier disconnect is running
    const auto attempt = [&] {
        const auto last = answered_.extract(connection.address);
        const bool has_answered =
            last && std::chrono::steady_clock::now() < last.mapped() + kStillThere;
        return run(connection.nqn, std::bind_front(fabrics_, connection,
                                                   has_answered ? std::chrono::milliseconds(0)
                                                                : probe_reachability));
    };
    Status connected = attempt();
    while (!connected && connected.error().sys_errno() == ECONNREFUSED &&
           refused_for_ < kUntilExported) {
        const auto pause = std::clamp(refused_for_ / 2, kPause, kLongestPause);
        std::this_thread::sleep_for(pause);
        refused_for_ += pause;
        connected = attempt();
    }
    stalled_ = !was_busy && steps_.is_busy(connection.nqn) ? connection.nqn : "";
    if (connected)
        answered_[connection.address] = std::chrono::steady_clock::now();
    return connected;
}

Status Initiator::connect(const plan::Connection& connection) {
    Status connected = try_to_connect(connection, kAnswer);
    if (connected)
        connected_.push_back(model::uuid_in_nqn(connection.nqn).value_or(""));
    else if (const int why = connected.error().sys_errno(); why == ETIMEDOUT || why == EHOSTUNREACH)
        silent_.insert(connection.address);
    return connected;
}

Status Initiator::preconnect(const plan::Connection& connection) {
    if (std::chrono::steady_clock::now() < shunned_[connection.address])
        return fail(Code::unavailable, "a connection to that node has just failed");
    Status connected = try_to_connect(connection, kQuickAnswer);
    if (!connected)
        shunned_[connection.address] = std::chrono::steady_clock::now() + kShunned;
    return connected;
}

Status Initiator::reauthenticate(const plan::Connection& connection) {
    const auto controllers = ConfigFs::list(sys_ / "class/nvme");
    if (!controllers)
        return pass(controllers.error());
    for (const std::string& name : *controllers) {
        const Path dir = sys_ / "class/nvme" / name;
        if (text_of(dir / "subsysnqn") != connection.nqn || read_connection(dir) != connection)
            continue;
        connections_.forget(dir);
        if (Status set = ConfigFs().write_secret(dir / "dhchap_secret", connection.secret.reveal());
            !set)
            return set;
    }
    return {};
}

void Initiator::settle() {
    const auto end = std::chrono::steady_clock::now() + kTimeout;
    while (!connected_.empty() && std::chrono::steady_clock::now() < end) {
        const auto there = devices();
        if (!there)
            break;
        std::erase_if(connected_, [&](const std::string& uuid) {
            return uuid.empty() || there->contains(uuid);
        });
        if (!connected_.empty())
            std::this_thread::sleep_for(kPause);
    }
    connected_.clear();
    silent_.clear();
    refused_for_ = {};
}

/// The kernel would remove the device even while it is open.
Status Initiator::check_free(const std::string& nqn) const {
    const auto path = device_of(model::uuid_in_nqn(nqn).value_or(""));
    if (!path)
        return path.error().code() == Code::not_found ? Status() : Status(pass(path.error()));
    const auto holders = ConfigFs::list(sys_ / "block" / Path(*path).filename() / "holders");
    if (!holders || !holders->empty())
        return refused(EBUSY, fmt::format("another device is stacked on {}", *path));
    return {};
}

Status Initiator::disconnect(const plan::Disconnect& a) {
    if (Status free = a.is_below_gate ? Status() : check_free(a.nqn); !free)
        return free;
    if (!steps_.is_busy(stalled_))
        stalled_.clear();  // this step must not be mistaken for the stalled connect
    return run(a.nqn, [sys = sys_, a] { return delete_controllers(sys, a); });
}

}  // namespace dnvme::sys
