// SPDX-License-Identifier: Apache-2.0
#include "keys/psk.h"

#include <absl/strings/escaping.h>
#include <gtest/gtest.h>

namespace dnvme::keys {
namespace {

const std::string kPskHost = "nqn.2014-08.org.nvmexpress:uuid:11111111-1111-4111-8111-111111111111";
const std::string kPskSubsystem =
    "nqn.2014-08.org.nvmexpress:uuid:22222222-2222-4222-8222-222222222222";

TEST(Psk, TheConfiguredKeyHasTheInterchangeFormat) {
    EXPECT_EQ(configured_psk(Secret("secret")).reveal(),
              "NVMeTLSkey-1:01:j8OG0PqhWFbbbuwxka+OyBaxhxrkLy+4gettS3tyReLvJCvE:");
}

// The guest test TlsTest connects with the key that nvme-cli 2.13 derives.
TEST(Psk, OldLabelsGiveTheKeyOfDebian13) {
    const Psk psk = derive_psk(Secret("secret"), kPskHost, kPskSubsystem, PskLabels::old_libnvme);
    EXPECT_EQ(psk.identity, "NVMe1R01 " + kPskHost + " " + kPskSubsystem +
                                " C4e587vWMG8fScHoAqWxkcYkLo50u0TIxCoL3hCh0SY=");
    EXPECT_EQ(absl::BytesToHexString(psk.key.reveal()),
              "3b8e28a915d84748d74a3ee0e502ddacbf88e8768983ae89507b0df55820556c");
}

// `openssl kdf` with TLS13-KDF gives the same key.
TEST(Psk, StandardLabelsGiveAnotherKeyWithAnotherIdentity) {
    const Psk psk = derive_psk(Secret("secret"), kPskHost, kPskSubsystem);
    EXPECT_EQ(psk.identity, psk_identity_prefix(kPskHost, kPskSubsystem) +
                                "nKyQauLcxbzlquS3n+hvD/B+oMCnU4FwkbZZDOP3pgc=");
    EXPECT_EQ(absl::BytesToHexString(psk.key.reveal()),
              "bc4039110fc477201f4d0aefbcde528c1334e7e6a5c3de6c25c431767532118f");
}

}  // namespace
}  // namespace dnvme::keys
