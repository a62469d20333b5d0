// SPDX-License-Identifier: Apache-2.0
#include "dnvmectl/commands/volume/create_options.h"

#include <fmt/format.h>

#include "base/size.h"
#include "client/words.h"

namespace dnvme::ctl {

namespace {

Result<std::uint32_t> parse_actives(const std::string& text) {
    return parse_number_as(text, "number of active controllers", "1 to 16", 1);
}

Result<std::uint32_t> parse_replicas(const std::string& text) {
    return parse_number_as(text, "number of replicas", "1 to 4", 1);
}

Result<std::optional<std::uint32_t>> parse_lease(const std::string& text) {
    return parse_number_as(text, "lease", "500 to 10000");
}

Result<std::uint32_t> parse_sector(const std::string& text) {
    const std::uint64_t bytes = parse_size(text).value_or(0);
    if (bytes != 512 && bytes != 4096) {
        return fail(Code::invalid,
                    fmt::format("'{}' is not a valid sector size: use 512 or 4096", text));
    }
    return static_cast<std::uint32_t>(bytes);
}

void add_controllers(CLI::App& verb, VolumeCreateOptions& arguments) {
    add_parsed(verb, "--actives", arguments.actives,
               "Number of controllers that own legs, 1-16 (default: 1)", parse_actives)
        ->type_name("N");
    add_parsed(
        verb, "--mode", arguments.mode,
        "Export mode: active-standby, active-active or host-mirrored (default: active-standby)",
        api::parse_mode)
        ->type_name("WORD");
    add_parsed(verb, "--replicas", arguments.replicas,
               "Let the host mirror this many replicas with md, 1-4 (default: 2 with --mode "
               "host-mirrored)",
               parse_replicas)
        ->type_name("N");
    add_taken(
        verb, "--standbys", parse_standbys,
        [&arguments](std::uint32_t count) { arguments.standbys = count; },
        "Number of standby controllers, 0-4 (default: 1 if every leg spans several nodes, "
        "otherwise 0)")
        ->type_name("N");
    verb.add_option(
            "--node", arguments.node,
            "Node of the first controller (default: the node with most of the volume's disks)")
        ->type_name("NODE");
    add_standby_nodes(verb, arguments.standby_nodes,
                      "Nodes of the standbys, one for each (default: automatic)");
    add_parsed(verb, "--lease-ms", arguments.lease_ms,
               "Read lease of the active controller, 500-10000 (default: 1000)", parse_lease)
        ->type_name("MS");
}

}  // namespace

v1::CreateVolumeRequest make_request(const VolumeCreateOptions& arguments) {
    v1::CreateVolumeRequest request;
    request.set_name(arguments.name);
    request.set_source(arguments.source);
    request.set_size_bytes(arguments.size_bytes);
    request.set_independent(arguments.independent);
    arguments.legs.copy_to(request);
    request.set_sector_bytes(arguments.sector_bytes);
    request.set_thin(arguments.thin);
    request.set_preallocate(arguments.preallocate);
    request.set_encrypt(arguments.encrypt);
    if (arguments.no_checksums) {
        request.set_checksums(false);
    }
    request.set_tls(arguments.tls);
    request.set_rebuild_bytes_per_s(arguments.rebuild_bytes_per_s);
    request.set_actives(arguments.actives);
    request.set_mode(arguments.mode);
    request.set_replicas(arguments.replicas);
    if (arguments.standbys) {
        request.set_standbys(*arguments.standbys);
    }
    if (arguments.lease_ms) {
        request.set_lease_ms(*arguments.lease_ms);
    }
    request.set_node(arguments.node);
    request.mutable_standby_nodes()->Assign(arguments.standby_nodes.begin(),
                                            arguments.standby_nodes.end());
    if (!arguments.preferred_site.empty()) {
        request.mutable_placement()->set_preferred_site(arguments.preferred_site);
    }
    request.mutable_labels()->insert(arguments.labels.begin(), arguments.labels.end());
    request.set_dry_run(arguments.dry_run);
    return request;
}

void add_volume_options(CLI::App& verb, VolumeCreateOptions& arguments) {
    add_layout(
        verb, arguments.legs,
        {.legs = "1", .redundancy = "raid1, or none if only one disk is eligible", .chunk = "64K"});
    add_parsed(verb, "--sector-size", arguments.sector_bytes,
               "Logical block size, 512 or 4096 (default: the largest of any disk in the cluster)",
               parse_sector)
        ->type_name("BYTES");
    verb.add_flag("--thin", arguments.thin, "Reserve disk space on demand (default: all at once)");
    verb.add_flag("--preallocate", arguments.preallocate,
                  "Zero and map all blocks in the background; not with --thin");
    verb.add_flag("--encrypt", arguments.encrypt,
                  "Encrypt the volume, its snapshots and its clones on the disks");
    verb.add_flag("--no-checksums", arguments.no_checksums,
                  "Do not detect or repair data that a disk or the network has changed");
    add_parsed(verb, "--tls", arguments.tls,
               "Connections that use TLS: hosts, nodes, all or none (default: none)",
               api::parse_tls)
        ->type_name("WORD");
    add_rebuild_rate(verb, arguments.rebuild_bytes_per_s);
    add_labels(verb, arguments.labels)->description("Set a label, such as app=db; repeatable");
    add_controllers(verb, arguments);
    verb.add_option("--preferred-site", arguments.preferred_site,
                    "Prefer an owner on a node labelled site=SITE")
        ->type_name("SITE");
    add_placement(verb, arguments.legs);
    add_dry_run(verb, arguments.dry_run);
}

}  // namespace dnvme::ctl
