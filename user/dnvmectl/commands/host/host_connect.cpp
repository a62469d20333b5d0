// SPDX-License-Identifier: Apache-2.0
#include "dnvmectl/commands/host/host_connect.h"

#include <algorithm>
#include <iterator>
#include <set>
#include <utility>

#include <fmt/format.h>

#include "base/whole_file.h"
#include "dnvmectl/cli/nouns.h"
#include "dnvmectl/output/words.h"

namespace dnvme::ctl {

namespace {

/// The desired and the existing connections.
struct ConnectionSets {
    std::vector<Connection> wanted;
    std::vector<Connection> present;
    v1::HostInfo host{};  ///< the record of this machine, if it has one
};

enum class Aim { connect, disconnect };

/// Returns all volumes and attached snapshots. The daemon lists the latter only by name.
Result<v1::VolumeList> list_exports(Session& session, const v1::HostList& hosts) {
    auto volumes = session.client.ask(&Client::Stub::ListVolumes, v1::ListRequest());
    if (!volumes) {
        return volumes;
    }
    std::set<std::string> snapshots;
    for (const v1::HostView& host : hosts.hosts()) {
        std::ranges::copy_if(host.volumes(), std::inserter(snapshots, snapshots.end()),
                             is_snapshot_name);
    }
    for (const std::string& name : snapshots) {
        auto view = find_view<VolumeNoun>(session.client, name);
        if (view) {
            *volumes->add_volumes() = *std::move(view);
        } else if (view.error().code() != Code::not_found) {  // otherwise just detached
            return tl::unexpected(view.error());
        }
    }
    return volumes;
}

Result<ConnectionSets> find_paths(Session& session, Initiator& initiator,
                                  const ConnectArguments& arguments, Aim aim) {
    const auto nqn = initiator.host_nqn();
    if (!nqn) {
        return tl::unexpected(nqn.error());
    }
    const auto hosts = session.client.ask(&Client::Stub::ListHosts, v1::ListRequest());
    if (!hosts) {
        return tl::unexpected(hosts.error());
    }
    const auto volumes = list_exports(session, *hosts);
    if (!volumes) {
        return tl::unexpected(volumes.error());
    }
    auto present = initiator.connections();
    if (!present) {
        return tl::unexpected(present.error());
    }
    auto wanted = aim == Aim::connect
                      ? connections_of(*nqn, *hosts, *volumes, arguments.volumes)
                      : connections_to_end(*nqn, *hosts, *volumes, arguments.volumes, *present);
    if (!wanted) {
        return tl::unexpected(wanted.error());
    }
    ConnectionSets sets{.wanted = std::move(*wanted), .present = std::move(*present)};
    for (const v1::HostView& view : hosts->hosts()) {
        if (view.host().nqn() == *nqn) {
            sets.host = view.host();
        }
    }
    return sets;
}

Result<keys::Secret> read_secret_file(const std::string& path) {
    auto text = read_whole(path);
    if (!text) {
        return fail(Code::invalid, "cannot use the secret file: " + text.error().message());
    }
    text->erase(text->find_last_not_of(" \t\r\n") + 1);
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

/// Empty if the host does not authenticate. A secret file is then ignored, because a connection
/// with a secret that the target never asked for cannot reauthenticate safely.
Result<keys::Secret> find_secret(Session& session, const v1::HostInfo& host,
                                 const std::string& file) {
    if (!host.authenticates()) {
        return keys::Secret();
    }
    if (!file.empty()) {
        return read_secret_file(file);
    }
    v1::GetHostSecretRequest request;
    request.set_name(host.name());
    const auto answer = session.client.ask(&Client::Stub::GetHostSecret, request);
    if (!answer) {
        return pass(answer.error(), "cannot fetch the secret of this host (see --secret-file)");
    }
    return keys::Secret(answer->dhchap_secret());
}

/// Runs operations on connections and collects the results. A dry run collects a plan instead.
class Round {
  public:
    Round(Session& session, bool dry_run) : session_(session), dry_run_(dry_run) {}

    /// Like run(), but returns an error instead of recording it.
    template <class Run>
    Status attempt(const char* verb, const char* done, const Connection& connection, Run run) {
        if (dry_run_) {
            plan_.add_actions(fmt::format("{} {}", verb, to_string(connection)));
            return {};
        }
        return run().map([&] { record(done, connection); });
    }
    template <class Run>
    void run(const char* verb, const char* done, const Connection& connection, Run run) {
        if (const Status ran = attempt(verb, done, connection, run); !ran) {
            fail(ran.error());
        }
    }
    void fail(const Error& error) {
        if (first_error_) {
            first_error_ = pass(error);
        }
    }
    void record(const char* state, const Connection& connection) {
        states_.push_back({.connection = connection, .state = state});
    }
    Status finish() {
        if (dry_run_) {
            session_.formatter.plan(plan_);
        } else {
            session_.formatter.connections(states_);
        }
        return first_error_;
    }

  private:
    Session& session_;
    const bool dry_run_;
    v1::Plan plan_;
    std::vector<ConnectionState> states_;
    Status first_error_;
};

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

    /// Marks the devices of snapshots read-only, because nvmet cannot announce write protection.
    void protect_snapshots() {
        std::set<std::string> done;
        for (const Connection& connection : sets_.wanted) {
            if (!is_snapshot_name(connection.volume) ||
                !contains_endpoint(sets_.present, connection) ||
                !done.insert(connection.subsystem_nqn).second) {
                continue;
            }
            if (const Status marked = initiator_.set_read_only(connection.subsystem_nqn); !marked) {
                round_.fail(pass(marked.error(), fmt::format("cannot mark snapshot '{}' read-only",
                                                             connection.volume))
                                .value());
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
        std::erase_if(existing,
                      [&](const Connection& other) { return other.host_nqn != sets_.host.nqn(); });
        std::ranges::stable_sort(existing, std::greater(), &Connection::live);
        return existing;
    }

    void connect(const Connection& connection) {
        const Status done = round_.attempt("connect to", "connected", connection,
                                           [&] { return initiator_.connect(connection, secret_); });
        if (done) {
            sets_.present.push_back(connection);
        } else {
            refused_.emplace_back(connection, done.error());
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
    std::vector<std::pair<Connection, Error>> refused_;
};

}  // namespace

Status connect_host(Session& session, Initiator& initiator, const ConnectArguments& arguments) {
    auto sets = find_paths(session, initiator, arguments, Aim::connect);
    if (!sets) {
        return tl::unexpected(sets.error());
    }
    auto secret = find_secret(session, sets->host, arguments.secret_file);
    if (!secret) {
        return tl::unexpected(secret.error());
    }
    Round round(session, arguments.dry_run);
    Reconnection reconnection(initiator, round, *std::move(sets), *std::move(secret));
    reconnection.update_secrets(arguments);
    reconnection.run();
    if (!arguments.dry_run) {
        reconnection.protect_snapshots();
    }
    return round.finish();
}

Status disconnect_host(Session& session, Initiator& initiator, const ConnectArguments& arguments) {
    const auto sets = find_paths(session, initiator, arguments, Aim::disconnect);
    if (!sets) {
        return tl::unexpected(sets.error());
    }
    Round round(session, arguments.dry_run);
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
    return round.finish();
}

}  // namespace dnvme::ctl
