// SPDX-License-Identifier: Apache-2.0
#include "host/initiator.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <string_view>
#include <thread>

#include <absl/strings/ascii.h>
#include <fcntl.h>
#include <fmt/format.h>
#include <libnvme.h>
#include <sys/mount.h>
#include <unistd.h>

#include "base/fd.h"
#include "host/device_use.h"
#include "keys/psk.h"
#include "sys/tls/psk_keyring.h"
#include "sys/tls/tlshd.h"

namespace dnvme::host {

namespace {

/// The keep-alive timeout, after which the kernel considers a target unresponsive.
constexpr int kKeepAliveSeconds = 5;
constexpr int kTemporaryLossSeconds = 300;
constexpr std::chrono::seconds kScanTimeout{30};
constexpr std::chrono::seconds kDeviceTimeout{5};
constexpr std::chrono::milliseconds kPollInterval{20};
constexpr auto kFabrics = "/dev/nvme-fabrics";
constexpr auto kTlsOption = ",tls";
constexpr auto kAuthWorkqueue = "/sys/bus/workqueue/devices/nvme-auth-wq";
constexpr auto kMultipathParameter = "/sys/module/nvme_core/parameters/multipath";
constexpr std::size_t kPageBytes = 4096;

struct FreeTree {
    void operator()(nvme_root* root) const { nvme_free_tree(root); }
};
using Tree = std::unique_ptr<nvme_root, FreeTree>;

using Text = std::unique_ptr<char, decltype(&std::free)>;

std::string text_of(const char* text) {
    return text == nullptr ? "" : text;
}

/// Empty if the file cannot be read.
std::string first_line_of(const std::filesystem::path& file) {
    std::string line;
    std::getline(std::ifstream(file), line);
    return line;
}

std::filesystem::path sysfs_of(const std::string& device) {
    return std::filesystem::path("/sys/class/nvme") / device;
}

/// Reads the current NVMe topology from the kernel.
Tree scan() {
    Tree tree(nvme_create_root(nullptr, 0));
    if (tree) {
        nvme_scan_topology(tree.get(), nullptr, nullptr);
    }
    return tree;
}

/// Calls @p visit for every NVMe/TCP controller.
template <class Visit>
void for_each_controller(const Tree& tree, Visit visit) {
    for (nvme_host_t h = nvme_first_host(tree.get()); h != nullptr;
         h = nvme_next_host(tree.get(), h)) {
        for (nvme_subsystem_t s = nvme_first_subsystem(h); s != nullptr;
             s = nvme_next_subsystem(h, s)) {
            for (nvme_ctrl_t c = nvme_subsystem_first_ctrl(s); c != nullptr;
                 c = nvme_subsystem_next_ctrl(s, c)) {
                if (text_of(nvme_ctrl_get_transport(c)) == "tcp") {
                    visit(c);
                }
            }
        }
    }
}

Connection connection_of(nvme_ctrl_t c) {
    const std::string device = text_of(nvme_ctrl_get_name(c));
    std::error_code error;
    return {.volume = {},
            .address = text_of(nvme_ctrl_get_traddr(c)),
            .port = static_cast<std::uint32_t>(
                std::strtoul(text_of(nvme_ctrl_get_trsvcid(c)).c_str(), nullptr, 10)),
            .subsystem_nqn = text_of(nvme_subsystem_get_nqn(nvme_ctrl_get_subsystem(c))),
            .tls = std::filesystem::exists(sysfs_of(device) / "tls_key", error),
            .live = text_of(nvme_ctrl_get_state(c)) == "live",
            .device = device,
            .host_nqn = first_line_of(sysfs_of(device) / "hostnqn"),
            .model = std::string(
                absl::StripTrailingAsciiWhitespace(first_line_of(sysfs_of(device) / "model")))};
}

/// Reads a short answer of the kernel, without its line end. Empty after an error.
std::string read_answer(const Fd& fd) {
    std::array<char, kPageBytes> buffer{};
    const ssize_t size = read(fd.get(), buffer.data(), buffer.size());
    const std::string answer(buffer.data(), size > 0 ? static_cast<std::size_t>(size) : 0);
    return answer.substr(0, answer.find('\n'));
}

/// Creates a controller and returns its name. This bypasses libnvme 1.3, which does not report that
/// a secret was rejected.
Result<std::string> create_controller(std::string options, const keys::Secret& secret,
                                      const std::string& what) {
    const Fd fabrics(open(kFabrics, O_RDWR | O_CLOEXEC));
    if (!fabrics.valid()) {
        return fail(Code::precondition,
                    fmt::format("{}: cannot open {}: run as root, after 'modprobe nvme-tcp'", what,
                                kFabrics));
    }
    const auto lacks_dhchap = [&] {
        return fail(Code::precondition,
                    what +
                        ": this host must authenticate, but its kernel lacks DH-HMAC-CHAP: "
                        "use a newer kernel, or 'dnvmectl host set --no-authenticate'");
    };
    if (!secret.empty()) {
        // The device lists the supported options. The kernel logs an unknown one with its value.
        if (first_line_of(kFabrics).find("dhchap_secret") == std::string::npos) {
            return lacks_dhchap();
        }
        options += ",dhchap_secret=" + secret.reveal();
    }
    if (::write(fabrics.get(), options.data(), options.size()) < 0) {
        const int reason = errno;
        // Linux 6.1 accepts the option even if it was built without authentication.
        if (reason == EIO && !secret.empty() && !kernel_has_dhchap()) {
            return lacks_dhchap();
        }
        // tlshd reports a handshake that the node has ended as a timeout.
        if ((reason == EACCES || reason == ETIMEDOUT) &&
            options.find(kTlsOption) != std::string::npos) {
            return fail(Code::precondition,
                        what +
                            ": the TLS handshake failed: the node is unreachable, runs no tlshd, "
                            "or has another secret for this host; see the logs of tlshd");
        }
        return initiator_error(reason, what);
    }
    const std::string answer = read_answer(fabrics);  // "instance=3,cntlid=1"
    constexpr std::string_view kInstance = "instance=";
    if (!answer.starts_with(kInstance)) {
        return fail(Code::internal, what + ": the kernel did not name the new controller");
    }
    return "nvme" + answer.substr(kInstance.size(), answer.find(',') - kInstance.size());
}

/// Returns 0 or an errno value.
int write_attribute(const std::string& device, const char* attribute, const std::string& value) {
    const Fd fd(open((sysfs_of(device) / attribute).c_str(), O_WRONLY | O_CLOEXEC));
    return fd.valid() && ::write(fd.get(), value.data(), value.size()) >= 0 ? 0 : errno;
}

bool has_namespace(const std::string& device) {
    std::error_code error;
    return std::ranges::any_of(std::filesystem::directory_iterator(sysfs_of(device), error),
                               [](const std::filesystem::directory_entry& entry) {
                                   return entry.path().filename().string().starts_with("nvme");
                               });
}

/// Waits for the namespace scan, which the kernel runs after connecting. Returns whether the
/// controller @p device has a namespace.
bool wait_for_namespace(const std::string& device) {
    const auto end = std::chrono::steady_clock::now() + kScanTimeout;
    std::error_code error;
    while (!has_namespace(device)) {
        if (!std::filesystem::exists(sysfs_of(device), error) ||
            std::chrono::steady_clock::now() >= end) {
            return false;
        }
        std::this_thread::sleep_for(kPollInterval);
    }
    return true;
}

/// The kernel adds a multipath device shortly after its first usable path.
Result<std::vector<std::filesystem::path>> wait_for_devices(const std::string& subsystem_nqn) {
    const auto end = std::chrono::steady_clock::now() + kDeviceTimeout;
    auto devices = devices_of(subsystem_nqn);
    while (devices.empty() && std::chrono::steady_clock::now() < end) {
        std::this_thread::sleep_for(kPollInterval);
        devices = devices_of(subsystem_nqn);
    }
    if (devices.empty()) {
        return fail(Code::not_found, "its block device has not appeared");
    }
    return devices;
}

/// Removes the keys of a host for a subsystem, except for the one with the identity @p kept.
Status remove_psks(const sys::PskKeyring& keyring, const std::string& host_nqn,
                   const std::string& subsystem_nqn, const std::string& kept = "") {
    const auto psks = keyring.list();
    if (!psks) {
        return pass(psks.error());
    }
    const std::string prefix = keys::psk_identity_prefix(host_nqn, subsystem_nqn);
    Status done;
    for (const auto& [identity, serial] : *psks) {
        if (done && identity.starts_with(prefix) && identity != kept) {
            done = keyring.remove(identity);
        }
    }
    return done;
}

/// Makes the key that belongs to @p secret the only one of a host for a subsystem. The kernel looks
/// the key up whenever it connects or reconnects.
Status set_psk(const keys::Secret& secret, const std::string& host_nqn,
               const std::string& subsystem_nqn) {
    const keys::Psk psk = keys::derive_psk(secret, host_nqn, subsystem_nqn);
    return sys::PskKeyring::of_kernel().and_then([&](const sys::PskKeyring& keyring) {
        return keyring.add(psk).and_then(
            [&] { return remove_psks(keyring, host_nqn, subsystem_nqn, psk.identity); });
    });
}

class LibNvme final : public Initiator {
  public:
    LibNvme() = default;
    LibNvme(std::string nqn, std::string id)
        : temporary_nqn_(std::move(nqn)), temporary_id_(std::move(id)) {}

