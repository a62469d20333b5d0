// SPDX-License-Identifier: Apache-2.0
#include "host/service.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <map>
#include <memory>
#include <set>
#include <thread>

#include <fcntl.h>
#include <fmt/format.h>
#include <libudev.h>
#include <poll.h>

#include "base/fd.h"
#include "base/terminal_text.h"
#include "client/words.h"
#include "host/heads.h"
#include "host/replicas.h"
#include "model/names.h"

namespace dnvme::host {

namespace {

constexpr std::chrono::milliseconds kShortestInterval{2000};
constexpr std::chrono::milliseconds kLongestInterval{30000};
/// Polling this file reports changes to any md array since the file was opened.
constexpr auto kArrayEvents = "/proc/mdstat";

/// Waits for the kernel events that trigger a pass of the service.
class KernelEvents {
  public:
    KernelEvents()
        : context_(udev_new(), &udev_unref),
          monitor_(udev_monitor_new_from_netlink(context_.get(), "kernel"), &udev_monitor_unref) {}

    Status start() {
        const int error = monitor_ ? -udev_monitor_enable_receiving(monitor_.get()) : errno;
        return error == 0 ? Status()
                          : fail_errno(error, "listen to the device events of the kernel");
    }

    void wait(std::chrono::milliseconds timeout) {
        const auto deadline = std::chrono::steady_clock::now() + timeout;
        std::array<pollfd, 2> sources{
            {{.fd = udev_monitor_get_fd(monitor_.get()), .events = POLLIN, .revents = 0},
             {.fd = arrays_.get(), .events = POLLPRI, .revents = 0}}};
        while (timeout.count() > 0 &&
               poll(sources.data(), sources.size(), static_cast<int>(timeout.count())) > 0 &&
               !drain() && sources[1].revents == 0) {
            timeout = std::chrono::ceil<std::chrono::milliseconds>(
                deadline - std::chrono::steady_clock::now());
        }
        // Pause after an md event. Otherwise a failing pass that changes an array would trigger
        // itself in a busy loop.
        if (sources[1].revents != 0) {
            std::this_thread::sleep_for(std::chrono::seconds(1));
        }
        arrays_ = Fd(open(kArrayEvents, O_RDONLY | O_CLOEXEC));
    }

  private:
    /// Whether the event triggers a pass. Events of a failed connect are ignored, because they
    /// would cause a busy loop of retries.
    static bool matters(udev_device* device) {
        const auto property = [&](const char* name) {
            const char* value = udev_device_get_property_value(device, name);
            return std::string_view(value == nullptr ? "" : value);
        };
        return !property("NVME_AEN").empty() || property("NVME_EVENT") == "rediscover" ||
               (property("ACTION") == "add" && property("SUBSYSTEM") == "block" &&
                (property("DEVNAME").starts_with("/dev/nvme") ||
                 property("DEVNAME").starts_with("/dev/md")));
    }

    bool drain() {
        bool any = false;
        while (udev_device* device = udev_monitor_receive_device(monitor_.get())) {
            any = any || matters(device);
            udev_device_unref(device);
        }
        return any;
    }

