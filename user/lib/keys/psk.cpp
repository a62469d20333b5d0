// SPDX-License-Identifier: Apache-2.0
#include "keys/psk.h"

#include <string_view>
#include <vector>

#include <absl/strings/escaping.h>
#include <fmt/format.h>

#include "base/words.h"
#include "keys/cipher.h"

namespace dnvme::keys {
namespace {

Secret configured_key(const Secret& dhchap_secret) {
    return derive(dhchap_secret, "dnvme tls psk");
}

std::string with_length(std::string_view text) {
    return static_cast<char>(text.size()) + std::string(text);
}

/// HKDF-Extract without a salt, then HKDF-Expand-Label (RFC 8446, 7.1). The output is a single
/// block, so each step is one HMAC.
Secret expand_label(const Secret& key, std::string_view label, std::string_view context,
                    PskLabels labels) {
    constexpr char kLength = kKeyBytes;
    const std::string full_label = fmt::format("tls13 {}", label);
    const std::string info =
        labels == PskLabels::rfc8446
            ? std::string{'\0', kLength} + with_length(full_label) + with_length(context)
            : std::string{kLength, '\0'} + full_label + std::string(context);
    return derive(derive(Secret(std::string(kKeyBytes, '\0')), key.reveal()), info + '\1');
}

}  // namespace

Secret configured_psk(const Secret& dhchap_secret) {
    return printable_key("NVMeTLSkey-1:01", configured_key(dhchap_secret));
}

Psk derive_psk(const Secret& dhchap_secret, const std::string& host_nqn,
               const std::string& subsystem_nqn, PskLabels labels) {
    const Secret retained =
        expand_label(configured_key(dhchap_secret), "HostNQN", host_nqn, labels);
    const std::string digest = absl::Base64Escape(
        derive(retained, fmt::format("{} {} NVMe-over-Fabrics", host_nqn, subsystem_nqn)).reveal());
    return {.identity = psk_identity_prefix(host_nqn, subsystem_nqn) + digest,
            .key = expand_label(retained, "nvme-tls-psk", "01 " + digest, labels)};
}

std::string psk_identity_prefix(const std::string& host_nqn, const std::string& subsystem_nqn) {
    return fmt::format("NVMe1R01 {} {} ", host_nqn, subsystem_nqn);
}

std::string describe_psk(const std::string& identity) {
    const std::vector<std::string> words = split_words(identity);
    return words.size() < 3 ? identity : fmt::format("{} for {}", words[1], words[2]);
}

}  // namespace dnvme::keys
