// SPDX-License-Identifier: Apache-2.0
#include "preflight/checks.h"

#include <algorithm>
#include <cstring>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/version.h"
#include "base/words.h"
#include "model/names.h"

namespace dnvme::preflight {
namespace {

constexpr const char* kOldestKernel = "6.1";
constexpr const char* kOtherKernel = "boot a kernel that has it, such as that of Debian";
constexpr const char* kSign =
    "sign it and enroll the key; see 'Sign the modules for Secure Boot' in the manual";
constexpr const char* kVerify = "run 'dnvmectl node check --load' as root";

/// The spelling of file and package names.
std::string dashed(std::string module) {
    std::ranges::replace(module, '_', '-');
    return module;
}

bool is_own(const std::string& module) {
    return !sys::dkms_package(module).empty();
}

/// @p modules are dnvme's. `dkms autoinstall` would skip one that DKMS believes to be installed.
std::string how_to_install(const std::vector<std::string>& modules, const std::string& release,
                           bool has_headers) {
    std::vector<std::string> packages;
    std::vector<std::string> commands;
    if (!has_headers) {
        packages.push_back(
            fmt::format("the missing headers (linux-headers-{0} or kernel-devel-{0})", release));
    }
    for (const std::string& module : modules) {
        packages.push_back(sys::dkms_package(module));
        commands.push_back(
            fmt::format("dkms install --force {}/{} -k {}", dashed(module), version(), release));
    }
    return fmt::format("install {}, then run '{}'", fmt::join(packages, " and "),
                       fmt::join(commands, "; "));
}

std::string how_to_install_stock(const std::string& release) {
    return "install all module packages of kernel " + release;
}

/// Whether @p value of a boolean module parameter means false.
bool is_off(const std::string& value) {
    return value == "off" || value.find_first_of("Nn0") == 0;
}

/// Whether modprobe.d or the kernel's command line disables native multipath.
bool is_configured_without_multipath(const Module& core) {
    constexpr std::string_view kOption = "multipath=";
    bool without = false;
    for (const std::string& option : split_words(core.file ? core.file->options : "")) {
        if (option.starts_with(kOption))
            without = is_off(option.substr(kOption.size()));
    }
    return without;
}

std::string parameter(const Module& module, const std::string& name) {
    const auto found = module.parameters.find(name);
    return found == module.parameters.end() ? "" : found->second;
}

/// A kernel that was built without native multipath has no such parameter.
bool has_native_multipath(const Module& core) {
    const std::string value = parameter(core, "multipath");
    if (value.empty())
        return !core.is_loaded && (!core.file || core.file->parameters.contains("multipath"));
    return !is_off(value);
}

bool overlaps(const Endpoint& listener, const Endpoint& portal) {
    const bool is_ipv4 = portal.address.find(':') == std::string::npos;
    return (portal.address.empty() || listener.address == portal.address ||
            listener.address == "::" || (listener.address == "0.0.0.0" && is_ipv4)) &&
           listener.port >= portal.port && listener.port - portal.port <= model::kMaxPortOffset;
}

class Checks {
  public:
    Checks(Role role, const Facts& facts)
        : role_(role), facts_(facts), uses_heads_(!has_native_multipath(module("nvme_core"))) {
        for (Need& need : needs_of(role)) {
            if (need.optional_for == "heads" && !uses_heads_)
                continue;
            // A host without native multipath has no other way to fail over.
            if (role == Role::host)
                need.optional_for.clear();
            (is_own(need.module) ? own_ : stock_).push_back(std::move(need));
        }
    }

    [[nodiscard]] std::vector<Finding> run(const std::vector<Endpoint>& portals) const;

  private:
    [[nodiscard]] const Module& module(const std::string& name) const {
        return facts_.modules.at(name);
    }
    [[nodiscard]] Finding kernel() const;
    [[nodiscard]] Finding stock_modules() const;
    [[nodiscard]] Finding own_module(const Need& need) const;
    [[nodiscard]] Finding loadability(const Need& need) const;
    [[nodiscard]] Finding modprobe() const;
    [[nodiscard]] Finding next_kernel() const;
    [[nodiscard]] std::string missing_btf(const std::string& user) const;
    [[nodiscard]] Finding btf() const;
    [[nodiscard]] Finding hooks() const;
    [[nodiscard]] Finding multipath() const;
    [[nodiscard]] Finding thin_tools() const;
    [[nodiscard]] Finding tls() const;
    [[nodiscard]] Finding ports(const Endpoint& portal) const;
    [[nodiscard]] Finding clock() const;
    [[nodiscard]] Finding host_nqn() const;

