// SPDX-License-Identifier: Apache-2.0
#include "host/connect.h"

#include <algorithm>
#include <cerrno>
#include <set>
#include <utility>

#include <absl/strings/ascii.h>
#include <fmt/format.h>

#include "base/whole_file.h"
#include "client/pages.h"
#include "client/words.h"
#include "host/replicas.h"

namespace dnvme::host {

namespace {

/// Reads the cluster's view of this machine. The daemon lists attached snapshots only by name. With
/// @p all_volumes, the volumes that are not attached are listed too.
Result<ConnectionSets> read_sets(Client& client, Initiator& initiator, bool all_volumes) {
    const auto nqn = initiator.host_nqn();
    const auto hosts = nqn.and_then([&](const auto& /*nqn*/) {
        return api::ask_all_pages(client, &Client::Stub::ListHosts, v1::ListRequest());
    });
    auto present = hosts.and_then([&](const auto& /*hosts*/) { return initiator.connections(); });
    if (!present) {
        return pass(present.error());
    }
    ConnectionSets sets{.wanted = {}, .present = *std::move(present)};
    sets.host.mutable_host()->set_nqn(*nqn);
    v1::ListRequest by_name;
    for (const v1::HostView& view : hosts->hosts()) {
        const bool is_own = view.host().nqn() == *nqn;
        if (is_own) {
            sets.host = view;
        }
        for (const std::string& name : view.volumes()) {
            if ((all_volumes ? api::is_snapshot_name(name) : is_own) &&
                std::ranges::count(by_name.names(), name) == 0) {
                by_name.add_names(name);
            }
        }
    }
    const auto add = [&](const v1::VolumeList& list) { sets.volumes.MergeFrom(list); };
    Status listed =
        all_volumes
            ? api::ask_all_pages(client, &Client::Stub::ListVolumes, v1::ListRequest()).map(add)
            : Status();
    if (listed && !by_name.names().empty()) {
        listed = client.ask(&Client::Stub::ListVolumes, by_name).map(add);
    }
    return listed.map([&] { return std::move(sets); });
}

v1::HostList registered(const v1::HostView& own) {
    v1::HostList hosts;
    if (!own.host().name().empty()) {
        *hosts.add_hosts() = own;
    }
    return hosts;
}

Result<keys::Secret> read_secret_file(const std::string& path) {
    auto text = read_whole(path, kMostSettingsBytes);
    if (!text) {
        return fail(Code::invalid, "cannot use the secret file: " + text.error().message());
    }
    absl::StripTrailingAsciiWhitespace(&*text);
    // The kernel would log a malformed secret, and take a comma for the start of another option.
    constexpr std::string_view kShortest = "DHHC-1:00:A:";
    if (text->size() < kShortest.size() || !text->starts_with("DHHC-1:") || !text->ends_with(':') ||
        text->find_first_of(", \t\r\n") != std::string::npos) {
        return fail(Code::invalid,
                    fmt::format("{} does not contain a DH-HMAC-CHAP secret: fill it with the "
                                "output of 'dnvmectl host secret'",
                                path));
    }
    return keys::Secret(*std::move(text));
}

/// Runs operations on connections and collects the results. A dry run collects a plan instead.
class Round {
  public:
    explicit Round(bool dry_run) : dry_run_(dry_run) {}

    /// Like run(), but returns an error instead of recording it.
    template <class Run>
    Status attempt(const char* verb, const char* done, const Connection& connection, Run run) {
        if (dry_run_) {
            report_.plan.add_actions(fmt::format("{} {}", verb, to_string(connection)));
            return {};
        }
        return run().map([&] { record(done, connection, true); });
    }
    template <class Run>
    void run(const char* verb, const char* done, const Connection& connection, Run run) {
        if (const Status ran = attempt(verb, done, connection, run); !ran) {
            fail(ran.error());
        }
    }
    void fail(const Error& error) {
        if (report_.result) {
            report_.result = pass(error);
        }
    }
    void record(const char* state, const Connection& connection, bool is_change = false) {
        report_.states.push_back(
            {.connection = connection, .state = state, .is_change = is_change});
    }
    ConnectReport finish() { return std::move(report_); }

