// SPDX-License-Identifier: Apache-2.0
#include "membership/node_files.h"

#include <filesystem>
#include <set>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <spdlog/spdlog.h>

#include "base/unix_time.h"
#include "base/uuid.h"
#include "base/whole_file.h"

namespace dnvme::daemon {

namespace {

constexpr const char* kStateFile = "/membership";
constexpr std::int64_t kAuthorityLifetimeS = pki::kDayS * 365 * 30;
constexpr std::int64_t kCertificateLifetimeS = pki::kDayS * 365;

Status write_if_changed(const std::string& path, const std::string& content) {
    const auto present = read_whole(path);
    return present && *present == content ? Status() : write_whole(path, content, IfThere::replace);
}

/// The key stays the same, so a reader never sees a certificate that does not match it.
Status renew(const std::string& path, const pki::Identity& issuer, const pki::Subject& subject,
             const std::string& key) {
    const auto present = read_whole(path).and_then(pki::inspect);
    // A certificate that expires too late was issued while the clock was ahead.
    const std::int64_t age_s = present ? subject.expires_unix_s - present->expires_unix_s : 0;
    if (present && age_s > -pki::kDayS && age_s < kCertificateLifetimeS * 2 / 3) {
        return {};
    }
    spdlog::info("issuing the certificate {}", path);
    return pki::sign(issuer, subject, key).and_then([&](const std::string& certificate) {
        return write_whole(path, certificate, IfThere::replace);
    });
}

Status remove_tree(const std::string& path) {
    std::error_code error;
    std::filesystem::remove_all(path, error);
    return error ? fail_errno(error.value(), "remove " + path) : Status();
}

}  // namespace

Result<pki::Identity> make_authority(const std::string& purpose) {
    return pki::issue({}, {.name = fmt::format("{} {}", purpose, make_uuid()),
                           .usage = pki::Usage::authority,
                           .expires_unix_s = unix_now() + kAuthorityLifetimeS});
}

std::string trusted_issuers(const v1::LocalMembership& state) {
    std::set<std::string> issuers{state.self().issuer()};
    for (const v1::Peer& peer : state.peers()) {
        issuers.insert(peer.issuer());
    }
    return fmt::format("{}", fmt::join(issuers, ""));
}

Result<std::optional<v1::LocalMembership>> NodeFiles::load() const {
    const auto bytes = read_whole(directory_ + kStateFile);
    if (!bytes && bytes.error().code() == Code::not_found) {
        return std::nullopt;
    }
    if (!bytes) {
        return pass(bytes.error());
    }
    v1::LocalMembership state;
    if (!state.ParseFromString(*bytes) || state.node_key().empty()) {
        return fail(Code::internal,
                    fmt::format("{}{} is damaged: move the directory away, and join the cluster "
                                "again with a token from 'dnvmectl cluster token --node'",
                                directory_, kStateFile));
    }
    return state;
}

Status NodeFiles::save(const v1::LocalMembership& state) const {
    std::error_code error;
    std::filesystem::create_directories(directory_, error);
    if (error) {
        return fail_errno(error.value(), "create " + directory_);
    }
    return write_whole(directory_ + kStateFile, state.SerializeAsString(), IfThere::replace)
        .and_then([&] { return refresh(state, unix_now()); });
}

Status NodeFiles::refresh(const v1::LocalMembership& state, std::int64_t now_unix_s) const {
    if (state.ca_certificate().empty()) {
        return {};
    }
    const pki::Subject for_etcd{.name = state.self().name(),
                                .usage = pki::Usage::server_and_client,
                                .expires_unix_s = now_unix_s + kCertificateLifetimeS,
                                .address = state.self().address()};
    pki::Subject for_api = for_etcd;
    for_api.usage = pki::Usage::server;
    for_api.dns_name = kApiServerName;
    const pki::Identity own{.certificate = state.self().issuer(), .key = state.issuer_key()};
    const pki::Identity ca{.certificate = state.ca_certificate(), .key = state.ca_private_key()};
    return write_if_changed(key(), state.node_key())
        .and_then([&] { return write_if_changed(api_authority(), ca.certificate); })
        .and_then([&] { return write_if_changed(etcd_trust(), trusted_issuers(state)); })
        .and_then([&] { return renew(etcd_certificate(), own, for_etcd, state.node_key()); })
        .and_then([&] { return renew(api_certificate(), ca, for_api, state.node_key()); });
}

Status NodeFiles::remove_etcd_data() const {
    return remove_tree(etcd_data());
}

Status NodeFiles::remove_all() const {
    return remove_tree(directory_);
}

}  // namespace dnvme::daemon
