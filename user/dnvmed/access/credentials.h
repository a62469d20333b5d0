// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "health/health_checks.h"
#include "membership/membership.h"
#include "model/cluster.h"

/// The credentials and join tokens of a cluster. See access.proto. These functions wait for the
/// store, so the state thread must not call them.
namespace dnvme::daemon {

Result<v1::IssuedCredential> create_credential(Membership& membership,
                                               const model::Cluster& cluster,
                                               const v1::CreateCredentialRequest& request);
Result<v1::Token> create_token(Membership& membership, const v1::CreateTokenRequest& request);
Result<v1::CredentialList> list_credentials(Membership& membership);
Result<v1::Credential> revoke_credential(Membership& membership,
                                         const v1::RevokeCredentialRequest& request);
/// Consumes the join token named @p token and trusts @p peer, in one transaction.
Result<v1::Admission> admit_node(Membership& membership, const store::Statuses& statuses,
                                 const std::string& token, const v1::Peer& peer);

/// Checks the name, the address and the port. Pure. Errors: invalid.
Status check_peer(const v1::Peer& peer);

/// Warns during the last third of a credential's lifetime, for at most 30 days before it expires,
/// and afterwards. Pure.
health::Problems expiring_credentials(const AccessRecords& records, std::int64_t now_unix_s);

}  // namespace dnvme::daemon