  private:
    const bool dry_run_;
    ConnectReport report_;
};

/// Runs @p verb for each of the selected volumes that is host-mirrored and attached to this host.
void change_arrays(Client& client, Initiator& initiator, const ConnectionSets& sets,
                   const keys::Secret& secret, const ConnectArguments& arguments,
                   Status (ReplicaArray::*verb)(), ConnectReport& report) {
    const bool starts = verb == &ReplicaArray::start;
    for (const v1::VolumeView& view : sets.volumes.volumes()) {
        const std::string& name = view.volume().name();
        const bool is_selected = arguments.volumes.empty()
                                     ? std::ranges::count(sets.host.volumes(), name) != 0 &&
                                           (!starts || view.volume().detaching_hosts().empty())
                                     : std::ranges::count(arguments.volumes, name) != 0;
        if (view.replicas().empty() || !is_selected) {
            continue;
        }
        if (arguments.dry_run) {
            report.plan.add_actions(
                fmt::format("{} the array of volume {}", starts ? "start" : "stop", name));
            continue;
        }
        ReplicaArray array(client, initiator, sets.host, view, secret);
        const Status done = (array.*verb)();
        std::ranges::copy(array.report().states, std::back_inserter(report.states));
        report.result = report.result ? done : report.result;
    }
}

bool is_of(const Connection& connection, const Connection& other) {
    return connection.subsystem_nqn == other.subsystem_nqn;
}

/// Implements `host connect`. The kernel rejects a controller whose ID is already in use in the
/// subsystem, which can happen after a controller has moved. However, removing the last connection
/// of a volume removes the device and fails its queued I/O (invariant 7). Obsolete connections are
/// therefore removed one at a time, each after all possible new connections are made, and the last
/// connection is kept.
class Reconnection {
  public:
    Reconnection(Initiator& initiator, Round& round, ConnectionSets sets, keys::Secret secret)
        : initiator_(initiator),
          round_(round),
          sets_(std::move(sets)),
          secret_(std::move(secret)) {}

    /// Gives the existing connections the current secret. A secret from a file may be wrong, and
    /// would then end every connection. It is therefore first used for new connections, whose
    /// failure leaves the old ones intact.
    void update_secrets(const ConnectArguments& arguments) {
        if (secret_.empty()) {
            return;
        }
        bool is_verified = arguments.secret_file.empty();
        const bool may_reauthenticate = is_verified && !arguments.reconnect;
        for (const Connection& connection : existing_connections()) {
            const auto old = initiator_.secret_of(connection);
            if (!old) {
                round_.fail(old.error());
                continue;
            }
            if (*old == secret_) {
                continue;
            }
            updated_.push_back(connection);
            // The kernel cannot add a secret to a connection that was made without one.
            if (!old->empty() && (connection.live ? may_reauthenticate : is_verified)) {
                round_.run("update the secret of", "secret updated", connection,
                           [&] { return initiator_.set_secret(connection, secret_); });
            } else {
                round_.run("reconnect to", "reconnected with the secret", connection, [&] {
                    return initiator_.replace(connection, secret_).map([&] { is_verified = true; });
                });
            }
        }
    }

    void run() {
        for (const Connection& connection : sets_.wanted) {
            if (!contains_endpoint(sets_.present, connection)) {
                connect(connection);
            } else if (!contains_endpoint(updated_, connection)) {
                round_.record("already connected", connection);
            }
        }
        for (const Connection& old : obsolete_connections(sets_.present, sets_.wanted)) {
            // Keep live connections: they may be in use through another address.
            if (!old.live) {
                give_up(old);
            }
        }
        for (const auto& [connection, error] : refused_) {
            round_.fail(error);
        }
    }

    /// A connection from an earlier attachment finds the volume under another NSID. Linux ignores
    /// it while the old block device exists, and removes that only later in the same scan.
    void find_devices() {
        for (const Connection& connection : existing_connections()) {
            if (connection.live) {
                initiator_.scan_if_empty(connection);
            }
        }
    }

  private:
    /// This host's connections to the selected volumes, live ones first. Dead connections to
    /// controllers that were moved are left out.
    [[nodiscard]] std::vector<Connection> existing_connections() const {
        std::vector<Connection> existing = obsolete_connections(sets_.present, sets_.wanted);
        std::erase_if(existing, [](const Connection& old) { return !old.live; });
        for (const Connection& wanted : sets_.wanted) {
            for (const Connection& present : sets_.present) {
                if (same_endpoint(present, wanted)) {
                    existing.push_back(present);
                    existing.back().volume = wanted.volume;
                    existing.back().controller = wanted.controller;
                }
            }
        }
        std::erase_if(existing, [&](const Connection& other) {
            return other.host_nqn != sets_.host.host().nqn();
        });
        std::ranges::stable_sort(existing, std::greater(), &Connection::live);
        return existing;
    }

    /// Skips addresses that were already unreachable, because each attempt takes seconds.
    void connect(Connection connection) {
        if (unreachable_.contains(connection.address)) {
            return;
        }
        connection.digests = sets_.host.host().digests();
        const Status done = round_.attempt("connect to", "connected", connection,
                                           [&] { return initiator_.connect(connection, secret_); });
        const int reason = done ? 0 : done.error().sys_errno();
        if (done) {
            sets_.present.push_back(connection);
        } else if (reason == EALREADY) {  // nvme-cli has reacted to discovery in the meantime
            round_.record("already connected", connection);
            sets_.present.push_back(connection);
        } else {
            refused_.emplace_back(connection, done.error());
        }
        if (reason == EHOSTUNREACH || reason == ETIMEDOUT) {
            unreachable_.insert(connection.address);
        }
    }

