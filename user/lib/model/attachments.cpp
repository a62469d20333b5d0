// SPDX-License-Identifier: Apache-2.0
#include "model/attachments.h"

#include <algorithm>

#include "model/controllers.h"
#include "model/feature_level.h"
#include "model/names.h"

namespace dnvme::model {
namespace {

/// The limit of the entries for detached hosts.
constexpr int kMostFormerHosts = 32;

/// A host without an entry starts above every generation that it may have had.
void drop_oldest(v1::Volume& volume) {
    v1::Attachments& all = *volume.mutable_attachments();
    auto& entries = *all.mutable_entries();
    const auto oldest = std::ranges::find_if(entries, [&](const Attachment& entry) {
        return std::ranges::count(volume.hosts(), entry.host()) == 0;
    });
    if (oldest != entries.end() && entries.size() > kMostFormerHosts + volume.hosts_size()) {
        all.set_first_generation(std::max(all.first_generation(), oldest->generation() + 1));
        entries.erase(oldest);
    }
}

}  // namespace

bool records_attachments(const Cluster& cluster) {
    return feature_level(cluster.self) >= kHostViewLevel;
}

const Attachment& attachment_of(const v1::Volume& volume, const std::string& host_nqn) {
    const auto& entries = volume.attachments().entries();
    const auto found = std::ranges::find(entries, host_nqn, &Attachment::host_nqn);
    return found == entries.end() ? Attachment::default_instance() : *found;
}

Attachment& edit_attachment(v1::Volume& volume, const v1::Host& host) {
    auto& entries = *volume.mutable_attachments()->mutable_entries();
    const auto found = std::ranges::find(entries, host.nqn(), &Attachment::host_nqn);
    Attachment& entry = found == entries.end() ? *entries.Add() : *found;
    entry.set_host(host.name());
    entry.set_host_nqn(host.nqn());
    return entry;
}

std::uint32_t shown_nsid(const Attachment& attachment, std::uint32_t nsid) {
    return (nsid - 1 + attachment.generation() % kMaxNsid) % kMaxNsid + 1;
}

const std::string& frontend_for(const v1::Volume& volume, const Attachment& attachment) {
    return attachment.frontend().empty() ? volume.uuid() : attachment.frontend();
}

bool steers_hosts(const Cluster& cluster, const v1::Volume& volume) {
    return records_attachments(cluster) && is_active_active(volume) && !is_read_only(volume);
}

int count_steered(const Cluster& cluster, const v1::Volume& volume, const std::string& frontend) {
    return static_cast<int>(std::ranges::count_if(volume.hosts(), [&](const std::string& name) {
        const auto host = cluster.hosts.find(name);
        return host != cluster.hosts.end() &&
               frontend_for(volume, attachment_of(volume, host->second.nqn())) == frontend;
    }));
}

Attachment& note_attach(v1::Volume& volume, const v1::Host& host) {
    v1::Attachments& all = *volume.mutable_attachments();
    auto& entries = *all.mutable_entries();
    std::uint32_t generation = all.first_generation();
    if (const auto former = std::ranges::find(entries, host.nqn(), &Attachment::host_nqn);
        former != entries.end()) {
        generation = former->generation() + (all.last_host_nqn() == host.nqn() ? 0 : 1);
        entries.erase(former);
    }
    all.clear_last_host_nqn();
    Attachment& entry = edit_attachment(volume, host);
    entry.set_generation(generation);
    return entry;
}

void note_detach(v1::Volume& volume, const v1::Host& host) {
    edit_attachment(volume, host);
    volume.mutable_attachments()->set_last_host_nqn(volume.hosts().empty() ? host.nqn() : "");
    drop_oldest(volume);
}

void note_new_data(v1::Volume& volume) {
    if (volume.has_attachments())
        volume.mutable_attachments()->clear_last_host_nqn();
}

}  // namespace dnvme::model
