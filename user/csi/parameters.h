// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>

#include "csi/calls.h"
#include "dnvme/v1/api.pb.h"

/// Checks and translates the arguments of calls. Pure. Errors: invalid, unless stated otherwise.
namespace dnvme::csi {

using Parameters = google::protobuf::Map<std::string, std::string>;

/// How the site of the workload affects a new volume.
enum class SitePolicy {
    ignore,
    prefer,  ///< the owner is in that site whenever possible
    strict,  ///< all members are in that site, and only its nodes use the volume
};

/// The parameters of a StorageClass. Documentation/admin-guide/kubernetes.md lists them.
struct VolumeClass {
    v1::CreateVolumeRequest request{};  ///< without name, size and source
    SitePolicy site_policy = SitePolicy::ignore;
    bool independent_clones = false;
    std::string fingerprint{};  ///< equal for equal parameters
};

Result<VolumeClass> parse_volume_class(const Parameters& parameters);
/// Snapshots have no parameters, except those that Kubernetes adds.
Status check_snapshot_class(const Parameters& parameters);

/// Turns @p request into that for a clone of @p source. The clone gets legs of its own if the
/// request asks for another layout or placement, or with @p independent.
Status adapt_to_source(v1::CreateVolumeRequest& request, const v1::VolumeView& source,
                       bool independent);

/// Returns the smallest size in @p range that is a multiple of @p unit and at least @p least. If
/// the range has no lower bound, prefers @p usual. Errors: invalid, kOutOfRange.
Result<std::uint64_t> choose_size(const spec::CapacityRange& range, std::uint64_t unit,
                                  std::uint64_t least, std::uint64_t usual);
/// The size of a volume is a multiple of this. Zero arguments mean the defaults.
std::uint64_t size_unit(std::uint32_t legs, std::uint64_t chunk_bytes);

/// Checks that the driver supports this use of a volume.
Status check_capability(const spec::VolumeCapability& capability);
Status check_capabilities(const google::protobuf::RepeatedPtrField<spec::VolumeCapability>& all);
bool is_multi_node(const spec::VolumeCapability& capability);
bool is_read_only(const spec::VolumeCapability& capability);

}  // namespace dnvme::csi
