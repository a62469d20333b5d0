// SPDX-License-Identifier: Apache-2.0
#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/size.h"
#include "dnvmectl/arguments.h"
#include "dnvmectl/verbs.h"
#include "dnvmectl/words.h"

namespace dnvme::ctl {

namespace {

struct VolumeCreateOptions {
    std::string name;
    std::uint64_t size_bytes = 0;
    std::uint32_t legs = 1;
    RedundancyWish redundancy;
    std::uint64_t chunk_bytes = 0;   ///< 0: the daemon's default
    std::uint32_t sector_bytes = 0;  ///< the same
    bool thin = false;
    std::uint64_t rebuild_bytes_per_s = 0;
    std::uint32_t actives = 1;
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
    request.set_size_bytes(arguments.size_bytes);
    request.set_legs(arguments.legs);
    request.set_redundancy(arguments.redundancy.kind);
    request.set_members(arguments.redundancy.members);
    request.set_chunk_bytes(arguments.chunk_bytes);
    request.set_sector_bytes(arguments.sector_bytes);
    request.set_thin(arguments.thin);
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
    request.mutable_pins()->Assign(arguments.pins.begin(), arguments.pins.end());
    request.mutable_labels()->insert(arguments.labels.begin(), arguments.labels.end());
    request.set_dry_run(arguments.dry_run);
    return request;
}

Status create(Session& session, const VolumeCreateOptions& arguments) {
    return run_create(session, &Client::Stub::CreateVolume, make_request(arguments),
                      &v1::Event::volume);
}

// The API takes 0 legs for "as usual", which nobody means who types it.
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
        return fail(Code::invalid, fmt::format("'{}' is no sector size: give 512 or 4096", text));
    }
    return static_cast<std::uint32_t>(bytes);
}

/// KEY=VALUE each; rules are told apart from labels by what stands between.
template <bool Equal>
Result<std::vector<std::string>> parse_rules(const std::vector<std::string>& texts) {
    std::vector<std::string> rules;
    for (std::string rule : texts) {
        const auto equals = rule.find('=');
        if (equals == std::string::npos || equals == 0 || equals + 1 == rule.size()) {
            return fail(Code::invalid,
                        fmt::format("'{}' is no label: give KEY=VALUE, such as site=a", rule));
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
    return fail(Code::invalid, fmt::format("'{}' is no place: give LEG.MEMBER=DISK, both counted "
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

void add_rules(CLI::App& verb, VolumeCreateOptions& arguments) {
    const auto add = [&arguments](const std::vector<std::string>& rules) {
        arguments.rules.insert(arguments.rules.end(), rules.begin(), rules.end());
    };
    add_taken<std::vector<std::string>>(verb, "--include", parse_rules<true>, add,
                                        "Only disks with this label, or on such nodes; repeatable")
        ->type_name("KEY=VALUE")
        ->allow_extra_args(false);
    add_taken<std::vector<std::string>>(verb, "--exclude", parse_rules<false>, add,
                                        "No disks with this label or on such nodes; repeatable")
        ->type_name("KEY=VALUE")
        ->allow_extra_args(false);
}

void add_placement(CLI::App& verb, VolumeCreateOptions& arguments) {
    add_rules(verb, arguments);
    verb.add_option("--anti-affinity", arguments.anti_affinity,
                    "Volumes with the same key avoid each other's nodes")
        ->type_name("KEY");
    verb.add_option("--preferred-site", arguments.preferred_site,
                    "Nodes with label site=SITE serve it whenever they can")
        ->type_name("SITE");
    add_parsed(verb, "--place", arguments.pins, "Disk of a member, by hand: of each or of none",
               parse_pins)
        ->type_name("LEG.MEMBER=DISK")
        ->allow_extra_args(false);
}

void add_controllers(CLI::App& verb, VolumeCreateOptions& arguments) {
    add_parsed(verb, "--actives", arguments.actives, "Controllers that own legs, 1 (usual) to 16",
               parse_actives)
        ->type_name("N");
    add_parsed(verb, "--mode", arguments.mode, "Who serves hosts: active-standby or active-active",
               parse_mode)
        ->type_name("WORD");
    add_taken(
        verb, "--standbys", parse_standbys,
        [&arguments](std::uint32_t count) { arguments.standbys = count; },
        "Standby controllers, 0-4 (default: 1 if possible)")
        ->type_name("N");
    verb.add_option("--node", arguments.node,
                    "Of its first controller (where most of its disks are)")
        ->type_name("NODE");
    add_standby_nodes(verb, arguments.standby_nodes,
                      "Of its standbys, one each (the daemon's choice)");
    add_parsed(verb, "--lease-ms", arguments.lease_ms,
               "What a standby waits out, 500 to 10000 (1000)", parse_lease)
        ->type_name("MS");
}

}  // namespace

void add_volume_create(CLI::App& volume, CommandLine& line) {
    const auto arguments = std::make_shared<VolumeCreateOptions>();
    CLI::App* verb =
        add_verb(volume, line, "create", "Make a volume",
                 [arguments](Session& session) { return create(session, *arguments); });
    add_name(*verb, arguments->name, "Name of the volume");
    add_size(*verb, "--size", arguments->size_bytes, "What hosts will see, such as 10G; rounded up")
        ->required();
    add_parsed(*verb, "--legs", arguments->legs, "Legs to stripe over, 1 (usual) to 64", parse_legs)
        ->type_name("N");
    add_parsed(*verb, "--redundancy", arguments->redundancy,
               "none, raid1 (default), raid5, raid6 or raid10", parse_redundancy)
        ->type_name("WORD[:MEMBERS]");
    add_size(*verb, "--chunk", arguments->chunk_bytes, "Stripe unit, 4K to 1G, a power of 2 (64K)");
    add_parsed(*verb, "--sector-size", arguments->sector_bytes,
               "512 or 4096 (the largest that a disk has)", parse_sector)
        ->type_name("BYTES");
    verb->add_flag("--thin", arguments->thin, "Take space from the disks as it fills");
    add_rebuild_rate(*verb, arguments->rebuild_bytes_per_s);
    add_labels(*verb, arguments->labels)->description("Such as app=db; repeatable");
    add_controllers(*verb, *arguments);
    add_placement(*verb, *arguments);
    add_dry_run(*verb, arguments->dry_run);
}

}  // namespace dnvme::ctl
