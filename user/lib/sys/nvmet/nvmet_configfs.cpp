// SPDX-License-Identifier: Apache-2.0
//
// NvmetConfigfs: the operations that change the configuration.
#include "sys/nvmet/nvmet_configfs.h"

#include <cerrno>
#include <thread>

#include <fmt/format.h>

#include "base/number.h"
#include "model/names.h"
#include "plan/layers/device.h"
#include "sys/dm/dm_client.h"
#include "sys/nvmet/hosts_device.h"
#include "sys/nvmet/nvmet_names.h"
#include "sys/nvmet/views_device.h"
#include "sys/os/kernel_error.h"
#include "sys/os/kernel_log.h"
#include "sys/os/text_file.h"
#include "sys/transport/peers.h"

namespace dnvme::sys {
namespace {

/// The interval at which connecting hosts are polled.
constexpr std::chrono::milliseconds kPollInterval{20};

/// The error for a configfs directory with contents that an interrupted creation cannot have left.
tl::unexpected<Error> taken(const Path& dir) {
    return refused(
        EEXIST,
        dir.string() + " is in use by other software; remove it or choose another id or name");
}

Status disable_and_remove(ConfigFs& fs, const Path& ns) {
    return fs.write(ns / "enable", "0").and_then([&] { return fs.remove_dir(ns); });
}

/// Polls @p is_done until it is true or @p timeout has passed. Returns its last result.
template <class Condition>
bool poll_until(std::chrono::milliseconds timeout, const Condition& is_done) {
    const auto deadline = std::chrono::steady_clock::now() + timeout;
    while (!is_done()) {
        if (std::chrono::steady_clock::now() >= deadline)
            return false;
        std::this_thread::sleep_for(kPollInterval);
    }
    return true;
}

std::string path_of_uuid(const std::string& dm_uuid) {
    const auto identity = plan::parse_dm_uuid(dm_uuid);
    return identity ? "/dev/mapper/" + identity->kind.dm_name(identity->uuid) : "";
}

}  // namespace

Path NvmetConfigfs::subsystem(const std::string& nqn) const {
    return root_ / "subsystems" / nqn;
}

Path NvmetConfigfs::port_dir(std::uint16_t id) const {
    return root_ / kPorts / std::to_string(id);
}

Path NvmetConfigfs::change_subsystem(const std::string& nqn) {
    known_subsystems_.forget(nqn);
    return subsystem(nqn);
}

Path NvmetConfigfs::change_port(std::uint16_t id) {
    const MutexLock lock(in_batch_);
    known_ports_.forget(id);
    return port_dir(id);
}

Status NvmetConfigfs::need_nvmet() const {
    if (!ConfigFs::exists(root_))
        return fail(Code::unavailable, root_.string() + " does not exist: module nvmet is missing");
    return {};
}

Status NvmetConfigfs::write_all(const Path& dir, const std::vector<Attribute>& attributes) {
    KernelLog log(nvmet_words);
    for (const Attribute& attribute : attributes) {
        if (Status written = fs_.write(dir / attribute.name, attribute.value); !written)
            return log.explain(written);
    }
    return {};
}

Status NvmetConfigfs::make_bare_dir(const Path& dir, const std::vector<std::string>& content) {
    if (Status nvmet = need_nvmet(); !nvmet)
        return nvmet;
    Status made = fs_.make_dir(dir);
    if (made || made.error().sys_errno() != EEXIST)
        return made;
    for (const std::string& part : content) {
        const auto found = ConfigFs::list(dir / part);
        if (!found || !found->empty())
            return taken(dir);
    }
    return {};
}

Status NvmetConfigfs::undo_dir(const Path& dir, Status failed) {
    if (Status removed = fs_.remove_dir(dir); !removed)
        return pass(failed.error(), removed.error().message());
    return failed;
}

Status NvmetConfigfs::create_host(const std::string& nqn) {
    if (Status nvmet = need_nvmet(); !nvmet)
        return nvmet;
    known_secrets_.forget(nqn);
    return fs_.make_dir(host(nqn));
}

/// A write of zero bytes would not reach nvmet.
Status NvmetConfigfs::set_host_secret(const std::string& nqn, const keys::Secret& secret) {
    known_secrets_.forget(nqn);
    return fs_.write_secret(host(nqn) / kSecretAttribute,
                            secret.empty() ? std::string(1, '\0') : secret.reveal());
}

std::optional<bool> NvmetConfigfs::has_dhchap() {
    if (has_dhchap_ || !need_nvmet())
        return has_dhchap_;
    const Path dir = host("dnvme-feature-probe");
    if (ConfigFs::exists(dir) || fs_.make_dir(dir)) {
        has_dhchap_ = ConfigFs::exists(dir / kSecretAttribute);
        (void)fs_.remove_dir(dir);
    }
    return has_dhchap_;
}

Result<bool> NvmetConfigfs::our_subsystem_allows(const std::string& host_nqn) {
    NvmetState state;
    if (Status read = probe_subsystems(state); !read)
        return pass(read.error());
    for (const auto& [nqn, subsystem] : state.subsystems) {
        if (subsystem.allowed_hosts.contains(host_nqn))
            return true;
    }
    return false;
}

Status NvmetConfigfs::remove_host(const std::string& nqn) {
    Status removed = fs_.remove_dir(host(nqn));
    if (removed || removed.error().sys_errno() != EBUSY)
        return removed;
    const Result<bool> by_us = our_subsystem_allows(nqn);
    return by_us && !*by_us ? Status() : removed;
}

/// The model is written first, because it marks the subsystem as ours after a crash. The queue
/// limit precedes the serial number, without which the subsystem is recreated: setting the limit
/// later would disconnect the hosts.
Status NvmetConfigfs::create_subsystem(const plan::CreateSubsystem& a) {
    const Path dir = change_subsystem(a.nqn);
    if (Status made = make_bare_dir(dir, {"namespaces", "allowed_hosts"}); !made)
        return made;
    std::vector<Attribute> attributes = {{"attr_model", std::string(model::subsystem_model)}};
    if (a.io_queues != 0)
        attributes.push_back({"attr_qid_max", std::to_string(a.io_queues)});
    attributes.push_back({"attr_serial", a.serial});
    attributes.push_back({"attr_allow_any_host", "0"});
    if (a.ids != model::ControllerIds{}) {
        attributes.push_back({"attr_cntlid_min", std::to_string(a.ids.first)});
        attributes.push_back({"attr_cntlid_max", std::to_string(a.ids.last)});
    }
    if (const Status written = write_all(dir, attributes); !written)
        return undo_dir(dir, written);
    // From this read on, the subsystem keeps nvmet-mpath-ext from being unloaded.
    (void)ConfigFs::read(dir / "attr_model");
    return {};
}

Status NvmetConfigfs::remove_subsystem(const std::string& nqn) {
    return fs_.remove_dir(change_subsystem(nqn));
}

Status NvmetConfigfs::create_namespace(const std::string& nqn, std::uint32_t nsid,
                                       const plan::NvmetNamespace& ns) {
    const Path dir = ns_dir(change_subsystem(nqn), nsid);
    if (Status made = fs_.make_dir(dir); !made)
        return made;
    Status written = write_all(dir, {{"device_path", path_of_uuid(ns.device_uuid)},
                                     {"device_uuid", ns.uuid},
                                     {"device_nguid", ns.nguid},
                                     {"enable", ns.enabled ? "1" : "0"}});
    if (!written)
        return undo_dir(dir, written);
    announced_[dir] = {.size_bytes = ns.size_bytes, .grows = ns.grows};
    return {};
}

/// The kernel notifies hosts only of changes. So a temporary namespace is added and removed, on the
/// same device and in an ANA group that is inaccessible on every port.
Status NvmetConfigfs::have_hosts_rescan(const std::string& nqn, std::uint32_t nsid) {
    const Result<std::string> device = ConfigFs::read(ns_dir(subsystem(nqn), nsid) / "device_path");
    if (!device)
        return pass(device.error());
    const Path dir = ns_dir(subsystem(nqn), kPassingNsid);
    if (Status made = fs_.make_dir(dir); !made)
        return made;
    const Status written =
        write_all(dir, {{"device_path", *device}, {"ana_grpid", "2"}, {"enable", "1"}});
    return written ? remove_passing(nqn) : undo_dir(dir, written);
}

/// Removes the temporary namespace, including one that a dead daemon has left.
Status NvmetConfigfs::remove_passing(const std::string& nqn) {
    const Path dir = ns_dir(subsystem(nqn), kPassingNsid);
    return ConfigFs::exists(dir) ? disable_and_remove(fs_, dir) : Status();
}

Status NvmetConfigfs::announce_size(const plan::AnnounceSize& a) {
    const Path dir = ns_dir(change_subsystem(a.nqn), a.nsid);
    Status written =
        remove_passing(a.nqn).and_then([&] { return fs_.write(dir / "revalidate_size", "1"); });
    if (written && a.rescan)
        written = have_hosts_rescan(a.nqn, a.nsid);
    if (written)
        announced_[dir] = {.size_bytes = a.size_bytes, .grows = a.grows};
    return written;
}

Status NvmetConfigfs::remove_namespace(const std::string& nqn, std::uint32_t nsid) {
    Path dir;
    {
        const MutexLock lock(in_batch_);
        dir = ns_dir(change_subsystem(nqn), nsid);
        announced_.erase(dir);
    }
    return remove_passing(nqn).and_then([&] { return disable_and_remove(fs_, dir); });
}

/// nvmet notifies the hosts of a port whenever its ANA state is written, even without a change.
Status NvmetConfigfs::set_host_view(const plan::SetHostView& a) {
    // This read shows a newly loaded module where the subsystems are.
    (void)ConfigFs::read(subsystem(a.nqn) / "attr_model");
    Status done = set_view(a.nqn, a.host_nqn, a.view);
    for (const std::uint16_t id : a.notified_ports) {
        const Path state = port_access(port_dir(id));
        done = done.and_then([&] { return ConfigFs::read(state); })
                   .and_then([&](const std::string& now) { return fs_.write(state, now); });
    }
    return done;
}

Status NvmetConfigfs::allow_host(const std::string& nqn, const std::string& host_nqn) {
    return fs_.link(host(host_nqn), change_subsystem(nqn) / "allowed_hosts" / host_nqn);
}

Status NvmetConfigfs::disallow_host(const std::string& nqn, const std::string& host_nqn) {
    return fs_.unlink(change_subsystem(nqn) / "allowed_hosts" / host_nqn);
}

/// The host leaves allowed_hosts last, so that the next daemon repeats an interrupted eviction.
Status NvmetConfigfs::evict_host(const std::string& nqn, const std::string& host_nqn) {
    constexpr int kRescans = 10;
    constexpr std::chrono::milliseconds kScanTimeout{500};
    constexpr std::chrono::milliseconds kDrainTimeout{1000};
    const auto eviction = Eviction::begin(nqn, host_nqn);
    if (!eviction)
        return pass(eviction.error());
    const auto has_scanned = [&] { return eviction->has_host_scanned(); };
    for (int i = 0; i < kRescans && !has_scanned(); ++i) {
        // If this fails, the host is still disconnected below.
        (void)remove_passing(nqn).and_then([&] { return have_hosts_rescan(nqn, nsid_of(nqn)); });
        poll_until(kScanTimeout, has_scanned);
    }
    if (Status closed = eviction->disconnect(); !closed)
        return closed;
    poll_until(kDrainTimeout, [&] {
        return !list_connected_hosts().value_or(plan::HostsBySubsystem())[nqn].contains(host_nqn);
    });
    return disallow_host(nqn, host_nqn);
}

Status NvmetConfigfs::wait_for_evicted(const std::string& nqn, const std::string& next_host) {
    Status drained;
    const auto check = [&](plan::HostsBySubsystem connected) -> Status {
        for (const std::string& other : connected[nqn]) {
            std::error_code error;
            if (other != next_host &&
                !std::filesystem::is_symlink(subsystem(nqn) / "allowed_hosts" / other, error))
                return fail(Code::conflict, "the detached host " + other +
                                                " still has I/O in flight: try again when that has "
                                                "completed, and see 'dnvmectl status'");
        }
        return {};
    };
    poll_until(std::chrono::seconds(1), [&] {
        drained = list_connected_hosts().and_then(check);
        return drained.has_value();
    });
    return drained;
}

std::optional<plan::HostsBySubsystem> NvmetConfigfs::connected_hosts(
    const std::map<std::string, plan::NvmetSubsystem>& subsystems) const {
    if (subsystems.empty())
        return plan::HostsBySubsystem();
    // This read shows a newly loaded module where the subsystems are.
    (void)ConfigFs::read(subsystem(subsystems.begin()->first) / "attr_model");
    auto hosts = list_connected_hosts();
    if (!hosts)
        return std::nullopt;
    std::erase_if(*hosts, [&](const auto& entry) { return !subsystems.contains(entry.first); });
    return *std::move(hosts);
}

Status NvmetConfigfs::fill_port(const Path& dir, const plan::NvmetPort& port) {
    const bool ipv6 = port.address.find(':') != std::string::npos;
    if (Status marked = fs_.make_dir(port_mark(dir)); !marked)
        return marked;
    Status written = write_all(dir, {{"addr_trtype", "tcp"},
                                     {"addr_adrfam", ipv6 ? "ipv6" : "ipv4"},
                                     {"addr_traddr", port.address},
                                     {"addr_trsvcid", std::to_string(port.service)}});
    // TLS comes last, because the transport type resets it. nvmet then requires it of every host.
    if (written && port.tls)
        written = write_all(dir, {{kSecurityAttribute, kTls}});
    return written && port.inaccessible ? set_access(port.id, true) : written;
}

Status NvmetConfigfs::set_access(std::uint16_t port, bool inaccessible) {
    return fs_.write(port_access(change_port(port)), inaccessible ? kInaccessible : kOptimized);
}

Status NvmetConfigfs::can_change_ports() {
    if (!removals_.is_busy(kPorts))
        return {};
    return fail(Code::unavailable,
                "the kernel is removing another port, and waits for its connections to close");
}

Status NvmetConfigfs::create_port(const plan::NvmetPort& port) {
    if (Status can = can_change_ports(); !can)
        return can;
    const Path dir = change_port(port.id);
    // A crash of dnvmed leaves a port without an address, or with this address.
    if (const std::string address = text_of(dir / "addr_traddr");
        !address.empty() &&
        (address != port.address || text_of(dir / "addr_trsvcid") != std::to_string(port.service)))
        return taken(dir);
    if (Status made = make_bare_dir(dir, {"subsystems", "referrals"}); !made)
        return made;
    Status filled = fill_port(dir, port);
    if (filled)
        return {};
    (void)fs_.remove_dir(port_mark(dir));
    return undo_dir(dir, filled);
}

Status NvmetConfigfs::remove_port(std::uint16_t id) {
    const Path dir = change_port(id);
    if (!ConfigFs::exists(port_mark(dir)))
        return {};  // a foreign port; only the link was ours
    if (Status can = can_change_ports(); !can)
        return can;
    const auto links = ConfigFs::list(dir / "subsystems");
    if (!links || !links->empty())  // the mark stays as long as the port does
        return refused(ENOTEMPTY, dir.string() + " still has subsystems linked");
    if (auto all = list_ports(); all)
        ports_ = *std::move(all);
    std::erase(ports_, std::to_string(id));
    note_ports();
    if (Status unmarked = fs_.remove_dir(port_mark(dir)); !unmarked)
        return unmarked;
    Status removed = removals_.run(
        kPorts, [&fs = fs_, dir] { return fs.remove_dir(dir); }, [] { return true; });
    const bool goes_on = !removed && removed.error().code() == Code::unavailable;
    return goes_on ? Status() : removed;
}

Status NvmetConfigfs::link(std::uint16_t port, const std::string& nqn) {
    KernelLog log(nvmet_words);
    return log.explain(fs_.link(subsystem(nqn), change_port(port) / "subsystems" / nqn));
}

/// Consecutive cuts share one poll, because a poll takes as long as many cuts.
Connecting NvmetConfigfs::connecting_to(std::uint16_t service) {
    if (std::chrono::steady_clock::now() >= next_poll_) {
        connecting_ =
            hosts_connecting(trusted_queues()).value_or(std::map<std::uint16_t, Connecting>());
        next_poll_ = std::chrono::steady_clock::now() + kPollInterval;
    }
    return connecting_[service];
}

void NvmetConfigfs::let_hosts_settle(std::uint16_t port) {
    const auto service = to_number<std::uint16_t>(text_of(port_dir(port) / "addr_trsvcid"));
    settling_.begin(std::chrono::steady_clock::now());
    while (service) {
        const Connecting hosts = connecting_to(*service);
        if (!settling_.waits_for(hosts, std::chrono::steady_clock::now()))
            return;
        std::this_thread::sleep_for(kPollInterval);
    }
}

Status NvmetConfigfs::unlink(std::uint16_t port, const std::string& nqn) {
    let_hosts_settle(port);
    return fs_.unlink(change_port(port) / "subsystems" / nqn);
}

}  // namespace dnvme::sys
