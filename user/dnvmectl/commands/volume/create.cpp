// SPDX-License-Identifier: Apache-2.0
#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/size.h"
#include "client/words.h"
#include "dnvmectl/cli/arguments.h"
#include "dnvmectl/commands/commands.h"
#include "dnvmectl/commands/volume/create_options.h"
#include "dnvmectl/commands/volume/wait.h"
#include "dnvmectl/output/volumes.h"

namespace dnvme::ctl {

namespace {

Status create(Session& session, const VolumeCreateOptions& arguments) {
    const auto show = [&](const Outcome& outcome) {
        const v1::VolumeView& first = outcome.object.volume();
        const auto view = arguments.wait ? wait_for_flatten(session, first) : first;
        return view.map([&](const v1::VolumeView& last) { print_created(session.out, last); });
    };
    return run_and_show(session, &Client::Stub::CreateVolume, make_request(arguments), show);
}

void add_size_and_source(CLI::App& verb, VolumeCreateOptions& arguments) {
    add_volume_size(verb, arguments.size_bytes,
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

A thin volume starts with 128 MiB per leg, and then takes what is written and a
margin for its write rate. If it is full and cannot grow, writes to unallocated
blocks fail.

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
    add_volume_options(*verb, *arguments);
    verb->get_option("--tls")->excludes("--from");
    verb->get_option("--no-checksums")->excludes("--from");
}

}  // namespace dnvme::ctl
