// SPDX-License-Identifier: Apache-2.0
#include "membership/etcd_process.h"

#include <array>
#include <csignal>
#include <vector>

#include <fmt/format.h>
#include <linux/capability.h>
#include <spdlog/spdlog.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "membership/etcd_policy.h"

namespace dnvme::daemon {

namespace {

std::vector<std::string> etcd_options(const v1::LocalMembership& state, const NodeFiles& files) {
    const v1::Peer& self = state.self();
    const bool is_first = state.etcd().member_id() == 0;
    std::vector<std::string> options{
        "--name=" + self.name(), "--data-dir=" + files.etcd_data(),
        "--listen-client-urls=" + etcd_client_url(self),
        "--advertise-client-urls=" + etcd_client_url(self),
        "--listen-peer-urls=" + etcd_peer_url(self),
        "--initial-advertise-peer-urls=" + etcd_peer_url(self),
        "--initial-cluster=" + state.etcd().initial_cluster(),
        fmt::format("--initial-cluster-state={}", is_first ? "new" : "existing"),
        // The source address of a node with several networks need not be in its certificate.
        "--experimental-peer-skip-client-san-verification", "--enable-grpc-gateway=false",
        "--auto-compaction-retention=1h", "--max-txn-ops=256", "--pre-vote", "--logger=zap",
        "--log-level=warn"};
    for (const std::string side : {"--", "--peer-"}) {
        options.insert(
            options.end(),
            {side + "client-cert-auth", side + "cert-file=" + files.etcd_certificate(),
             side + "key-file=" + files.key(), side + "trusted-ca-file=" + files.etcd_trust()});
    }
    return options;
}

/// Runs in the child, so it may use only async-signal-safe functions.
[[noreturn]] void execute_etcd(char* const* arguments, pid_t parent) {
    sigset_t none;
    sigemptyset(&none);
    __user_cap_header_struct header{.version = _LINUX_CAPABILITY_VERSION_3, .pid = 0};
    std::array<__user_cap_data_struct, _LINUX_CAPABILITY_U32S_3> no_capabilities{};
#ifdef __aarch64__
    const std::array<const char*, 2> environment{"ETCD_UNSUPPORTED_ARCH=arm64", nullptr};
#else
    const std::array<const char*, 1> environment{nullptr};
#endif
    if (pthread_sigmask(SIG_SETMASK, &none, nullptr) == 0 &&
        prctl(PR_SET_NO_NEW_PRIVS, 1UL, 0UL, 0UL, 0UL) == 0 &&
        syscall(SYS_capset, &header, no_capabilities.data()) == 0 &&
        prctl(PR_SET_PDEATHSIG, SIGKILL, 0UL, 0UL, 0UL) == 0 && getppid() == parent &&
        close_range(STDERR_FILENO + 1, ~0U, 0) == 0) {
        // NOLINTNEXTLINE(cppcoreguidelines-pro-type-const-cast): execve() does not modify it
        execve(*arguments, arguments, const_cast<char* const*>(environment.data()));
    }
    _exit(EXIT_FAILURE);
}

}  // namespace

Result<std::string> find_etcd() {
    for (const char* path : {"/usr/local/bin/etcd", "/usr/bin/etcd"}) {
        if (access(path, X_OK) == 0) {
            return path;
        }
    }
    return fail(Code::precondition, "etcd is not installed: install the package etcd-server");
}

Status EtcdProcess::start(const v1::LocalMembership& state, const NodeFiles& files) {
    stop();
    auto program = find_etcd();
    if (!program) {
        return pass(program.error());
    }
    std::vector<std::string> options = etcd_options(state, files);
    std::vector<char*> arguments{program->data()};
    for (std::string& option : options) {
        arguments.push_back(option.data());
    }
    arguments.push_back(nullptr);
    const pid_t parent = getpid();
    const pid_t child = fork();
    if (child == 0) {
        execute_etcd(arguments.data(), parent);
    }
    if (child < 0) {
        return fail_errno(errno, "start etcd");
    }
    pid_ = child;
    trust_ = trusted_issuers(state);
    spdlog::info("started etcd at {}, process {}", etcd_client_url(state.self()), pid_);
    return {};
}

void EtcdProcess::stop() {
    if (pid_ != 0) {
        kill(pid_, SIGKILL);
        TEMP_FAILURE_RETRY(waitpid(pid_, nullptr, 0));
        pid_ = 0;
    }
}

bool EtcdProcess::is_running() {
    int status = 0;
    if (pid_ != 0 && waitpid(pid_, &status, WNOHANG) != 0) {
        spdlog::warn("etcd has ended with {} {}", WIFEXITED(status) ? "exit code" : "signal",
                     WIFEXITED(status) ? WEXITSTATUS(status) : WTERMSIG(status));
        pid_ = 0;
    }
    return pid_ != 0;
}

}  // namespace dnvme::daemon
