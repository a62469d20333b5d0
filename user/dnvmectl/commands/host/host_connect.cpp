// SPDX-License-Identifier: Apache-2.0
#include "dnvmectl/commands/host/host_connect.h"

#include <algorithm>
#include <iterator>
#include <set>
#include <utility>

#include <fmt/format.h>

#include "dnvmectl/cli/nouns.h"
#include "dnvmectl/output/words.h"

namespace dnvme::ctl {

namespace {

/// The desired and the existing connections.
struct ConnectionSets {
    std::vector<Connection> wanted;
    std::vector<Connection> present;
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
    return ConnectionSets{.wanted = std::move(*wanted), .present = std::move(*present)};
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
    Reconnection(Initiator& initiator, Round& round, ConnectionSets sets)
        : initiator_(initiator), round_(round), sets_(std::move(sets)) {}

    void run() {
        for (const Connection& connection : sets_.wanted) {
            if (contains_endpoint(sets_.present, connection)) {
                round_.record("already connected", connection);
            } else {
                connect(connection);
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
    void connect(const Connection& connection) {
        const Status done = round_.attempt("connect to", "connected", connection,
                                           [&] { return initiator_.connect(connection); });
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
    std::vector<std::pair<Connection, Error>> refused_;
};

}  // namespace

Status connect_host(Session& session, Initiator& initiator, const ConnectArguments& arguments) {
    auto sets = find_paths(session, initiator, arguments, Aim::connect);
    if (!sets) {
        return tl::unexpected(sets.error());
    }
    Round round(session, arguments.dry_run);
    Reconnection reconnection(initiator, round, *std::move(sets));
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