    const Role role_;
    const Facts& facts_;
    const bool uses_heads_;
    std::vector<Need> stock_;
    std::vector<Need> own_;
};

Level level_of(const Need& need) {
    return need.optional_for.empty() ? Level::failed : Level::warning;
}

Finding Checks::kernel() const {
    if (::strverscmp(facts_.release.c_str(), kOldestKernel) >= 0)
        return {"kernel", Level::ok, "Linux " + facts_.release};
    return {"kernel", own_.empty() ? Level::warning : Level::failed,
            fmt::format("Linux {} is older than {}", facts_.release, kOldestKernel),
            fmt::format("boot Linux {} or later", kOldestKernel)};
}

Finding Checks::stock_modules() const {
    Level level = Level::ok;
    std::vector<std::string> problems;
    for (const Need& need : stock_) {
        const Module& found = module(need.module);
        if (found.is_available() && found.load_error.empty())
            continue;
        level = std::max(level, level_of(need));
        problems.push_back(fmt::format(
            "{} {}{}", dashed(need.module),
            found.is_available() ? "does not load: " + found.load_error : "is missing",
            need.optional_for.empty() ? "" : " (needed for " + need.optional_for + ")"));
    }
    if (problems.empty())
        return {"kernel-modules", level, "all are built in, loaded or installed"};
    return {"kernel-modules", level, fmt::format("{}", fmt::join(problems, ", ")),
            how_to_install_stock(facts_.release)};
}

Finding Checks::own_module(const Need& need) const {
    const Module& found = module(need.module);
    const std::string name = dashed(need.module);
    const std::string install = how_to_install({need.module}, facts_.release, facts_.has_headers);
    if (!found.is_available())
        return {name, level_of(need), "not installed for kernel " + facts_.release, install};
    const std::string installed = found.file ? found.file->version : "";
    if (found.file && installed.empty()) {
        return {name, found.is_loaded ? Level::warning : level_of(need),
                "the installed file is damaged or unreadable", install};
    }
    const std::string version = found.is_loaded ? found.loaded_version : installed;
    const auto fits = [&](const std::string& one) {
        return need.module != "dm_dnvme" || sys::check_target_version(one).has_value();
    };
    const std::string reboot = "reboot this machine; put a node into maintenance first";
    if (!fits(installed)) {
        return {name, fits(version) ? Level::warning : Level::failed,
                fmt::format("the installed version {} is incompatible", installed),
                "install the dm-dnvme-dkms of this release of dnvme"};
    }
    if (!found.file) {
        return {name, fits(version) ? Level::warning : Level::failed,
                fmt::format("version {} is loaded, but no longer installed", version), install};
    }
    if (version != installed) {
        return {name, fits(version) ? Level::warning : Level::failed,
                fmt::format("version {} is loaded, but {} is installed", version, installed),
                reboot};
    }
    if (!found.load_error.empty()) {
        return {name, level_of(need), "does not load: " + found.load_error,
                facts_.signatures_enforced_by.empty()
                    ? "fix the cause that dmesg shows, or " + install
                    : fmt::format("{} is active: {}", facts_.signatures_enforced_by, kSign)};
    }
    return found.is_loaded ? Finding{name, Level::ok, fmt::format("version {} is loaded", version)}
                           : loadability(need);
}

/// For a module that is installed but not loaded.
Finding Checks::loadability(const Need& need) const {
    const sys::ModuleFile& file = *module(need.module).file;
    const std::string name = dashed(need.module);
    // A kernel with symbol versions may accept the module of another release.
    if (!file.release.empty() && file.release != facts_.release) {
        return {name, Level::warning, "was built for kernel " + file.release,
                fmt::format("{}; if it does not load, {}", kVerify,
                            how_to_install({need.module}, facts_.release, facts_.has_headers))};
    }
    const std::string& enforcer = facts_.signatures_enforced_by;
    if (enforcer.empty())
        return {name, Level::ok,
                fmt::format("version {} is installed; --load verifies it", file.version)};
    if (!file.is_signed) {
        return {name, level_of(need), fmt::format("not signed, but {} requires that", enforcer),
                kSign};
    }
    return {name, Level::warning, fmt::format("signed, but {} may not trust the key", enforcer),
            kVerify};
}

/// Hardening guides disable modules with lines such as "install dm_raid /bin/false".
Finding Checks::modprobe() const {
    Level level = Level::ok;
    std::vector<std::string> disabled;
    for (const auto* group : {&stock_, &own_}) {
        for (const Need& need : *group) {
            const Module& found = module(need.module);
            const auto words = split_words(found.file ? found.file->install_command : "");
            if (words.size() != 1 || !(words[0].ends_with("true") || words[0].ends_with("false")))
                continue;
            level = std::max(level, found.is_loaded ? Level::warning : level_of(need));
            disabled.push_back(dashed(need.module));
        }
    }
    if (disabled.empty())
        return {"modprobe", level, "no needed module is disabled"};
    return {"modprobe", level, fmt::format("modprobe.d disables {}", fmt::join(disabled, ", ")),
            "remove the 'install' line of each from the files in /etc/modprobe.d"};
}

Finding Checks::next_kernel() const {
    if (!facts_.newer)
        return {"next-kernel", Level::ok, "no newer kernel is installed"};
    const InstalledKernel& next = *facts_.newer;
    std::vector<std::string> missing;
    std::vector<std::string> own;
    for (const auto* group : {&stock_, &own_}) {
        for (const Need& need : *group) {
            if (next.modules.contains(need.module) || !module(need.module).is_available())
                continue;
            missing.push_back(dashed(need.module));
            if (group == &own_)
                own.push_back(need.module);
        }
    }
    if (missing.empty())
        return {"next-kernel", Level::ok, next.release + " has the same modules"};
    return {"next-kernel", Level::warning,
            fmt::format("{} lacks {}", next.release, fmt::join(missing, ", ")),
            "before you reboot, " + (own.size() < missing.size()
                                         ? how_to_install_stock(next.release)
                                         : how_to_install(own, next.release, next.has_headers))};
}

/// The BTF that the module @p user needs and the kernel lacks; empty if there is none. The BTF of
/// a module appears when it is loaded. Until then, that of any other module predicts it.
std::string Checks::missing_btf(const std::string& user) const {
    const std::string files = parameter(module(user), "btf");
    if (module(user).is_loaded || !files.empty())
        return "";
    if (!facts_.btf.contains("vmlinux"))
        return "vmlinux";
    std::string target = user == model::head_module ? "nvme_core" : "nvmet_tcp";
    const Module& found = module(target);
    const auto is_loaded_file = [](const auto& entry) {
        const Module& one = entry.second;
        return one.is_loaded && one.file && !one.file->is_builtin;
    };
    const bool is_predicted =
        facts_.btf.size() > 1 || std::ranges::none_of(facts_.modules, is_loaded_file);
    const bool is_there = found.is_loaded ? facts_.btf.contains(target) : is_predicted;
    return is_there || (found.file && found.file->is_builtin) ? "" : target;
}

Finding Checks::btf() const {
    for (const Need& need : own_) {
        if (const std::string& file = module(need.module).missing_btf_file; !file.empty()) {
            return {"btf", level_of(need), fmt::format("{} does not exist", file),
                    fmt::format("correct the option btf of {} in /etc/modprobe.d",
                                dashed(need.module))};
        }
        const std::string missing = need.module == "dm_dnvme" ? "" : missing_btf(need.module);
        if (missing.empty())
            continue;
        return {"btf", level_of(need),
                fmt::format("{} needs /sys/kernel/btf/{}", dashed(need.module), missing),
                "boot a kernel with CONFIG_DEBUG_INFO_BTF_MODULES, or name BTF files in the "
                "module's parameter btf"};
    }
    return {"btf", Level::ok, "type information is available"};
}

Finding Checks::hooks() const {
    if (facts_.ftrace_enabled.empty())
        return {"hooks", Level::failed, "the kernel lacks CONFIG_FUNCTION_TRACER", kOtherKernel};
    if (facts_.ftrace_enabled == "0") {
        return {"hooks", Level::failed, "ftrace is disabled",
                "run 'sysctl kernel.ftrace_enabled=1', and correct the setting in /etc/sysctl.d"};
    }
    const Module& user = module(model::command_module);
    if (user.is_loaded && parameter(user, "armed") == "Y")
        return {"hooks", Level::ok, "nvmet-mpath-ext is attached to nvmet"};
    if (!facts_.hook_points)
        return {"hooks", Level::ok, "ftrace is enabled; --load also checks the functions of nvmet"};
    for (const char* function : kHookedFunctions) {
        if (!facts_.hook_points->contains(function)) {
            return {"hooks", Level::failed, fmt::format("nvmet lacks the function {}", function),
                    fmt::format("update nvmet-mpath-ext-dkms, or {}", kOtherKernel)};
        }
    }
    if (user.is_loaded) {
        return {"hooks", Level::failed, "nvmet-mpath-ext is loaded, but not attached to nvmet",
                "fix the cause that dmesg shows, then run 'rmmod nvmet-mpath-ext'"};
    }
    return {"hooks", Level::ok, "ftrace is enabled, and nvmet has all hooked functions"};
}

Finding Checks::multipath() const {
    if (!uses_heads_ && is_configured_without_multipath(module("nvme_core"))) {
        return {"multipath", Level::warning, "nvme_core.multipath=N is configured, but Y is active",
                "update the initramfs and reboot"};
    }
    if (!uses_heads_) {
        return {"multipath", Level::ok,
                role_ == Role::host ? "nvme_core.multipath=Y: the kernel fails over, without heads"
                                    : "nvme_core.multipath=Y: remote legs are used without heads"};
    }
    if (role_ == Role::node)
        return {"multipath", Level::ok,
                "nvme_core.multipath=N: remote legs are used through heads"};
    const std::string enable = "set nvme_core.multipath=Y, update the initramfs and reboot";
    if (!module(model::head_module).is_available()) {
        return {"multipath", Level::failed,
                "nvme_core.multipath=N without nvme-mpath-ext: volumes cannot fail over",
                enable + "; or install that module and use heads"};
    }
    return {"multipath", Level::ok, "nvme_core.multipath=N: create a head for each volume"};
}

Finding Checks::thin_tools() const {
    if (facts_.has_thin_tools)
        return {"thin-tools", Level::ok, "thin-provisioning-tools is installed"};
    return {"thin-tools", Level::warning,
            "thin_check is missing: pools cannot be checked, nor snapshots measured or exported",
            "install thin-provisioning-tools (device-mapper-persistent-data on RHEL)"};
}

/// TLS is optional, so its absence is no warning.
Finding Checks::tls() const {
    const Module& driver = module(role_ == Role::node ? "nvmet_tcp" : "nvme_tcp");
    if (driver.file && !driver.file->is_builtin &&
        !driver.file->parameters.contains("tls_handshake_timeout"))
        return {"tls", Level::ok, "not available: the kernel has no TLS for NVMe/TCP"};
    return {"tls", Level::ok,
            facts_.no_tlshd.empty()
                ? "available: tlshd is running"
                : fmt::format("not available: {} (package ktls-utils)", facts_.no_tlshd)};
}

Finding Checks::ports(const Endpoint& portal) const {
    if (!portal.address.empty() && facts_.addresses &&
        !facts_.addresses->contains(portal.address)) {
        return {"ports", Level::failed, "no active interface has the address " + portal.address,
                "configure the address, or use another portal"};
    }
    std::set<std::uint32_t> busy;
    for (const Endpoint& listener : facts_.foreign_listeners) {
        if (overlaps(listener, portal))
            busy.insert(listener.port);
    }
    const std::string where = portal.address.empty() ? "" : " of " + portal.address;
    if (busy.contains(portal.port)) {
        return {"ports", Level::warning,
                fmt::format("other software listens on TCP port {}{}", portal.port, where),
                "stop it (see 'ss -ltnp' and other users of nvmet), or use another portal port"};
    }
    const std::string except =
        busy.empty() ? "" : fmt::format("; new exports skip {}", fmt::join(busy, ", "));
    return {"ports", Level::ok,
            fmt::format("TCP ports from {}{} are available{}", portal.port, where, except)};
}

Finding Checks::clock() const {
    if (facts_.is_clock_synchronized)
        return {"clock", Level::ok, "synchronized"};
    return {"clock", Level::warning, "not synchronized, so displayed times may be wrong",
            "run 'timedatectl set-ntp true', or install chrony"};
}

Finding Checks::host_nqn() const {
    if (model::check_nqn(facts_.host_nqn))
        return {"host-nqn", Level::ok, facts_.host_nqn};
    return {"host-nqn", Level::failed, "/etc/nvme/hostnqn contains no valid NQN",
            "install nvme-cli, and run 'nvme gen-hostnqn >/etc/nvme/hostnqn'"};
}

std::vector<Finding> Checks::run(const std::vector<Endpoint>& portals) const {
    std::vector<Finding> found{kernel(), stock_modules()};
    for (const Need& need : own_)
        found.push_back(own_module(need));
    found.insert(found.end(), {modprobe(), next_kernel()});
    if (!own_.empty())
        found.push_back(btf());
    if (role_ == Role::host) {
        found.insert(found.end(), {multipath(), tls(), host_nqn()});
        return found;
    }
    found.insert(found.end(), {hooks(), multipath(), thin_tools(), tls()});
    for (const Endpoint& portal : portals)
        found.push_back(ports(portal));
    found.push_back(clock());
    return found;
}

}  // namespace

std::vector<Finding> evaluate(Role role, const Facts& facts, const std::vector<Endpoint>& portals) {
    return Checks(role, facts).run(portals);
}

}  // namespace dnvme::preflight
