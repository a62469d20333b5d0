// SPDX-License-Identifier: Apache-2.0
#include "csi/provisioning.h"

#include <algorithm>
#include <numeric>

#include <fmt/format.h>

#include "base/uuid.h"

namespace dnvme::csi {

namespace {

/// The id of the volume or snapshot from which a volume was created.
constexpr auto kSourceLabel = "csi/source";
/// The request id of the creation. A repeated call uses it to wait for the outcome.
constexpr auto kRequestLabel = "csi/request";

constexpr std::uint64_t kUsualBytes = 1 << 30;
/// mkfs.xfs refuses smaller devices.
constexpr std::uint64_t kSmallestXfs = 300 << 20;

const std::string& source_id(const spec::CreateVolumeRequest& request) {
    const spec::VolumeContentSource& source = request.volume_content_source();
    return source.has_snapshot() ? source.snapshot().snapshot_id() : source.volume().volume_id();
}

/// The sites that the orchestrator accepts, best first.
std::vector<std::string> requested_sites(const spec::CreateVolumeRequest& request) {
    std::vector<std::string> sites;
    const auto& requirements = request.accessibility_requirements();
    for (const auto* topologies : {&requirements.preferred(), &requirements.requisite()}) {
        for (const spec::Topology& topology : *topologies) {
            if (topology.segments().contains(kSiteKey)) {
                sites.push_back(topology.segments().at(kSiteKey));
            }
        }
    }
    return sites;
}

Status apply_site(Cluster& cluster, const std::vector<std::string>& sites, SitePolicy policy,
                  v1::CreateVolumeRequest& create) {
    if (policy == SitePolicy::strict && sites.empty()) {
        return fail(
            Code::invalid,
            fmt::format("topology=strict needs a request with the topology key {}", kSiteKey));
    }
    if (policy == SitePolicy::ignore || sites.empty()) {
        return {};
    }
    const auto nodes = cluster.list_all(&Client::Stub::ListNodes);
    if (!nodes) {
        return pass(nodes.error());
    }
    const auto site = std::ranges::find_if(sites, [&](const std::string& name) {
        return std::ranges::any_of(nodes->nodes(), [&](const auto& view) {
            return label_of(view.node(), "site") == name;
        });
    });
    if (site == sites.end()) {
        return policy == SitePolicy::prefer
                   ? Status()
                   : fail(Code::no_space,
                          fmt::format("no node of dnvme has the label site={}: set it, or change "
                                      "the parameter topology",
                                      sites.front()));
    }
    create.mutable_placement()->set_preferred_site(*site);
    if (policy == SitePolicy::strict) {
        create.mutable_placement()->add_rules("site=" + *site);
        (*create.mutable_labels())[kSiteLabel] = *site;
    }
    return {};
}

/// Returns the size of a clone.
Result<std::uint64_t> apply_source(Cluster& cluster, const spec::CreateVolumeRequest& request,
                                   bool independent, v1::CreateVolumeRequest& create) {
    create.set_source(source_id(request));
    (*create.mutable_labels())[kSourceLabel] = create.source();
    std::uint64_t bytes = 0;
    const auto volume =
        request.volume_content_source().has_snapshot()
            ? cluster.find_snapshot(create.source()).and_then([&](const v1::SnapshotView& view) {
                  bytes = view.snapshot().size_bytes();
                  return cluster.find_record(view.snapshot().volume_uuid());
              })
            : cluster.find_volume(create.source());
    if (auto adapted = volume.and_then(
            [&](const auto& view) { return adapt_to_source(create, view, independent); });
        !adapted) {
        return pass(adapted.error());
    }
    const v1::VolumeInfo& info = volume->volume();
    bytes = bytes == 0 ? info.size_bytes() : bytes;
    return choose_size(request.capacity_range(),
                       std::lcm(size_unit(info.legs_size(), info.chunk_bytes()),
                                size_unit(create.legs(), info.chunk_bytes())),
                       bytes, bytes);
}

Result<v1::CreateVolumeRequest> translate(Cluster& cluster,
                                          const spec::CreateVolumeRequest& request,
                                          const VolumeClass& wanted,
                                          const std::string& request_id) {
    v1::CreateVolumeRequest create = wanted.request;
    create.set_name(object_name(request.name()));
    create.set_request_id(request_id);
    (*create.mutable_labels())[kRequestLabel] = request_id;
    (*create.mutable_labels())[kClassLabel] = wanted.fingerprint;
    const bool has_xfs = std::ranges::any_of(request.volume_capabilities(), [](const auto& one) {
        return one.mount().fs_type() == "xfs";
    });
    return apply_site(cluster, requested_sites(request), wanted.site_policy, create)
        .and_then([&] {
            return request.has_volume_content_source()
                       ? apply_source(cluster, request, wanted.independent_clones, create)
                       : choose_size(request.capacity_range(), size_unit(create.legs(), 0),
                                     has_xfs ? kSmallestXfs : 0, kUsualBytes);
        })
        .map([&](std::uint64_t size) {
            create.set_size_bytes(size);
            return create;
        });
}

Status check_same(const v1::VolumeInfo& volume, const spec::CreateVolumeRequest& request,
                  const VolumeClass& wanted) {
    if (volume.deleting()) {
        return fail(Code::conflict, "a volume of this name is being deleted: try again");
    }
    const spec::CapacityRange& range = request.capacity_range();
    const std::vector<std::string> sites = requested_sites(request);
    const std::string site = label_of(volume, kSiteLabel);
    if (label_of(volume, kClassLabel) != wanted.fingerprint ||
        label_of(volume, kSourceLabel) != source_id(request) ||
        (!site.empty() && !sites.empty() && std::ranges::count(sites, site) == 0) ||
        std::cmp_less(volume.size_bytes(), range.required_bytes()) ||
        (range.limit_bytes() != 0 && std::cmp_greater(volume.size_bytes(), range.limit_bytes()))) {
        return fail(
            Code::exists,
            fmt::format(
                "volume '{}' exists with another size, source or parameters: use another name",
                volume.name()));
    }
    return {};
}

/// Replays the request that created the volume, because that request may still be running in dnvmed
/// and may be rolled back. The cluster rejects a replay after an hour or with other arguments. The
/// result then depends on the state of the volume.
Result<v1::VolumeView> await_existing(Cluster& cluster, const spec::CreateVolumeRequest& request,
                                      const VolumeClass& wanted, const v1::VolumeInfo& volume) {
    const auto replayed = translate(cluster, request, wanted, label_of(volume, kRequestLabel))
                              .and_then([&](const auto& create) {
                                  return cluster.change(&Client::Stub::CreateVolume, create);
                              });
    if (replayed) {
        return replayed->volume();
    }
    auto now = cluster.find_volume(volume.uuid());
    if (replayed.error().code() == Code::conflict || !now || now->health() == v1::HEALTH_DOWN) {
        return fail(Code::conflict,
                    "the volume is not ready: try again: " + replayed.error().message());
    }
    return now;
}

}  // namespace

Result<v1::VolumeView> provision(Cluster& cluster, const spec::CreateVolumeRequest& request) {
    const auto wanted =
        require({{"name", !request.name().empty()},
                 {"volume_capabilities", !request.volume_capabilities().empty()}})
            .and_then([&] { return check_capabilities(request.volume_capabilities()); })
            .and_then([&] { return parse_volume_class(request.parameters()); });
    if (!wanted) {
        return pass(wanted.error());
    }
    if (!request.changeable_parameters().empty()) {
        return fail(Code::invalid,
                    "mutable parameters are not supported: omit the VolumeAttributesClass");
    }
    const auto existing = cluster.find_record(object_name(request.name()));
    if (existing) {
        return check_same(existing->volume(), request, *wanted).and_then([&] {
            return await_existing(cluster, request, *wanted, existing->volume());
        });
    }
    if (existing.error().code() != Code::not_found) {
        return pass(existing.error());
    }
    const auto created =
        translate(cluster, request, *wanted, make_uuid()).and_then([&](const auto& create) {
            return cluster.change(&Client::Stub::CreateVolume, create);
        });
    if (!created && created.error().code() == Code::exists) {
        return fail(Code::conflict, "another call is creating this volume: try again");
    }
    return created.map([](const v1::Event& last) { return last.volume(); });
}

}  // namespace dnvme::csi
