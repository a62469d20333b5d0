// SPDX-License-Identifier: Apache-2.0
#include <gmock/gmock.h>

#include "access/credentials.h"
#include "access/token.h"
#include "base/unix_time.h"
#include "base/uuid.h"
#include "base/whole_file.h"

namespace dnvme::daemon {
namespace {

TEST(CertificatesTest, NodeCertificatesAreRenewedWithAThirdOfTheirLifetimeLeft) {
    const NodeFiles files(testing::TempDir() + "dnvme-" + make_uuid());
    const pki::Identity ca = make_authority("test").value();
    v1::LocalMembership state;
    state.mutable_self()->set_name("n1");
    state.mutable_self()->set_address("2001:db8::1");
    state.mutable_self()->set_issuer(ca.certificate);
    state.set_issuer_key(ca.key);
    state.set_ca_certificate(ca.certificate);
    state.set_ca_private_key(ca.key);
    state.set_node_key(pki::make_key().value());
    const std::int64_t start = unix_now();
    ASSERT_TRUE(files.save(state));
    const auto expiry_seen_on = [&](std::int64_t day) {
        EXPECT_TRUE(files.refresh(state, start + day * pki::kDayS));
        std::vector<std::int64_t> days;
        for (const std::string& path : {files.api_certificate(), files.etcd_certificate()}) {
            const auto details = read_whole(path).and_then(pki::inspect);
            days.push_back((details.value().expires_unix_s - start) / pki::kDayS);
        }
        return days;
    };
    EXPECT_THAT(expiry_seen_on(240), testing::Each(365));
    EXPECT_THAT(expiry_seen_on(250), testing::Each(615));
    EXPECT_THAT(expiry_seen_on(0), testing::Each(365)) << "the clock was corrected";
    EXPECT_TRUE(files.remove_all());
}

TEST(CertificatesTest, TruncatedTokenIsRejected) {
    const pki::Identity ca = make_authority("test").value();
    const pki::Identity own = pki::issue(ca, {.name = "join-1", .expires_unix_s = 1}).value();
    v1::ClientContext context;
    context.add_endpoints("192.0.2.10:4419");
    context.set_ca_certificate(ca.certificate);
    context.set_certificate(own.certificate);
    context.set_private_key(own.key);
    const std::string token = encode_token(context).value();
    EXPECT_EQ(decode_token(token).value().SerializeAsString(), context.SerializeAsString());
    for (std::size_t length = 0; length < token.size(); length++) {
        EXPECT_FALSE(decode_token(token.substr(0, length))) << length;
    }
}

TEST(CertificatesTest, WarningBeginsThirtyDaysBeforeExpiry) {
    AccessRecords records;
    v1::Credential& credential = *records.credentials["csi"].mutable_credential();
    credential.set_expires_unix_s(365 * pki::kDayS);
    EXPECT_THAT(expiring_credentials(records, 334 * pki::kDayS), testing::IsEmpty());
    EXPECT_THAT(expiring_credentials(records, 335 * pki::kDayS), testing::SizeIs(1));
    credential.set_role(v1::ACCESS_ROLE_JOIN);
    EXPECT_THAT(expiring_credentials(records, 400 * pki::kDayS), testing::IsEmpty());
}

}  // namespace
}  // namespace dnvme::daemon