    Result<std::string> host_nqn() override {
        if (is_temporary()) {
            return temporary_nqn_;
        }
        const Text nqn(nvmf_hostnqn_from_file(), &std::free);
        if (!nqn) {
            return fail(Code::precondition,
                        "this machine has no NQN in /etc/nvme/hostnqn: generate one with 'nvme "
                        "gen-hostnqn'");
        }
        return std::string(nqn.get());
    }

    Result<std::vector<Connection>> connections() override {
        const Tree tree = scan();
        std::vector<Connection> found;
        if (tree) {
            for_each_controller(tree, [&](nvme_ctrl_t c) { found.push_back(connection_of(c)); });
        }
        return found;
    }

    Status connect(const Connection& connection, const keys::Secret& secret) override {
        return create(connection, "", secret, "connect to " + to_string(connection))
            .map([&](const std::string& device) {
                if (connection.subsystem_nqn != kDiscoveryNqn) {
                    wait_for_namespace(device);
                }
            });
    }

    Result<keys::Secret> secret_of(const Connection& existing) override {
        const Fd fd(
            open((sysfs_of(existing.device) / "dhchap_secret").c_str(), O_RDONLY | O_CLOEXEC));
        if (const int reason = errno; !fd.valid() && reason != ENOENT) {
            return initiator_error(reason, "read the secret of " + existing.device);
        }
        const std::string text = fd.valid() ? read_answer(fd) : "";
        return keys::Secret(text == "none" ? "" : text);
    }

