// SPDX-License-Identifier: Apache-2.0
#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/size.h"
#include "dnvmectl/cli/arguments.h"
#include "dnvmectl/commands/commands.h"
#include "dnvmectl/output/words.h"

namespace dnvme::ctl {

namespace {

struct VolumeCreateOptions {
    std::string name;
    std::string source;  ///< empty: not a clone
    std::uint64_t size_bytes = 0;
    std::uint32_t legs = 0;  ///< 0: the daemon's default
    RedundancySpec redundancy;
    std::uint64_t chunk_bytes = 0;   ///< 0: the daemon's default
    std::uint32_t sector_bytes = 0;  ///< 0: the daemon's default
    bool thin = false;
    bool preallocate = false;
    std::uint64_t rebuild_bytes_per_s = 0;
    std::uint32_t actives = 0;  ///< 0: the daemon's default
    v1::Mode mode = v1::MODE_UNSPECIFIED;
    std::optional<std::uint32_t> standbys;
    std::optional<std::uint32_t> lease_ms;
    std::string node;                        ///< empty: the daemon's choice
    std::vector<std::string> standby_nodes;  ///< empty: the daemon's choice
    std::vector<std::string> rules;
    std::string anti_affinity;
    std::string preferred_site;
    std::vector<v1::Pin> pins;
    std::map<std::string, std::string> labels;
    bool dry_run = false;
};

v1::CreateVolumeRequest make_request(const VolumeCreateOptions& arguments) {
    v1::CreateVolumeRequest request;
    request.set_name(arguments.name);
    request.set_source(arguments.source);
    request.set_size_bytes(arguments.size_bytes);
    request.set_legs(arguments.legs);
    request.set_redundancy(arguments.redundancy.kind);
    request.set_members(arguments.redundancy.members);
    request.set_chunk_bytes(arguments.chunk_bytes);
    request.set_sector_bytes(arguments.sector_bytes);
    request.set_thin(arguments.thin);
    request.set_preallocate(arguments.preallocate);
    request.set_rebuild_bytes_per_s(arguments.rebuild_bytes_per_s);
    request.set_actives(arguments.actives);
    request.set_mode(arguments.mode);
    if (arguments.standbys) {
        request.set_standbys(*arguments.standbys);
    }
    if (arguments.lease_ms) {
        request.set_lease_ms(*arguments.lease_ms);
    }
    request.set_node(arguments.node);
    request.mutable_standby_nodes()->Assign(arguments.standby_nodes.begin(),
                                            arguments.standby_nodes.end());
    v1::PlacementRules& placement = *request.mutable_placement();
    placement.mutable_rules()->Assign(arguments.rules.begin(), arguments.rules.end());
    placement.set_anti_affinity(arguments.anti_affinity);
    placement.set_preferred_site(arguments.preferred_site);
    // The daemon refuses a clone with any placement, even an empty one.
    if (!arguments.source.empty() && placement.ByteSizeLong() == 0) {
        request.clear_placement();
    }
    request.mutable_pins()->Assign(arguments.pins.begin(), arguments.pins.end());
    request.mutable_labels()->insert(arguments.labels.begin(), arguments.labels.end());
    request.set_dry_run(arguments.dry_run);
    return request;
}

Status create(Session& session, const VolumeCreateOptions& arguments) {
    return run_create(session, &Client::Stub::CreateVolume, make_request(arguments),
                      &v1::Event::volume);
}

// Rejects 0, which the API would treat as the default.
Result<std::uint32_t> parse_legs(const std::string& text) {
    return parse_number_as(text, "number of legs", "1 to 64", 1);
}

Result<std::uint32_t> parse_actives(const std::string& text) {
    return parse_number_as(text, "number of active controllers", "1 to 16", 1);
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

/// Converts KEY=VALUE arguments to placement rules: KEY=VALUE if @p Equal, otherwise KEY!=VALUE.
template <bool Equal>
Result<std::vector<std::string>> parse_rules(const std::vector<std::string>& texts) {
    std::vector<std::string> rules;
    for (std::string rule : texts) {
        const auto equals = rule.find('=');
        if (equals == std::string::npos || equals == 0 || equals + 1 == rule.size()) {
            return fail(
                Code::invalid,
                fmt::format("'{}' is not a valid label: use KEY=VALUE, such as site=a", rule));
        }
        rules.push_back(Equal ? rule : rule.insert(equals, "!"));
    }
    return rules;
}

Result<v1::Pin> parse_pin(const std::string& text) {
    const auto dot = text.find('.');
    const auto equals = text.find('=');
    if (dot < equals && equals != std::string::npos && equals + 1 < text.size()) {
        const auto leg = parse_number(text.substr(0, dot));
        const auto member = parse_number(text.substr(dot + 1, equals - dot - 1));
        if (leg && member) {
            v1::Pin pin;
            pin.set_leg(*leg);
            pin.set_member(*member);
            pin.set_disk(text.substr(equals + 1));
            return pin;
        }
    }
    return fail(Code::invalid,
                fmt::format("'{}' is not a valid placement: use LEG.MEMBER=DISK, both counted "
                            "from 0, such as 0.1=d3",
                            text));
}

Result<std::vector<v1::Pin>> parse_pins(const std::vector<std::string>& texts) {
    std::vector<v1::Pin> pins;
    for (const std::string& text : texts) {
        const auto pin = parse_pin(text);
        if (!pin) {
            return tl::unexpected(pin.error());
        }
        pins.push_back(*pin);
    }
    return pins;
}

void add_size_and_source(CLI::App& verb, VolumeCreateOptions& arguments) {
    add_size(verb, "--size", arguments.size_bytes,
             "Size, such as 10G or 10Gi; rounded up; required without --from");
    verb.add_option("--from", arguments.source,
                    "Create a clone of this volume or snapshot (VOLUME@NAME)")
        ->type_name("SOURCE")
        ->check(
            [](const std::string& source) { return source.empty() ? "the name is empty" : ""; });
    verb.parse_complete_callback([&arguments] {
        if (arguments.size_bytes == 0 && arguments.source.empty()) {
            throw CLI::RequiredError("--size");
        }
    });
}

void add_rules(CLI::App& verb, VolumeCreateOptions& arguments) {
    const auto add = [&arguments](const std::vector<std::string>& rules) {
        arguments.rules.insert(arguments.rules.end(), rules.begin(), rules.end());
    };
    add_taken<std::vector<std::string>>(
        verb, "--include", parse_rules<true>, add,
        "Use only disks that have this label, or whose node has it; repeatable")
        ->type_name("KEY=VALUE")
        ->allow_extra_args(false);
    add_taken<std::vector<std::string>>(
        verb, "--exclude", parse_rules<false>, add,
        "Do not use disks that have this label, or whose node has it; repeatable")
        ->type_name("KEY=VALUE")
        ->allow_extra_args(false);
}

void add_placement(CLI::App& verb, VolumeCreateOptions& arguments) {
    add_rules(verb, arguments);
    verb.add_option("--anti-affinity", arguments.anti_affinity,
                    "Place volumes with the same key on different nodes where possible")
        ->type_name("KEY");
    verb.add_option("--preferred-site", arguments.preferred_site,
                    "Prefer an owner on a node labelled site=SITE")
        ->type_name("SITE");
    add_parsed(
        verb, "--place", arguments.pins,
        "Place a member manually, counting from 0; repeat for every member (default: automatic)",
        parse_pins)
        ->type_name("LEG.MEMBER=DISK")
        ->allow_extra_args(false);
}

void add_controllers(CLI::App& verb, VolumeCreateOptions& arguments) {
    add_parsed(verb, "--actives", arguments.actives,
               "Number of controllers that own legs, 1-16 (default: 1)", parse_actives)
        ->type_name("N");
    add_parsed(verb, "--mode", arguments.mode,
               "Export mode: active-standby or active-active (default: active-standby)", parse_mode)
        ->type_name("WORD");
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

In --include and --exclude, the key "node" matches the node name. Several
--include values for one key are alternatives. With --preferred-site, the volume
fails back once a node in that site has been healthy for a minute. That site is
also the tie-breaker when the sites are partitioned.

If the owner is lost together with a member, a standby waits 1.25 times the
lease before it takes over.

With --actives greater than 1, the volume is multi-active: each leg (NAME/0,
NAME/1, ...) has its own owner and standbys and fails over separately. With
--mode active-active, all of these controllers serve hosts.

With --from, the volume is a writable clone. It shares the pools of its source,
so both fail over together and are lost together. Only --size and --label apply.
The size defaults to that of the source and cannot be smaller.

Examples:
  dnvmectl volume create v1 --size 100Gi
  dnvmectl volume create v2 --size 1T --redundancy raid5:4 --thin
  dnvmectl volume create v3 --size 4T --legs 4 --actives 2 --include media=tlc
  dnvmectl volume create v4 --from v1@monday)";

}  // namespace

void add_volume_create(CLI::App& volume, CommandLine& line) {
    const auto arguments = std::make_shared<VolumeCreateOptions>();
    CLI::App* verb =
        add_verb(volume, line, "create", "Create a volume or a clone",
                 [arguments](Session& session) { return create(session, *arguments); });
    verb->footer(kVolumeCreateHelp);
    add_name(*verb, arguments->name, "Name of the volume");
    add_size_and_source(*verb, *arguments);
    add_parsed(*verb, "--legs", arguments->legs, "Number of legs to stripe over, 1-64 (default: 1)",
               parse_legs)
        ->type_name("N");
    add_parsed(*verb, "--redundancy", arguments->redundancy,
               "Redundancy of each leg: none, raid1, raid5, raid6 or raid10 (default: raid1, or "
               "none if only one disk is eligible)",
               parse_redundancy)
        ->type_name("WORD[:MEMBERS]");
    add_size(*verb, "--chunk", arguments->chunk_bytes,
             "Stripe unit, a power of 2 from 4K to 1G (default: 64K)");
    add_parsed(*verb, "--sector-size", arguments->sector_bytes,
               "Logical block size, 512 or 4096 (default: the largest of any disk in the cluster)",
               parse_sector)
        ->type_name("BYTES");
    verb->add_flag("--thin", arguments->thin,
                   "Reserve disk space on demand (default: all at once)");
    verb->add_flag("--preallocate", arguments->preallocate,
                   "Zero and map all blocks in the background; not with --thin");
    add_rebuild_rate(*verb, arguments->rebuild_bytes_per_s);
    add_labels(*verb, arguments->labels)->description("Set a label, such as app=db; repeatable");
    add_controllers(*verb, *arguments);
    add_placement(*verb, *arguments);
    add_dry_run(*verb, arguments->dry_run);
}

}  // namespace dnvme::ctl
