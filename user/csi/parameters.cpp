// SPDX-License-Identifier: Apache-2.0
#include "csi/parameters.h"

#include <algorithm>
#include <map>

#include <absl/strings/numbers.h>
#include <absl/strings/str_split.h>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/size.h"
#include "client/words.h"
#include "csi/cluster.h"
#include "placement/selector.h"

namespace dnvme::csi {

namespace {

using Mode = spec::VolumeCapability::AccessMode;
using Setter = Status (*)(const std::string& value, VolumeClass& out);

/// Kubernetes adds parameters with this prefix, which describe the claim.
constexpr std::string_view kKubernetesPrefix = "csi.storage.k8s.io/";

Result<bool> parse_switch(const std::string& text) {
    if (text != "true" && text != "false") {
        return fail(Code::invalid, "expected true or false");
    }
    return text == "true";
}

Result<std::uint32_t> parse_count(const std::string& text, std::uint32_t least,
                                  std::uint32_t most) {
    std::uint32_t count = 0;
    if (!absl::SimpleAtoi(text, &count) || count < least || count > most) {
        return fail(Code::invalid, fmt::format("expected a number from {} to {}", least, most));
    }
    return count;
}

Status set_redundancy(const std::string& value, VolumeClass& out) {
    return api::parse_redundancy(value).map([&](const api::RedundancySpec& wanted) {
        out.request.set_redundancy(wanted.kind);
        out.request.set_members(wanted.members);
    });
}

/// Turns "a=b,c=d" into rules with the operator @p relation.
Status add_rules(const std::string& value, const char* relation, VolumeClass& out) {
    for (std::string rule : std::vector<std::string>(absl::StrSplit(value, ','))) {
        if (rule.find('=') == std::string::npos || rule.find('!') != std::string::npos) {
            return fail(Code::invalid, "expected KEY=VALUE, or several of them with commas");
        }
        rule.replace(rule.find('='), 1, relation);
        if (auto valid = plan::placement::Selector::parse({rule}); !valid) {
            return pass(valid.error());
        }
        out.request.mutable_placement()->add_rules(rule);
    }
    return {};
}

Status set_site_policy(const std::string& value, VolumeClass& out) {
    const std::map<std::string, SitePolicy> policies{{"ignore", SitePolicy::ignore},
                                                     {"prefer", SitePolicy::prefer},
                                                     {"strict", SitePolicy::strict}};
    if (!policies.contains(value)) {
        return fail(Code::invalid, "expected ignore, prefer or strict");
    }
    out.site_policy = policies.at(value);
    return {};
}

const std::map<std::string, Setter>& setters() {
    using Text = const std::string&;
    static const std::map<std::string, Setter> all{
        {"redundancy", set_redundancy},
        {"legs",
         [](Text value, VolumeClass& out) {
             return parse_count(value, 1, 64).map([&](auto n) { out.request.set_legs(n); });
         }},
        {"standbys",
         [](Text value, VolumeClass& out) {
             return parse_count(value, 0, 4).map([&](auto n) { out.request.set_standbys(n); });
         }},
        {"thin",
         [](Text value, VolumeClass& out) {
             return parse_switch(value).map([&](bool on) { out.request.set_thin(on); });
         }},
        {"encrypt",
         [](Text value, VolumeClass& out) {
             return parse_switch(value).map([&](bool on) { out.request.set_encrypt(on); });
         }},
        {"checksums",
         [](Text value, VolumeClass& out) {
             return parse_switch(value).map([&](bool on) { out.request.set_checksums(on); });
         }},
        {"tls",
         [](Text value, VolumeClass& out) {
             return api::parse_tls(value).map([&](v1::Tls tls) { out.request.set_tls(tls); });
         }},
        {"include", [](Text value, VolumeClass& out) { return add_rules(value, "=", out); }},
        {"exclude", [](Text value, VolumeClass& out) { return add_rules(value, "!=", out); }},
        {"antiAffinity",
         [](Text value, VolumeClass& out) {
             out.request.mutable_placement()->set_anti_affinity(value);
             return Status();
         }},
        {"preferredSite",
         [](Text value, VolumeClass& out) {
             out.request.mutable_placement()->set_preferred_site(value);
             return Status();
         }},
        {"topology", set_site_policy},
        {"independentClones",
         [](Text value, VolumeClass& out) {
             return parse_switch(value).map([&](bool on) { out.independent_clones = on; });
         }},
    };
    return all;
}

bool has_layout(const v1::CreateVolumeRequest& request, const v1::VolumeView& source) {
    const v1::VolumeInfo& pools = (source.legs().empty() ? source : source.legs(0)).volume();
    const auto matches = [](auto wanted, auto actual) {
        return wanted == 0 || std::cmp_equal(wanted, actual);
    };
    return matches(int{request.redundancy()}, int{pools.redundancy()}) &&
           matches(request.members(), pools.legs(0).members_size()) &&
           matches(request.legs(), source.volume().legs_size()) &&
           (!request.thin() || pools.legs(0).thin()) &&
           (request.placement().rules().empty() ||
            std::ranges::is_permutation(request.placement().rules(), pools.placement().rules()));
}

}  // namespace

Result<VolumeClass> parse_volume_class(const Parameters& parameters) {
    VolumeClass parsed;
    std::string all;
    for (const auto& [key, value] :
         std::map<std::string, std::string>(parameters.begin(), parameters.end())) {
        if (key.starts_with(kKubernetesPrefix)) {
            if (const std::string tail = key.substr(kKubernetesPrefix.size());
                tail.starts_with("pvc/") && !value.empty()) {
                (*parsed.request.mutable_labels())[tail] = value;
            }
            continue;
        }
        const auto setter = setters().find(key);
        if (setter == setters().end()) {
            std::vector<std::string> known;
            for (const auto& entry : setters()) {
                known.push_back(entry.first);
            }
            return fail(Code::invalid, fmt::format("the parameter '{}' is unknown: use {}", key,
                                                   fmt::join(known, ", ")));
        }
        if (auto set = setter->second(value, parsed); !set) {
            return pass(set.error(), fmt::format("the parameter {} cannot be '{}'", key, value));
        }
        all += fmt::format("{}={}\n", key, value);
    }
    if (parsed.site_policy != SitePolicy::ignore &&
        !parsed.request.placement().preferred_site().empty()) {
        return fail(Code::invalid, "the parameters topology and preferredSite conflict: omit one");
    }
    parsed.fingerprint = object_name("\n" + all);
    return parsed;
}

Status check_snapshot_class(const Parameters& parameters) {
    for (const auto& [key, value] : parameters) {
        if (!key.starts_with(kKubernetesPrefix)) {
            return fail(Code::invalid,
                        fmt::format("the parameter '{}' is unknown: snapshots have none", key));
        }
    }
    return {};
}

/// A clone always has the controllers and the checksum setting of its source.
Status adapt_to_source(v1::CreateVolumeRequest& request, const v1::VolumeView& source,
                       bool independent) {
    if (!source.replicas().empty()) {
        return fail(Code::invalid, "a host-mirrored volume cannot be cloned");
    }
    if (request.tls() != v1::TLS_NONE && request.tls() != api::tls_of(source.volume())) {
        return fail(Code::invalid,
                    "a clone has the TLS setting of its source: use a class that has the same");
    }
    request.clear_tls();
    request.clear_checksums();
    request.clear_standbys();
    request.mutable_placement()->clear_preferred_site();
    if (independent || !has_layout(request, source)) {
        request.set_independent(true);
        return {};
    }
    request.clear_redundancy();
    request.clear_members();
    request.clear_legs();
    request.clear_thin();
    request.clear_placement();
    return {};
}

std::uint64_t size_unit(std::uint32_t legs, std::uint64_t chunk_bytes) {
    return std::max(legs, 1U) * std::max<std::uint64_t>(chunk_bytes, 1 << 20);
}

Result<std::uint64_t> choose_size(const spec::CapacityRange& range, std::uint64_t unit,
                                  std::uint64_t least, std::uint64_t usual) {
    if (range.required_bytes() < 0 || range.limit_bytes() < 0 ||
        (range.limit_bytes() != 0 && range.limit_bytes() < range.required_bytes())) {
        return fail(Code::invalid,
                    "the capacity range is negative, or its limit is below its required size");
    }
    const auto required = static_cast<std::uint64_t>(range.required_bytes());
    const std::uint64_t limit = range.limit_bytes() == 0 ? INT64_MAX : range.limit_bytes();
    const std::uint64_t wanted = required != 0 ? required : std::min(usual, limit / unit * unit);
    const std::uint64_t size = (std::max({wanted, least, unit}) + unit - 1) / unit * unit;
    if (size > limit) {
        return fail(kOutOfRange, fmt::format("the smallest possible size is {}: raise the limit",
                                             format_size(size)));
    }
    return size;
}

Status check_capability(const spec::VolumeCapability& capability) {
    const Mode::Mode mode = capability.access_mode().mode();
    if (auto set = require({{"block or mount", capability.has_block() || capability.has_mount()},
                            {"access_mode", mode != Mode::UNKNOWN && Mode::Mode_IsValid(mode)}});
        !set) {
        return set;
    }
    if (const std::string& type = capability.mount().fs_type();
        !type.empty() && type != "ext4" && type != "xfs") {
        return fail(Code::invalid,
                    fmt::format("the file system '{}' is not supported: use ext4 or xfs", type));
    }
    if (capability.has_mount() && is_multi_node(capability)) {
        return fail(Code::invalid,
                    "several nodes would corrupt a file system: use a single-node access mode, or "
                    "a raw block volume");
    }
    return {};
}

Status check_capabilities(const google::protobuf::RepeatedPtrField<spec::VolumeCapability>& all) {
    Status supported;
    for (const spec::VolumeCapability& capability : all) {
        supported = supported.and_then([&] { return check_capability(capability); });
    }
    return supported;
}

bool is_multi_node(const spec::VolumeCapability& capability) {
    return Mode::Mode_Name(capability.access_mode().mode()).starts_with("MULTI_NODE");
}

bool is_read_only(const spec::VolumeCapability& capability) {
    return Mode::Mode_Name(capability.access_mode().mode()).ends_with("READER_ONLY");
}

}  // namespace dnvme::csi