    Status set_secret(const Connection& existing, const keys::Secret& secret) override {
        if (Status set = existing.tls ? set_psk(secret, existing.host_nqn, existing.subsystem_nqn)
                                      : Status();
            !set) {
            return set;
        }
        if (const int reason = write_attribute(existing.device, "dhchap_secret", secret.reveal());
            reason != 0) {
            return initiator_error(reason, "update the secret of " + to_string(existing));
        }
        return {};
    }

    Status replace(const Connection& existing, const keys::Secret& secret) override {
        const std::string what = "reconnect to " + to_string(existing);
        if (first_line_of(kMultipathParameter) != "Y") {
            return fail(Code::precondition,
                        what +
                            ": without native NVMe multipath, its block device would be removed: "
                            "unmount it, run 'dnvmectl host disconnect', and connect again");
        }
        // The target ends the old connection and waits for its commands before the new one serves.
        const auto device = create(existing, ",duplicate_connect", secret, what);
        if (!device) {
            return pass(device.error());
        }
        if (!wait_for_namespace(*device)) {
            return fail(Code::internal, what + ": the namespace did not appear: see 'dmesg'");
        }
        // The kernel may have removed the old controller already, because it cannot reconnect.
        const int reason = *device == existing.device
                               ? 0
                               : write_attribute(existing.device, "delete_controller", "1");
        if (reason != 0 && reason != ENOENT && reason != ENODEV) {
            return initiator_error(reason, what);
        }
        return {};
    }

    void scan_if_empty(const Connection& existing) override {
        if (!has_namespace(existing.device)) {
            write_attribute(existing.device, "rescan_controller", "1");
        }
    }

    bool is_in_use(const std::string& subsystem_nqn) override {
        return std::ranges::any_of(devices_of(subsystem_nqn), is_device_in_use);
    }

    Status disconnect(const Connection& connection) override {
        const Tree tree = scan();
        if (!tree) {
            return {};
        }
        Status done;
        for_each_controller(tree, [&](nvme_ctrl_t c) {
            if (same_endpoint(connection_of(c), connection) && nvme_disconnect_ctrl(c) != 0) {
                done = initiator_error(errno, "disconnect from " + to_string(connection));
            }
        });
        if (connection.tls) {
            restore_psk(connection.subsystem_nqn, {});
        }
        return done;
    }

  private:
    [[nodiscard]] bool is_temporary() const { return !temporary_nqn_.empty(); }

    /// Like create_controller(), and also provides the TLS key.
    Result<std::string> create(const Connection& connection, const std::string& more_options,
                               const keys::Secret& secret, const std::string& what) {
        const auto options = options_for(connection);
        if (!options || !connection.tls) {
            return options.and_then([&](const std::string& plain) {
                return create_controller(plain + more_options, secret, what);
            });
        }
        if (const std::string why = sys::why_no_tls(); !why.empty()) {
            return fail(Code::precondition,
                        fmt::format("{}: this host cannot use TLS: {}; see 'dnvmectl node check "
                                    "--role host'",
                                    what, why));
        }
        auto device =
            set_psk(secret, host_nqn().value_or(""), connection.subsystem_nqn).and_then([&] {
                return create_controller(*options + more_options + kTlsOption, secret, what);
            });
        if (!device) {
            restore_psk(connection.subsystem_nqn, secret);
        }
        return device;
    }

