// SPDX-License-Identifier: Apache-2.0
#include "sys/tls/psk_keyring.h"

#include <atomic>
#include <cerrno>
#include <cstdlib>
#include <memory>
#include <span>
#include <string_view>

#include <keyutils.h>

#include "sys/os/kernel_error.h"

namespace dnvme::sys {
namespace {

constexpr auto kKeyringType = "keyring";
constexpr auto kPskType = "psk";
constexpr auto kKernelKeyring = ".nvme";
constexpr auto kDaemonKeyring = "dnvme";

using Allocated = std::unique_ptr<void, decltype(&std::free)>;

/// Empty unless @p key is a PSK.
std::string psk_identity_of(key_serial_t key) {
    char* buffer = nullptr;
    if (::keyctl_describe_alloc(key, &buffer) < 0)
        return "";
    const Allocated owner(buffer, &std::free);
    std::string_view text(buffer);  // TYPE;UID;GID;PERMISSIONS;DESCRIPTION
    if (text.substr(0, text.find(';')) != kPskType)
        return "";
    for (int field = 0; field < 4; field++)
        text.remove_prefix(text.find(';') + 1);
    return std::string(text);
}

}  // namespace

/// Only a thread that possesses a key may remove it. The link makes this thread the possessor of
/// everything in the keyring.
Result<PskKeyring> PskKeyring::of_kernel() {
    static std::atomic<key_serial_t> known{0};
    if (const key_serial_t last = known;
        last > 0 && ::keyctl_link(last, KEY_SPEC_THREAD_KEYRING) == 0)
        return PskKeyring(last);
    const key_serial_t found = ::find_key_by_type_and_desc(kKeyringType, kKernelKeyring, 0);
    if (found < 0)
        return fail(Code::not_found, "the kernel has no keyring for NVMe/TCP with TLS");
    if (::keyctl_link(found, KEY_SPEC_THREAD_KEYRING) < 0)
        return refused(errno, "open the keyring .nvme");
    known = found;
    return PskKeyring(found);
}

Result<PskKeyring> PskKeyring::of_daemon(bool may_create) {
    const auto parent = of_kernel();
    if (!parent)
        return pass(parent.error());
    if (const auto found = ::keyctl_search(parent->serial_, kKeyringType, kDaemonKeyring, 0);
        found >= 0)
        return PskKeyring(static_cast<Serial>(found));
    if (errno != ENOKEY)
        return refused(errno, "search the keyring .nvme");
    if (!may_create)
        return fail(Code::not_found, "the daemon has no TLS keys");
    // Newer kernels pass the keyring of a connection to tlshd, which must be able to link it.
    const key_serial_t made = ::add_key(kKeyringType, kDaemonKeyring, nullptr, 0, parent->serial_);
    if (made < 0 || ::keyctl_setperm(made, KEY_POS_ALL | KEY_USR_ALL) < 0)
        return refused(errno, "create the keyring for TLS keys");
    return PskKeyring(made);
}

Result<std::map<std::string, PskKeyring::Serial>> PskKeyring::list() const {
    void* buffer = nullptr;
    const auto bytes = ::keyctl_read_alloc(serial_, &buffer);
    if (bytes < 0)
        return refused(errno, "list the TLS keys");
    const Allocated owner(buffer, &std::free);
    std::map<std::string, Serial> found;
    for (const key_serial_t key :
         std::span(static_cast<const key_serial_t*>(buffer),
                   static_cast<std::size_t>(bytes) / sizeof(key_serial_t))) {
        if (std::string identity = psk_identity_of(key); !identity.empty())
            found[std::move(identity)] = key;
    }
    return found;
}

Status PskKeyring::add(const keys::Psk& psk) const {
    const std::string& key = psk.key.reveal();
    if (::add_key(kPskType, psk.identity.c_str(), key.data(), key.size(), serial_) < 0)
        return refused(errno, "add a TLS key to the keyring");
    return {};
}

/// The kernel erases a key as soon as nothing refers to it.
Status PskKeyring::remove(const std::string& identity) const {
    const auto key = ::keyctl_search(serial_, kPskType, identity.c_str(), 0);
    if (key < 0 ? errno != ENOKEY
                : ::keyctl_unlink(static_cast<Serial>(key), serial_) < 0 && errno != ENOENT)
        return refused(errno, "remove a TLS key from the keyring");
    return {};
}

}  // namespace dnvme::sys
