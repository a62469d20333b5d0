// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "base/result.h"
#include "keys/psk.h"

namespace dnvme::sys {

/// A keyring in which the kernel and tlshd find the keys for NVMe/TCP. Its keys outlive the
/// process. An object is valid only in the thread that opened it.
class PskKeyring {
  public:
    using Serial = std::int32_t;

    /// The kernel's keyring ".nvme", which hosts use. Errors: not_found (the kernel has no TLS for
    /// NVMe), and errors from the kernel.
    static Result<PskKeyring> of_kernel();
    /// The keyring "dnvme" inside ".nvme", whose keys all belong to the daemon. Errors: as
    /// of_kernel(); not_found also if it does not exist and @p may_create is false.
    static Result<PskKeyring> of_daemon(bool may_create);

    [[nodiscard]] Serial serial() const { return serial_; }
    /// Returns the keys by their identities. Errors: from the kernel.
    [[nodiscard]] Result<std::map<std::string, Serial>> list() const;
    /// Replaces a key with the same identity. Errors: from the kernel.
    [[nodiscard]] Status add(const keys::Psk& psk) const;
    /// Succeeds if there is no such key. Errors: from the kernel.
    [[nodiscard]] Status remove(const std::string& identity) const;

  private:
    explicit PskKeyring(Serial serial) : serial_(serial) {}

    Serial serial_;
};

}  // namespace dnvme::sys