    /// Keeps only the TLS key that the remaining connections to a subsystem need, if any. After a
    /// failed connect, @p tried is the secret whose key has replaced that key. Otherwise @p tried
    /// is empty.
    void restore_psk(const std::string& subsystem_nqn, const keys::Secret& tried) {
        const std::string nqn = host_nqn().value_or("");
        std::vector<keys::Secret> in_use;
        for (const Connection& other : connections().value_or(std::vector<Connection>())) {
            if (other.tls && other.subsystem_nqn == subsystem_nqn && other.host_nqn == nqn) {
                in_use.push_back(secret_of(other).value_or(keys::Secret()));
            }
        }
        if (in_use.empty()) {
            (void)sys::PskKeyring::of_kernel().and_then([&](const sys::PskKeyring& keyring) {
                return remove_psks(keyring, nqn, subsystem_nqn);
            });
        } else if (!tried.empty() && std::ranges::count(in_use, tried) == 0) {
            (void)set_psk(in_use.front(), nqn, subsystem_nqn);
        }
    }

    Result<std::string> options_for(const Connection& connection) {
        const Text id_in_file(nvmf_hostid_from_file(), &std::free);
        const std::string id = is_temporary() ? temporary_id_ : text_of(id_in_file.get());
        return host_nqn().map([&](const std::string& nqn) {
            return fmt::format(
                "transport=tcp,traddr={},trsvcid={},nqn={},hostnqn={}{},keep_alive_tmo={},"
                "reconnect_delay={},ctrl_loss_tmo={}{}",
                connection.address, connection.port, connection.subsystem_nqn, nqn,
                id.empty() ? "" : ",hostid=" + id, kKeepAliveSeconds, kReconnectSeconds,
                is_temporary() ? kTemporaryLossSeconds : kLossSeconds,
                connection.digests && !connection.tls ? ",hdr_digest,data_digest" : "");
        });
    }

    const std::string temporary_nqn_{};
    const std::string temporary_id_{};
};

}  // namespace

tl::unexpected<Error> initiator_error(int reason, const std::string& what) {
    if (reason == EKEYREJECTED) {
        return fail(Code::precondition,
                    what +
                        ": the node rejected the secret of this host: it may have been rotated; "
                        "'dnvmectl host secret' prints the current one");
    }
    if (reason == ENOKEY) {
        return fail(Code::precondition,
                    what + ": the node requires a secret: see 'dnvmectl host show', and try again");
    }
    auto error = fail_errno(reason, what);
    if (reason == EACCES || reason == EPERM) {
        return fail(Code::precondition, error.value().message() + ": run as root");
    }
    return error;
}

bool kernel_has_dhchap() {
    return access(kAuthWorkqueue, F_OK) == 0;
}

std::unique_ptr<Initiator> open_initiator() {
    return std::make_unique<LibNvme>();
}

std::unique_ptr<Initiator> open_temporary_initiator(std::string host_nqn, std::string host_id) {
    return std::make_unique<LibNvme>(std::move(host_nqn), std::move(host_id));
}

/// Returns the block devices of a subsystem. Skips multipath paths, which have no device node.
std::vector<std::filesystem::path> devices_of(const std::string& subsystem_nqn) {
    std::vector<std::filesystem::path> devices;
    std::error_code error;
    for (const auto& disk : std::filesystem::directory_iterator("/sys/block", error)) {
        const std::string nqn = first_line_of(disk.path() / "device/subsysnqn");
        const std::filesystem::path node = "/dev" / disk.path().filename();
        if (nqn == subsystem_nqn && std::filesystem::exists(node, error)) {
            devices.push_back(node);
        }
    }
    return devices;
}

Status set_fast_io_fail(const Connection& existing, int seconds) {
    const std::string value = std::to_string(seconds);
    const int reason = first_line_of(sysfs_of(existing.device) / "fast_io_fail_tmo") == value
                           ? 0
                           : write_attribute(existing.device, "fast_io_fail_tmo", value);
    return reason == 0 ? Status()
                       : initiator_error(reason, "set the timeout of " + to_string(existing));
}

Result<std::string> wait_for_device(const std::string& subsystem_nqn) {
    return wait_for_devices(subsystem_nqn).map([](const auto& devices) {
        return devices.front().string();
    });
}

}  // namespace dnvme::host
