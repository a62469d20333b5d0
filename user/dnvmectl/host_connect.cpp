// SPDX-License-Identifier: Apache-2.0
#include "dnvmectl/host_connect.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

namespace dnvme::ctl {

namespace {

/// What is asked for, and what is there.
struct Ways {
    std::vector<Connection> wanted;
    std::vector<Connection> present;
};

enum class Aim { connect, disconnect };

Result<Ways> look(Session& session, Initiator& initiator, const ConnectArguments& arguments,
                  Aim aim) {
    const auto nqn = initiator.host_nqn();
    if (!nqn) {
        return tl::unexpected(nqn.error());
    }
    const auto hosts = session.client.ask(&Client::Stub::ListHosts, v1::ListRequest());
    if (!hosts) {
        return tl::unexpected(hosts.error());
    }
    const auto volumes = session.client.ask(&Client::Stub::ListVolumes, v1::ListRequest());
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
    return Ways{.wanted = std::move(*wanted), .present = std::move(*present)};
}

/// Does something to each of @p ways, or says that it would.
class Round {
  public:
    Round(Session& session, bool dry_run) : session_(session), dry_run_(dry_run) {}

    /// Its error is not that of the round.
    template <class Run>
    Status attempt(const char* verb, const char* done, const Connection& way, Run run) {
        if (dry_run_) {
            plan_.add_actions(fmt::format("{} {}", verb, to_string(way)));
            return {};
        }
        return run().map([&] { leave(done, way); });
    }
    template <class Run>
    void run(const char* verb, const char* done, const Connection& way, Run run) {
        if (const Status ran = attempt(verb, done, way, run); !ran) {
            fail(ran.error());
        }
    }
    void fail(const Error& error) {
        if (first_error_) {
            first_error_ = pass(error);
        }
    }
    void leave(const char* state, const Connection& way) {
        states_.push_back({.connection = way, .state = state});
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

bool is_of(const Connection& way, const Connection& other) {
    return way.subsystem_nqn == other.subsystem_nqn;
}

/// Of one `host connect`. The kernel refuses a controller while it has one of that subsystem with
/// the same identifier, as one that has moved may have. But with the last connection of a volume it
/// removes the device, and fails what waits there (L7). So old ones go one by one, each after all
/// that can be connected has been, and the last one stays.
class Reconnection {
  public:
    Reconnection(Initiator& initiator, Round& round, Ways ways)
        : initiator_(initiator), round_(round), ways_(std::move(ways)) {}

    void run() {
        for (const Connection& way : ways_.wanted) {
            if (contains_way(ways_.present, way)) {
                round_.leave("connected already", way);
            } else {
                connect(way);
            }
        }
        for (const Connection& old : other_ways(ways_.present, ways_.wanted)) {
            // One that is live is somebody's, by whatever address.
            if (!old.live) {
                give_up(old);
            }
        }
        for (const auto& [way, error] : refused_) {
            round_.fail(error);
        }
    }

  private:
    void connect(const Connection& way) {
        const Status done =
            round_.attempt("connect to", "connected", way, [&] { return initiator_.connect(way); });
        if (done) {
            ways_.present.push_back(way);
        } else {
            refused_.emplace_back(way, done.error());
        }
    }

    void give_up(const Connection& old) {
        const auto is_beside = [&](const Connection& way) { return is_of(way, old); };
        if (std::ranges::count_if(ways_.present, is_beside) == 1) {
            round_.leave("kept: it is the last one, and only 'host disconnect' fails what waits",
                         old);
            return;
        }
        round_.run("disconnect from", "disconnected, it has moved or gone", old,
                   [&] { return initiator_.disconnect(old); });
        std::erase_if(ways_.present, [&](const Connection& way) { return same_way(way, old); });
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
    Ways ways_;
    std::vector<std::pair<Connection, Error>> refused_;
};

}  // namespace

Status connect_host(Session& session, Initiator& initiator, const ConnectArguments& arguments) {
    auto ways = look(session, initiator, arguments, Aim::connect);
    if (!ways) {
        return tl::unexpected(ways.error());
    }
    Round round(session, arguments.dry_run);
    Reconnection(initiator, round, *std::move(ways)).run();
    return round.finish();
}

Status disconnect_host(Session& session, Initiator& initiator, const ConnectArguments& arguments) {
    const auto ways = look(session, initiator, arguments, Aim::disconnect);
    if (!ways) {
        return tl::unexpected(ways.error());
    }
    Round round(session, arguments.dry_run);
    for (const Connection& way : ways->wanted) {
        if (contains_way(ways->present, way)) {
            round.run("disconnect from", "disconnected", way,
                      [&] { return initiator.disconnect(way); });
        } else {
            round.leave("not connected", way);
        }
    }
    for (const Connection& way : other_ways(ways->present, ways->wanted)) {
        round.run("disconnect from", "disconnected, it has moved or gone", way,
                  [&] { return initiator.disconnect(way); });
    }
    return round.finish();
}

}  // namespace dnvme::ctl