    void give_up(const Connection& old) {
        const auto same_volume = [&](const Connection& connection) {
            return is_of(connection, old);
        };
        if (std::ranges::count_if(sets_.present, same_volume) == 1) {
            round_.record(
                "kept: removing the last connection would fail queued I/O; 'host disconnect' "
                "removes it",
                old);
            return;
        }
        round_.run("disconnect from", "disconnected: the controller was moved or removed", old,
                   [&] { return initiator_.disconnect(old); });
        std::erase_if(sets_.present,
                      [&](const Connection& connection) { return same_endpoint(connection, old); });
        for (auto& refused : std::exchange(refused_, {})) {
            if (is_of(refused.first, old)) {
                connect(refused.first);
            } else {
                refused_.push_back(std::move(refused));
            }
        }
    }

    Initiator& initiator_;
    Round& round_;
    ConnectionSets sets_;
    const keys::Secret secret_;
    std::vector<Connection> updated_;
    std::set<std::string> unreachable_;  ///< addresses
    std::vector<std::pair<Connection, Error>> refused_;
};

}  // namespace

Result<ConnectionSets> find_connections(Client& client, Initiator& initiator,
                                        const std::vector<std::string>& volumes) {
    return read_sets(client, initiator, false).and_then([&](ConnectionSets sets) {
        return connections_of(sets.host.host().nqn(), registered(sets.host), sets.volumes, volumes)
            .map([&](std::vector<Connection> wanted) {
                sets.wanted = std::move(wanted);
                return std::move(sets);
            });
    });
}

Result<keys::Secret> fetch_secret(Client& client, const v1::HostInfo& host) {
    if (!host.authenticates()) {
        return keys::Secret();
    }
    v1::GetHostSecretRequest request;
    request.set_name(host.name());
    return client.ask(&Client::Stub::GetHostSecret, request).map([](const v1::HostSecret& answer) {
        return keys::Secret(answer.dhchap_secret());
    });
}

ConnectReport update_connections(Initiator& initiator, ConnectionSets sets, keys::Secret secret,
                                 const ConnectArguments& arguments) {
    Round round(arguments.dry_run);
    Reconnection reconnection(initiator, round, std::move(sets), std::move(secret));
    reconnection.update_secrets(arguments);
    reconnection.run();
    if (!arguments.dry_run) {
        reconnection.find_devices();
    }
    return round.finish();
}

/// A host that does not authenticate ignores a secret file, because a connection with a secret that
/// the target never asked for cannot reauthenticate safely.
Result<ConnectReport> connect_host(Client& client, Initiator& initiator,
                                   const ConnectArguments& arguments) {
    auto sets = find_connections(client, initiator, arguments.volumes);
    if (!sets) {
        return pass(sets.error());
    }
    const v1::HostInfo& host = sets->host.host();
    const bool reads_file = host.authenticates() && !arguments.secret_file.empty();
    auto secret = reads_file ? read_secret_file(arguments.secret_file) : fetch_secret(client, host);
    if (!secret) {
        return reads_file ? pass(secret.error())
                          : pass(secret.error(),
                                 "cannot fetch the secret of this host (see --secret-file)");
    }
    ConnectReport report = update_connections(initiator, *sets, *secret, arguments);
    change_arrays(client, initiator, *sets, *secret, arguments, &ReplicaArray::start, report);
    return report;
}

Result<ConnectReport> disconnect_host(Client& client, Initiator& initiator,
                                      const ConnectArguments& arguments) {
    auto sets = read_sets(client, initiator, true);
    auto wanted = sets.and_then([&](const ConnectionSets& found) {
        return connections_to_end(found.host.host().nqn(), registered(found.host), found.volumes,
                                  arguments.volumes, found.present);
    });
    if (!wanted) {
        return pass(wanted.error());
    }
    sets->wanted = *std::move(wanted);
    Round round(arguments.dry_run);
    for (const Connection& connection : sets->wanted) {
        if (contains_endpoint(sets->present, connection)) {
            round.run("disconnect from", "disconnected", connection,
                      [&] { return initiator.disconnect(connection); });
        } else {
            round.record("not connected", connection);
        }
    }
    for (const Connection& connection : obsolete_connections(sets->present, sets->wanted)) {
        round.run("disconnect from", "disconnected: the controller was moved or removed",
                  connection, [&] { return initiator.disconnect(connection); });
    }
    ConnectReport report = round.finish();
    change_arrays(client, initiator, *sets, {}, arguments, &ReplicaArray::stop, report);
    return report;
}

}  // namespace dnvme::host
