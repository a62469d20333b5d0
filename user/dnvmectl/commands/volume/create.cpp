// SPDX-License-Identifier: Apache-2.0
#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/size.h"
#include "dnvmectl/cli/arguments.h"
#include "dnvmectl/commands/commands.h"
#include "dnvmectl/commands/volume/leg_options.h"
#include "dnvmectl/commands/volume/wait.h"
#include "dnvmectl/output/words.h"

namespace dnvme::ctl {

namespace {

struct VolumeCreateOptions {
    std::string name;
    std::string source;  ///< empty: not a clone
    std::uint64_t size_bytes = 0;
    bool independent = false;
    bool wait = false;
    LegOptions legs;
    std::uint32_t sector_bytes = 0;  ///< 0: the daemon's default
    bool thin = false;
    bool preallocate = false;
    bool encrypt = false;
    v1::Tls tls = v1::TLS_NONE;
    std::uint64_t rebuild_bytes_per_s = 0;
    std::uint32_t actives = 0;  ///< 0: the daemon's default
    v1::Mode mode = v1::MODE_UNSPECIFIED;
    std::uint32_t replicas = 0;  ///< 0: not host-mirrored
    std::optional<std::uint32_t> standbys;
    std::optional<std::uint32_t> lease_ms;
    std::string node;                        ///< empty: the daemon's choice
    std::vector<std::string> standby_nodes;  ///< empty: the daemon's choice
    std::string preferred_site;
    std::map<std::string, std::string> labels;
    bool dry_run = false;
};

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

Status create(Session& session, const VolumeCreateOptions& arguments) {
    const auto show = [&](const Outcome& outcome) {
        const v1::VolumeView& first = outcome.object.volume();
        const auto view = arguments.wait ? wait_for_flatten(session, first) : first;
        return view.map([&](const v1::VolumeView& last) { session.formatter.created(last); });
    };
    return run_and_show(session, &Client::Stub::CreateVolume, make_request(arguments), show);
}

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

void add_size_and_source(CLI::App& verb, VolumeCreateOptions& arguments) {
    add_size(verb, "--size", arguments.size_bytes,
             "Size, such as 10G or 10Gi; rounded up; required without --from");
    CLI::Option* from = verb.add_option("--from", arguments.source,
                                        "Create a clone of this volume or snapshot (VOLUME@NAME)")
                            ->type_name("SOURCE")
                            ->check([](const std::string& source) {
                                return source.empty() ? "the name is empty" : "";
                            });
    CLI::Option* independent = verb.add_flag("--independent", arguments.independent,
                                             "Copy the clone to legs of its own in the background")
                                   ->needs(from);
    verb.add_flag("--wait", arguments.wait, "Wait for the copy of --independent")
        ->needs(independent);
    verb.parse_complete_callback([&arguments] {
        if (arguments.size_bytes == 0 && arguments.source.empty()) {
            throw CLI::RequiredError("--size");
        }
    });
}

void add_controllers(CLI::App& verb, VolumeCreateOptions& arguments) {
    add_parsed(verb, "--actives", arguments.actives,
               "Number of controllers that own legs, 1-16 (default: 1)", parse_actives)
        ->type_name("N");
    add_parsed(
        verb, "--mode", arguments.mode,
        "Export mode: active-standby, active-active or host-mirrored (default: active-standby)",
        parse_mode)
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

constexpr auto kVolumeCreateHelp =
    R"(The command waits up to a minute for the volume to be served. The sector size
and the lease cannot be changed later. A volume with 512-byte sectors cannot use
disks with 4096-byte sectors.

The members of a leg are on different disks and, where possible, on different
nodes. MEMBERS defaults to the minimum for the redundancy:

  none    1 member
  raid1   2-4 members, each a full copy
  raid5   3-16 members; survives the loss of one
  raid6   4-16 members; survives the loss of two
  raid10  4-16 members; survives the loss of one in each pair

A thin volume starts with an eighth of its size (at least 128 MiB per leg) and
grows in steps of a sixteenth. If it is full and cannot grow, writes to
unallocated blocks wait for a minute and then fail.

The first write to each block of a volume is several times slower than later
writes. --preallocate does that work in the background, while the volume can
already be used; see 'dnvmectl job list'. Such a volume ignores discards.

--encrypt cannot be changed later. The data is lost without the cluster key, so
keep a copy of /var/lib/dnvme/cluster.key; backups of the store do not contain
it. A clone is encrypted if its source is.

--tls needs tlshd on the nodes and hosts, and hosts that authenticate. TLS
between nodes cannot be changed later. A clone has the setting of its source.

In --include and --exclude, the key "node" matches the node name. Several
--include values for one key are alternatives. With --preferred-site, the volume
fails back once a node in that site has been healthy for a minute. That site is
also the tie-breaker when the sites are partitioned.

If the owner is lost together with a member, a standby waits 1.25 times the
lease before it takes over.

With --actives greater than 1, the volume is multi-active: each leg (NAME/0,
NAME/1, ...) has its own owner and standbys and fails over separately. With
--mode active-active, all of these controllers serve hosts.

With --replicas, the host writes to independent replicas on different nodes.
That saves a network hop, but the volume has weaker guarantees, one host and no
snapshots. One replica is an ordinary volume without redundancy.

With --from, the volume is a writable clone. It shares the pools of its source,
so both fail over together and are lost together. Only --size and --label apply.
The size defaults to that of the source and cannot be smaller. With
--independent, the clone is then flattened: see 'dnvmectl volume flatten'. The
layout and placement options apply to its new legs and default to those of the
source.

Examples:
  dnvmectl volume create v1 --size 100Gi
  dnvmectl volume create v2 --size 1T --redundancy raid5:4 --thin
  dnvmectl volume create v3 --size 4T --legs 4 --actives 2 --include media=tlc
  dnvmectl volume create v4 --from v1@monday
  dnvmectl volume create v5 --from v1 --independent --redundancy raid6 --wait)";

}  // namespace

void add_volume_create(CLI::App& volume, CommandLine& line) {
    const auto arguments = std::make_shared<VolumeCreateOptions>();
    CLI::App* verb =
        add_verb(volume, line, "create", "Create a volume or a clone",
                 [arguments](Session& session) { return create(session, *arguments); });
    verb->footer(kVolumeCreateHelp);
    add_name(*verb, arguments->name, "Name of the volume");
    add_size_and_source(*verb, *arguments);
    add_layout(
        *verb, arguments->legs,
        {.legs = "1", .redundancy = "raid1, or none if only one disk is eligible", .chunk = "64K"});
    add_parsed(*verb, "--sector-size", arguments->sector_bytes,
               "Logical block size, 512 or 4096 (default: the largest of any disk in the cluster)",
               parse_sector)
        ->type_name("BYTES");
    verb->add_flag("--thin", arguments->thin,
                   "Reserve disk space on demand (default: all at once)");
    verb->add_flag("--preallocate", arguments->preallocate,
                   "Zero and map all blocks in the background; not with --thin");
    verb->add_flag("--encrypt", arguments->encrypt,
                   "Encrypt the volume, its snapshots and its clones on the disks");
    add_parsed(*verb, "--tls", arguments->tls,
               "Connections that use TLS: hosts, nodes, all or none (default: none)", parse_tls)
        ->type_name("WORD")
        ->excludes("--from");
    add_rebuild_rate(*verb, arguments->rebuild_bytes_per_s);
    add_labels(*verb, arguments->labels)->description("Set a label, such as app=db; repeatable");
    add_controllers(*verb, *arguments);
    verb->add_option("--preferred-site", arguments->preferred_site,
                     "Prefer an owner on a node labelled site=SITE")
        ->type_name("SITE");
    add_placement(*verb, arguments->legs);
    add_dry_run(*verb, arguments->dry_run);
}

}  // namespace dnvme::ctl
