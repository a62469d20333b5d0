// SPDX-License-Identifier: Apache-2.0
#include "sys/os/modules.h"

#include <algorithm>
#include <cerrno>
#include <memory>

#include <fmt/format.h>
#include <libkmod.h>
#include <linux/dm-dnvme.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "base/word_reader.h"
#include "base/words.h"
#include "sys/os/kernel_error.h"
#include "sys/os/text_file.h"

namespace dnvme::sys {
namespace {

constexpr std::string_view kTargetModule = "dm_dnvme";
/// The version of release 0.1.0, whose modules stay loaded until a node reboots. The feature level
/// keeps later functions unused until then.
constexpr unsigned kLeastTargetMinor = 11;

struct FreeContext {
    void operator()(kmod_ctx* context) const { kmod_unref(context); }
};
struct FreeModule {
    void operator()(kmod_module* module) const { kmod_module_unref(module); }
};
struct FreeList {
    void operator()(kmod_list* list) const { kmod_module_unref_list(list); }
};
using Context = std::unique_ptr<kmod_ctx, FreeContext>;
using Module = std::unique_ptr<kmod_module, FreeModule>;
using List = std::unique_ptr<kmod_list, FreeList>;

/// @p configured enables modprobe.d. @p directory has the modules; null selects the running kernel.
Context open_kmod(bool configured, const char* directory = nullptr) {
    const char* const none = nullptr;
    Context context(kmod_new(directory, configured ? nullptr : &none));
    if (context)
        kmod_set_log_fn(
            context.get(), [](void*, int, const char*, int, const char*, const char*, va_list) {},
            nullptr);
    return context;
}

tl::unexpected<Error> missing(const std::string& module) {
    const std::string package = dkms_package(module);
    return fail(Code::not_found,
                fmt::format("module {} is missing for kernel {}: {}", module, kernel_release(),
                            package.empty() ? "install the modules package of this kernel"
                                            : "install the headers of this kernel and package " +
                                                  package + ", or run 'dkms autoinstall'"));
}

ModuleFile read_file(const kmod_module* module) {
    ModuleFile file;
    kmod_list* fields = nullptr;
    kmod_module_get_info(module, &fields);
    kmod_list* field = nullptr;
    kmod_list_foreach(field, fields) {
        const std::string_view key = kmod_module_info_get_key(field);
        const std::string value = kmod_module_info_get_value(field);
        if (key == "version")
            file.version = value;
        else if (key == "vermagic")
            file.release = value.substr(0, value.find(' '));
        else if (key == "parmtype")
            file.parameters.insert(value.substr(0, value.find(':')));
        file.is_signed |= key == "sig_id";
    }
    kmod_module_info_free_list(fields);
    const char* options = kmod_module_get_options(module);
    file.options = options == nullptr ? "" : options;
    const char* command = kmod_module_get_install_commands(module);
    file.install_command = command == nullptr ? "" : command;
    return file;
}

tl::unexpected<Error> not_loaded(int error, const std::string& module) {
    const Error why =
        refused(error, fmt::format("load module {} into kernel {}", module, kernel_release()))
            .value();
    return tl::unexpected(Error(
        why.code(), why.message() + ": run 'dnvmectl node check --load' there", why.sys_errno()));
}

Status insert(kmod_list* found, const std::string& module) {
    kmod_list* item = nullptr;
    kmod_list_foreach(item, found) {
        const Module each(kmod_module_get_module(item));
        if (kmod_module_get_name(each.get()) == kTargetModule) {
            if (Status fits = check_target_version(read_file(each.get()).version); !fits)
                return fits;
        }
        const int error =
            kmod_module_probe_insert_module(each.get(), 0, nullptr, nullptr, nullptr, nullptr);
        if (error == -ENOENT &&
            !find_module("/lib/modules/" + kernel_release(), module_name(module)))
            return missing(module);
        if (error < 0)
            return not_loaded(-error, module);
    }
    return {};
}

/// Cached, because they cannot change while the kernel runs.
const std::set<std::string>& builtin_modules() {
    static const std::set<std::string> names =
        parse_builtin(text_of("/lib/modules/" + kernel_release() + "/modules.builtin"));
    return names;
}

}  // namespace

std::string kernel_release() {
    utsname names{};
    ::uname(&names);
    return names.release;
}

Status check_target_version(const std::string& version) {
    std::string numbers = version;
    std::ranges::replace(numbers, '.', ' ');
    WordReader words(numbers);
    if (version.empty() || (words.number<unsigned>() == DNVME_VERSION_MAJOR &&
                            words.number<unsigned>() >= kLeastTargetMinor))
        return {};
    return fail(
        Code::precondition,
        fmt::format("dm-dnvme has version {0}, and this dnvmed needs {1}.{2} or a later {1}.x: "
                    "install the dm-dnvme-dkms of its release, and reboot if the old one is loaded",
                    version, DNVME_VERSION_MAJOR, kLeastTargetMinor));
}

std::string module_name(std::string_view name) {
    std::string underscored(name);
    std::replace(underscored.begin(), underscored.end(), '-', '_');
    return underscored;
}

std::set<std::string> parse_builtin(std::string_view text) {
    constexpr std::string_view kSuffix = ".ko";
    std::set<std::string> names;
    for (const std::string& path : split_words(text)) {
        if (!path.ends_with(kSuffix))
            continue;
        const std::size_t begin = path.rfind('/') + 1;  // 0 if there is no '/'
        names.insert(module_name(path.substr(begin, path.size() - kSuffix.size() - begin)));
    }
    return names;
}

std::string dkms_package(std::string_view module) {
    std::string name(module);
    std::ranges::replace(name, '_', '-');
    return name == "dm-dnvme" || name.ends_with("-mpath-ext") ? name + "-dkms" : "";
}

std::optional<ModuleFile> find_module(const std::string& directory, const std::string& module) {
    if (parse_builtin(text_of(directory + "/modules.builtin")).contains(module))
        return ModuleFile{.is_builtin = true};
    const Context context = open_kmod(true, directory.c_str());
    kmod_module* raw = nullptr;
    if (!context || kmod_module_new_from_name(context.get(), module.c_str(), &raw) < 0)
        return std::nullopt;
    const Module found(raw);
    const char* path = kmod_module_get_path(found.get());
    if (path == nullptr || ::access(path, F_OK) != 0)
        return std::nullopt;
    return read_file(found.get());
}

Status load_module(const std::string& module) {
    const Context context = open_kmod(true);
    if (!context)
        return refused(ENOMEM, "open libkmod");
    kmod_list* raw = nullptr;
    const int error = kmod_module_new_from_lookup(context.get(), module.c_str(), &raw);
    const List found(raw);
    if (error < 0)
        return refused(-error, "look up module " + module);
    return found ? insert(found.get(), module) : Status(missing(module));
}

Result<std::set<std::string>> loaded_modules() {
    thread_local const Context context = open_kmod(false);  // cached: opening it reads files
    kmod_list* raw = nullptr;
    const int error = context ? kmod_module_new_from_loaded(context.get(), &raw) : -ENOMEM;
    const List loaded(raw);
    if (error < 0)
        return refused(-error, "list modules");
    std::set<std::string> names = builtin_modules();
    kmod_list* item = nullptr;
    kmod_list_foreach(item, loaded.get()) {
        const Module each(kmod_module_get_module(item));
        names.insert(module_name(kmod_module_get_name(each.get())));
    }
    return names;
}

}  // namespace dnvme::sys
