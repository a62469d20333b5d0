// SPDX-License-Identifier: Apache-2.0
#include "operations/tls.h"

#include <algorithm>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "model/find_uuid.h"
#include "model/leg_sets.h"
#include "model/multi_active.h"
#include "model/tls.h"

namespace dnvme::daemon {

namespace {

/// Whether a volume other than @p changed needs TLS on the leg set of @p part.
bool has_other_user_of_tls(const model::Cluster& cluster, const v1::Volume& part,
                           const v1::Volume& changed) {
    return std::ranges::any_of(
        model::volumes_on(cluster, model::leg_set_of(part)), [&](const v1::Volume* other) {
            const auto whole = cluster.volumes.find(model::name_of_whole(*other));
            return whole != cluster.volumes.end() && whole->first != changed.name() &&
                   whole->second.tls_hosts();
        });
}

}  // namespace

Status check_tls_nodes(const model::Cluster& cluster, const std::vector<Edit>& edits) {
    if (nodes_without_tls(cluster).empty()) {
        return {};
    }
    const auto uses_tls = [&](const Edit& edit) {
        const auto* volume = std::get_if<v1::Volume>(&edit);
        return volume != nullptr && (volume->tls_hosts() || model::has_tls_between_nodes(*volume) ||
                                     volume->has_frontend_of());
    };
    if (std::ranges::none_of(edits, uses_tls)) {
        return {};
    }
    model::Cluster after = cluster;
    for (const Edit& edit : edits) {
        if (const auto* volume = std::get_if<v1::Volume>(&edit)) {
            after.volumes[volume->name()] = *volume;
        }
    }
    const model::Topology old_topology(cluster);
    const model::Topology topology(after);
    for (const auto& [name, volume] : after.volumes) {
        for (const std::string& node : model::nodes_with_tls(after, topology, volume)) {
            const std::string why = model::why_no_tls(cluster, node);
            const v1::Volume* old =
                why.empty() ? nullptr : model::find_uuid(cluster.volumes, volume.uuid());
            if (!why.empty() &&
                (old == nullptr ||
                 !model::nodes_with_tls(cluster, old_topology, *old).contains(node))) {
                return fail(Code::precondition,
                            fmt::format("node '{}' cannot use TLS: {}; see 'dnvmectl node check' "
                                        "on that node",
                                        node, why));
            }
        }
    }
    return {};
}

std::string nodes_without_tls(const model::Cluster& cluster) {
    std::vector<std::string> reasons;
    for (const auto& [name, node] : cluster.nodes) {
        if (const std::string why = model::why_no_tls(cluster, name); !why.empty()) {
            reasons.push_back(fmt::format("node '{}' cannot use TLS: {}", name, why));
        }
    }
    return fmt::format("{}", fmt::join(reasons, "; "));
}

Status set_tls(const model::Cluster& cluster, v1::Tls tls, v1::Volume& volume, Intent& intent) {
    if (is_for_nodes(tls) != model::has_tls_between_nodes(volume)) {
        return fail(
            Code::invalid,
            fmt::format("TLS between nodes is fixed when a volume is created: for '{}', "
                        "use --tls {}",
                        volume.name(), is_for_nodes(tls) ? "hosts or none" : "all or nodes"));
    }
    if (is_for_hosts(tls) != volume.tls_hosts() && !volume.hosts().empty()) {
        return fail(
            Code::precondition,
            fmt::format("TLS cannot change while volume '{}' is attached: detach it from {}",
                        volume.name(), fmt::join(volume.hosts(), ", ")));
    }
    volume.set_tls_hosts(is_for_hosts(tls));
    const auto update_rules = [&](v1::Volume& part) {
        part.mutable_placement()->set_needs_tls(tls != v1::TLS_NONE ||
                                                has_other_user_of_tls(cluster, part, volume));
    };
    if (!model::is_multi_active(volume)) {
        update_rules(volume);
    }
    for (const v1::Volume* leg : model::legs_of(cluster, volume)) {
        update_rules(std::get<v1::Volume>(intent.edits.emplace_back(*leg)));
    }
    return {};
}

}  // namespace dnvme::daemon
