// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "keys/secret.h"

/// Pre-shared keys for NVMe/TCP with TLS. See the NVMe/TCP transport specification, "TLS PSK and
/// PSK Identity Derivation", and Documentation/internals/keys.md.
namespace dnvme::keys {

/// The key of one host for one subsystem, in the form that the kernel's keyring holds.
struct Psk {
    /// "NVMe1R01 HOST_NQN SUBSYSTEM_NQN DIGEST". Each key has its own identity. It is not secret.
    std::string identity;
    Secret key;
};

/// The encoding of the labels in the key derivation.
enum class PskLabels {
    rfc8446,
    /// Without length prefixes, as in libnvme before 1.16 and therefore in Debian 13's nvme-cli.
    old_libnvme,
};

/// Returns the configured PSK that belongs to a DH-HMAC-CHAP secret, in the interchange format
/// "NVMeTLSkey-1:01:...:".
Secret configured_psk(const Secret& dhchap_secret);

/// Derives a key from the configured PSK of @p dhchap_secret, with SHA-256. @p host_nqn is a valid
/// NQN, and so has at most 223 bytes.
Psk derive_psk(const Secret& dhchap_secret, const std::string& host_nqn,
               const std::string& subsystem_nqn, PskLabels labels = PskLabels::rfc8446);

/// The start of the identities of all keys of this host for this subsystem.
std::string psk_identity_prefix(const std::string& host_nqn, const std::string& subsystem_nqn);

/// Returns the host NQN and the subsystem NQN in @p identity, for messages.
std::string describe_psk(const std::string& identity);

}  // namespace dnvme::keys
