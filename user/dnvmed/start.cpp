// SPDX-License-Identifier: Apache-2.0
#include "start.h"

#include <chrono>
#include <csignal>
#include <cstdio>
#include <filesystem>

#include <absl/synchronization/mutex.h>
#include <fmt/format.h>
#include <spdlog/spdlog.h>
#include <sys/stat.h>

#include "archive.h"
#include "base/log.h"
#include "base/whole_file.h"
#include "daemon.h"
#include "instance_lock.h"
#include "memory_protection.h"
#include "open_store.h"
#include "options.h"
#include "service.h"
#include "sys/executor.h"
#include "watchdog.h"

namespace dnvme::daemon {

namespace {

constexpr const char* kNodeLock = "/run/dnvme/dnvmed.lock";
/// There from `dnvmed --halt` until the next boot.
constexpr const char* kHalted = "/run/dnvme/halted";
/// Store and socket are nobody else's business; the socket's group is let in afterwards.
constexpr mode_t kUmask = 0077;
/// How long clients may go on reading the end of what they asked for.
constexpr std::chrono::seconds kGrace{2};

/// The directory of a file of ours, in case nobody (systemd, say) made it.
Status make_directory_of(const std::string& file) {
    std::error_code error;
    std::filesystem::create_directories((std::filesystem::path(".") / file).parent_path(), error);
    if (error) {
        return fail_errno(error.value(), fmt::format("make the directory of {}", file));
    }
    return {};
}

Status make_directories(const Config& config, std::vector<std::string> files) {
    if (config.store.path != ":memory:") {
        files.push_back(config.store.path);
    }
    if (!config.name_file.empty()) {
        files.push_back(config.name_file);
    }
    for (const std::string& file : files) {
        if (auto made = make_directory_of(file); !made) {
            return made;
        }
    }
    return {};
}

/// One daemon a socket, and one a machine that is not simulated.
std::vector<std::string> lock_files(const Config& config, bool simulate) {
    if (simulate) {
        return {config.socket + ".lock"};
    }
    return {kNodeLock, config.socket + ".lock"};
}

Status serve_until_stopped(Daemon& daemon, Archive& archive, StateThread& thread,
                           const std::string& socket) {
    Service service(daemon, archive, thread);
    auto server = serve(service, socket);
    if (!server) {
        return pass(server.error());
    }
    thread.post([&daemon] { daemon.start(); });
    const Status ended = thread.run();
    spdlog::info("stopping; what was built stays and goes on serving");
    tell_of_stop();
    daemon.stop();
    (*server)->Shutdown(std::chrono::system_clock::now() + kGrace);
    (*server)->Wait();
    if (daemon.refusal()) {
        return pass(*daemon.refusal());
    }
    return ended;
}

Status run(const Config& config, bool simulate, const Surroundings& surroundings) {
    const auto files = lock_files(config, simulate);
    if (auto made = make_directories(config, files); !made) {
        return made;
    }
    umask(kUmask);
    for (const std::string& file : files) {
        if (auto taken = take_instance_lock(file); !taken) {
            return taken;
        }
    }
    if (!simulate && std::filesystem::exists(kHalted)) {
        return fail(Code::precondition, "this node was halted for a shutdown: reboot it");
    }
    auto thread = StateThread::make();
    if (!thread) {
        return pass(thread.error());
    }
    if (auto watched = (*thread)->stop_on_signals(); !watched) {
        return watched;
    }
    feed_watchdog();
    auto kernel = simulate ? sys::make_simulator() : surroundings.open_kernel();
    if (!kernel) {
        return pass(kernel.error());
    }
    auto store = open_store(config);
    if (!store) {
        return pass(store.error());
    }
    auto identity = identify(config.node, simulate);
    if (!identity) {
        return pass(identity.error());
    }
    Archive archive(**store, config);
    Daemon daemon(config, simulate, std::move(*identity),
                  surroundings.wrap_store(std::move(*store)), std::move(*kernel), **thread);
    return serve_until_stopped(daemon, archive, **thread, config.socket);
}

/// Needs neither configuration nor store: either may be what is wrong with the node.
Status halt() {
    const auto lock =
        make_directory_of(kNodeLock).and_then([] { return take_instance_lock(kNodeLock); });
    if (!lock) {
        return pass(lock.error());
    }
    return write_whole(kHalted, "", IfThere::replace).and_then([] {
        return sys::LinuxKernel().halt();
    });
}

int report(const Error& error) {
    fmt::print(stderr, "dnvmed: {}\n", error.message());
    return error.code() == Code::invalid ? 1 : 2;
}

}  // namespace

int start(int argc, char** argv, const Surroundings& surroundings) {
    Options options;
    if (const auto status = parse_options(argc, argv, options)) {
        return *status;
    }
    if (options.halt) {
        const Status halted = halt();
        return halted ? 0 : report(halted.error());
    }
    const auto config = effective_config(options);
    if (!config) {
        return report({Code::invalid, config.error().message()});
    }
    if (options.check_config) {
        fmt::print("the configuration is fine\n");
        return 0;
    }
    const auto unprotected =
        options.simulate ? std::vector<Error>() : protect_from_memory_pressure();
    if (auto set_up = set_up_log(detect_log_style(), config->log_level); !set_up) {
        return report(set_up.error());
    }
    for (const Error& error : unprotected) {
        spdlog::warn("{}; I/O may hang when this node runs out of memory", error.message());
    }
    // Debian builds Abseil so that each lock inside gRPC searches a graph of all the others.
    absl::SetMutexDeadlockDetectionMode(absl::OnDeadlockCycle::kIgnore);
    // A client that goes away while it is written to is no reason to die.
    std::signal(SIGPIPE, SIG_IGN);
    const Status ran = run(*config, options.simulate, surroundings);
    end_log();
    return ran ? 0 : report(ran.error());
}

}  // namespace dnvme::daemon
