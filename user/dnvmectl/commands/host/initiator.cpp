// SPDX-License-Identifier: Apache-2.0
#include "dnvmectl/commands/host/initiator.h"

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <string_view>
#include <thread>

#include <fcntl.h>
#include <fmt/format.h>
#include <libnvme.h>
#include <sys/ioctl.h>
#include <sys/mount.h>

#include "base/fd.h"

namespace dnvme::ctl {

namespace {

/// The keep-alive timeout, after which the kernel considers a target unresponsive.
constexpr int kKeepAliveSeconds = 5;
constexpr int kTemporaryLossSeconds = 300;
constexpr std::chrono::seconds kScanTimeout{30};
constexpr std::chrono::seconds kDeviceTimeout{5};
constexpr std::chrono::milliseconds kPollInterval{20};

struct FreeTree {
    void operator()(nvme_root* root) const { nvme_free_tree(root); }
};
using Tree = std::unique_ptr<nvme_root, FreeTree>;

using Text = std::unique_ptr<char, decltype(&std::free)>;

std::string text_of(const char* text) {
    return text == nullptr ? "" : text;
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
    return {.volume = {},
            .controller = 0,
            .address = text_of(nvme_ctrl_get_traddr(c)),
            .port = static_cast<std::uint32_t>(
                std::strtoul(text_of(nvme_ctrl_get_trsvcid(c)).c_str(), nullptr, 10)),
            .subsystem_nqn = text_of(nvme_subsystem_get_nqn(nvme_ctrl_get_subsystem(c))),
            .live = text_of(nvme_ctrl_get_state(c)) == "live"};
}

nvme_fabrics_config settings(bool is_temporary) {
    nvme_fabrics_config config{};
    nvmf_default_config(&config);
    config.keep_alive_tmo = kKeepAliveSeconds;
    config.reconnect_delay = kReconnectSeconds;
    config.ctrl_loss_tmo = is_temporary ? kTemporaryLossSeconds : kLossSeconds;
    return config;
}

/// Waits for the namespace scan, which the kernel runs after connecting. @p controller is the
/// controller's sysfs directory.
void wait_for_namespace(const std::filesystem::path& controller) {
    const auto is_namespace = [](const std::filesystem::directory_entry& entry) {
        return entry.path().filename().string().starts_with("nvme");
    };
    const auto end = std::chrono::steady_clock::now() + kScanTimeout;
    std::error_code error;
    while (std::ranges::none_of(std::filesystem::directory_iterator(controller, error),
                                is_namespace) &&
           !error && std::chrono::steady_clock::now() < end) {
        std::this_thread::sleep_for(kPollInterval);
    }
}

/// Returns the device nodes of a subsystem. The paths of a multipath device have none.
std::vector<std::filesystem::path> devices_of(const std::string& subsystem_nqn) {
    std::vector<std::filesystem::path> devices;
    std::error_code error;
    for (const auto& disk : std::filesystem::directory_iterator("/sys/block", error)) {
        std::string nqn;
        std::getline(std::ifstream(disk.path() / "device/subsysnqn"), nqn);
        const std::filesystem::path node = "/dev" / disk.path().filename();
        if (nqn == subsystem_nqn && std::filesystem::exists(node, error)) {
            devices.push_back(node);
        }
    }
    return devices;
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

Status set_device_read_only(const std::filesystem::path& device) {
    const Fd fd(open(device.c_str(), O_RDONLY | O_CLOEXEC));
    const int on = 1;
    if (fd.get() < 0 || ioctl(fd.get(), BLKROSET, &on) != 0) {
        return fail_errno(errno, device.string());
    }
    return {};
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

    Status connect(const Connection& connection) override {
        const auto nqn = host_nqn();
        if (!nqn) {
            return pass(nqn.error());
        }
        const Text id(nvmf_hostid_from_file(), &std::free);
        const Tree tree(nvme_create_root(nullptr, 0));
        const char* host_id = is_temporary() ? temporary_id_.c_str() : id.get();
        nvme_host_t host = tree ? nvme_lookup_host(tree.get(), nqn->c_str(), host_id) : nullptr;
        nvme_ctrl_t c = host == nullptr
                            ? nullptr
                            : nvme_create_ctrl(tree.get(), connection.subsystem_nqn.c_str(), "tcp",
                                               connection.address.c_str(), nullptr, nullptr,
                                               std::to_string(connection.port).c_str());
        if (c == nullptr) {
            return libnvme_error(errno, "connect to " + to_string(connection));
        }
        const nvme_fabrics_config config = settings(is_temporary());
        if (nvmf_add_ctrl(host, c, &config) != 0) {
            const int reason = errno;
            nvme_free_ctrl(c);
            return libnvme_error(reason, "connect to " + to_string(connection));
        }
        wait_for_namespace(text_of(nvme_ctrl_get_sysfs_dir(c)));
        return {};
    }

    Status set_read_only(const std::string& subsystem_nqn) override {
        const auto devices = wait_for_devices(subsystem_nqn);
        if (!devices) {
            return pass(devices.error());
        }
        for (const std::filesystem::path& device : *devices) {
            if (auto marked = set_device_read_only(device); !marked) {
                return marked;
            }
        }
        return {};
    }

    Status disconnect(const Connection& connection) override {
        const Tree tree = scan();
        if (!tree) {
            return {};
        }
        Status done;
        for_each_controller(tree, [&](nvme_ctrl_t c) {
            if (same_endpoint(connection_of(c), connection) && nvme_disconnect_ctrl(c) != 0) {
                done = libnvme_error(errno, "disconnect from " + to_string(connection));
            }
        });
        return done;
    }

  private:
    [[nodiscard]] bool is_temporary() const { return !temporary_nqn_.empty(); }

    const std::string temporary_nqn_{};
    const std::string temporary_id_{};
};

}  // namespace

tl::unexpected<Error> libnvme_error(int reason, const std::string& what) {
    if (reason == ENVME_CONNECT_OPEN) {
        return fail(
            Code::precondition,
            what + ": cannot open /dev/nvme-fabrics: run as root, after 'modprobe nvme-tcp'");
    }
    if (reason >= ENVME_CONNECT_RESOLVE) {
        return fail(Code::internal, fmt::format("{}: {}", what, nvme_errno_to_string(reason)));
    }
    auto error = fail_errno(reason, what);
    if (reason == EACCES || reason == EPERM) {
        return fail(Code::precondition, error.value().message() + ": run as root");
    }
    return error;
}

std::unique_ptr<Initiator> open_initiator() {
    return std::make_unique<LibNvme>();
}

std::unique_ptr<Initiator> open_temporary_initiator(std::string host_nqn, std::string host_id) {
    return std::make_unique<LibNvme>(std::move(host_nqn), std::move(host_id));
}

Result<std::string> wait_for_device(const std::string& subsystem_nqn) {
    return wait_for_devices(subsystem_nqn).map([](const auto& devices) {
        return devices.front().string();
    });
}

}  // namespace dnvme::ctl