    std::unique_ptr<udev, decltype(&udev_unref)> context_;
    std::unique_ptr<udev_monitor, decltype(&udev_monitor_unref)> monitor_;
    Fd arrays_{open(kArrayEvents, O_RDONLY | O_CLOEXEC)};  ///< invalid while md is not loaded
};

void note_error(const Status& status, HostService::Pass& pass) {
    if (!status) {
        pass.errors.push_back(status.error().message());
    }
}

void note_changes(const ConnectReport& report, HostService::Pass& pass) {
    for (const ConnectionState& state : report.states) {
        if (state.is_change) {
            pass.changes.push_back(fmt::format("{}: {}", to_string(state.connection), state.state));
        }
    }
}

bool is_own(const Connection& connection, const v1::HostView& host) {
    return connection.model == model::subsystem_model && connection.host_nqn == host.host().nqn();
}

bool is_being_detached(const v1::VolumeView& view, const v1::HostView& host) {
    return std::ranges::count(host.detaching_volumes(), view.volume().name()) != 0;
}

/// Logs the @p messages that the previous pass did not have.
void log_new(std::ostream& log, const char* level, const std::vector<std::string>& messages,
             const std::vector<std::string>& previous) {
    for (const std::string& message : messages) {
        if (std::ranges::count(previous, message) == 0) {
            log << level << ": " << printable(message) << std::endl;
        }
    }
}

}  // namespace

/// Fetches the host secret only when its id has changed, because each fetch is audited.
Status HostService::update_secret(Client& client, const v1::HostInfo& host) {
    if (host.secret_id() == secret_id_) {
        return {};
    }
    return fetch_secret(client, host).map([&](keys::Secret secret) {
        secret_ = std::move(secret);
        secret_id_ = host.secret_id();
    });
}

HostService::Pass HostService::run_pass(Client& client) {
    Pass pass;
    if (files_.is_copy()) {
        pass.errors.emplace_back(
            "this machine is a copy of a host, so it connects nothing: remove /etc/nvme/hostnqn "
            "and hostid and run 'dnvmectl host setup', or confirm that it replaces that host with "
            "'dnvmectl host setup NAME'");
        return pass;
    }
    const auto sets = find_connections(client, initiator_, {});
    note_error(
        sets.and_then([&](const auto& found) { return update_secret(client, found.host.host()); }),
        pass);
    if (!pass.errors.empty()) {
        return pass;
    }
    note_error(
        files_.plan_discovery(files_.identity(), sets->host, secret_)
            .and_then([&](const HostFiles::Changes& changes) { return files_.apply(changes); }),
        pass);

    // A path of a head cannot be replaced, because it is a block device of its own.
    const ConnectReport report = update_connections(
        initiator_, *sets, secret_, {.volumes = {}, .all = true, .reconnect = !uses_heads_});
    note_changes(report, pass);
    note_error(report.result, pass);
    if (uses_heads_) {
        std::vector<const v1::VolumeView*> volumes;
        for (const v1::VolumeView& view : sets->volumes.volumes()) {
            if (!is_being_detached(view, sets->host) && view.replicas().empty()) {
                volumes.push_back(&view);
            }
        }
        note_error(update_heads(volumes, sets->host.host().name(), pass.changes), pass);
    }
    maintain_arrays(client, *sets, pass);
    disconnect_unused(*sets, pass);
    note_error(stop_detached_arrays(sets->volumes), pass);
    connect_discovery(*sets, pass);
    return pass;
}

void HostService::maintain_arrays(Client& client, const ConnectionSets& sets, Pass& pass) {
    for (const v1::VolumeView& view : sets.volumes.volumes()) {
        if (view.replicas().empty()) {
            continue;
        }
        ReplicaArray array(client, initiator_, sets.host, view, secret_);
        if (!is_being_detached(view, sets.host)) {
            note_error(array.maintain(), pass);
        } else if (const Status stopped = array.stop(); !stopped) {
            pass.waits_for_unmount = true;
            pass.warnings.push_back(stopped.error().message());
            note_error(array.maintain(), pass);
        }
        note_changes(array.report(), pass);
    }
}

void HostService::disconnect(const Connection& connection, Pass& pass) {
    note_error(initiator_.disconnect(connection).map([&] {
        pass.changes.push_back(to_string(connection) + ": disconnected");
    }),
               pass);
}

/// Also removes the connections that remain after a forced detach. A live connection to an unknown
/// subsystem is kept, because it may belong to another cluster.
void HostService::disconnect_unused(const ConnectionSets& sets, Pass& pass) {
    std::map<std::string, const v1::VolumeView*> volumes;
    for (const v1::VolumeView& view : sets.volumes.volumes()) {
        for (const v1::ControllerView& controller : view.controllers()) {
            volumes[controller.subsystem_nqn()] = &view;
        }
        for (const v1::VolumeView& replica : view.replicas()) {
            if (replica.volume().replica().state() != v1::Replica::STALE) {
                volumes[replica.subsystem_nqn()] = &replica;
            }
        }
    }
    std::map<std::string, std::vector<Connection>> by_subsystem;
    for (const Connection& connection : sets.present) {
        if (is_own(connection, sets.host) && connection.subsystem_nqn != kDiscoveryNqn) {
            by_subsystem[connection.subsystem_nqn].push_back(connection);
        }
    }
    for (const auto& [nqn, connections] : by_subsystem) {
        const bool is_attached = volumes.contains(nqn);
        if (is_attached ? !is_being_detached(*volumes.at(nqn), sets.host)
                        : std::ranges::any_of(connections, &Connection::live)) {
            continue;
        }
        if (initiator_.is_in_use(nqn)) {
            pass.waits_for_unmount |= is_attached;
            pass.warnings.push_back(fmt::format(
                "{} stays connected because it is mounted, open or part of another device",
                is_attached ? "volume " + volumes.at(nqn)->volume().name() : nqn));
            continue;
        }
        for (const Connection& connection : connections) {
            disconnect(connection, pass);
        }
    }
}

/// nvme-cli tries each discovery controller only once, when the machine boots.
void HostService::connect_discovery(const ConnectionSets& sets, Pass& pass) {
    std::vector<Connection> wanted;
    for (const v1::Portal& portal : sets.host.discovery()) {
        wanted.push_back({.volume = {},
                          .address = portal.address(),
                          .port = portal.port(),
                          .subsystem_nqn = kDiscoveryNqn});
        if (!contains_endpoint(sets.present, wanted.back())) {
            note_error(initiator_.connect(wanted.back(), {}), pass);
        }
    }
    const bool ends_all = sets.host.host().digests();
    for (const Connection& old :
         ends_all ? sets.present : obsolete_connections(sets.present, wanted)) {
        if (is_own(old, sets.host) && (ends_all ? old.subsystem_nqn == kDiscoveryNqn : !old.live)) {
            disconnect(old, pass);
        }
    }
}

Status run_host_service(const api::Target& target, std::ostream& log, bool uses_heads) {
    KernelEvents events;
    if (auto started = events.start(); !started) {
        return started;
    }
    const auto initiator = open_initiator();
    HostService service(*initiator, HostFiles(""), uses_heads);
    HostService::Pass previous;
    for (auto retry = kShortestInterval;;) {
        auto client = api::connect_to(target);
        const HostService::Pass pass =
            client ? service.run_pass(*client)
                   : HostService::Pass{.errors = {client.error().message()}};
        for (const std::string& change : pass.changes) {
            log << printable(change) << std::endl;
        }
        log_new(log, "warning", pass.warnings, previous.warnings);
        log_new(log, "error", pass.errors, previous.errors);
        previous = pass;
        events.wait(pass.waits_for_unmount ? kShortestInterval
                    : pass.errors.empty()  ? kLongestInterval
                                           : retry);
        retry = pass.errors.empty() ? kShortestInterval : std::min(2 * retry, kLongestInterval);
    }
}

}  // namespace dnvme::host
