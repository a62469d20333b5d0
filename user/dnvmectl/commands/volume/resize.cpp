// SPDX-License-Identifier: Apache-2.0
#include <fmt/format.h>

#include "base/size.h"
#include "dnvmectl/cli/arguments.h"
#include "dnvmectl/commands/commands.h"

namespace dnvme::ctl {

namespace {

struct NewSize {
    bool is_more = false;
    std::uint64_t bytes = 0;
};

/// Parses an absolute size ("20G") or an increment ("+10G").
Result<NewSize> parse_new_size(const std::string& text) {
    const bool is_more = text.starts_with('+');
    const std::string size = is_more ? text.substr(1) : text;
    if (parse_size(size) == 0U) {
        return fail(
            Code::invalid,
            fmt::format("'{}' is zero: use a size such as 20G, or an increment such as +10G",
                        text));
    }
    return parse_volume_size(size).map(
        [&](std::uint64_t bytes) { return NewSize{.is_more = is_more, .bytes = bytes}; });
}

Status resize(Session& session, const v1::ResizeVolumeRequest& request) {
    return run_and_show(
        session, &Client::Stub::ResizeVolume, request, [&](const Outcome& outcome) -> Status {
            const v1::VolumeView& view = outcome.object.volume();
            session.out.result(view, "volume {} resized to {}", view.volume().name(),
                               format_size(view.volume().size_bytes()));
            return {};
        });
}

constexpr auto kVolumeResizeHelp =
    R"(All nodes of the volume must be online. Without checksums, all members must also
be in sync. Each member grows on the disks of its node. A volume cannot shrink,
and a resize cannot be cancelled.

Hosts see the new size without reconnecting. Grow the file system separately,
for example with resize2fs.

Examples:
  dnvmectl volume resize v1 --size 200Gi
  dnvmectl volume resize v1 --size +10G)";

}  // namespace

void add_volume_resize(CLI::App& volume, CommandLine& line) {
    const auto request = std::make_shared<v1::ResizeVolumeRequest>();
    CLI::App* verb = add_verb(volume, line, "resize", "Grow a volume online",
                              [request](Session& session) { return resize(session, *request); });
    verb->footer(kVolumeResizeHelp);
    add_name(*verb, *request->mutable_name(), "Name of the volume");
    const auto take = [request](const NewSize& size) {
        size.is_more ? request->set_add_bytes(size.bytes) : request->set_size_bytes(size.bytes);
    };
    add_taken<std::string>(*verb, "--size", parse_new_size, take,
                           "New size, such as 20G, or an increment, such as +10G; rounded up")
        ->type_name("SIZE")
        ->required();
    add_dry_run(*verb, *request);
}

}  // namespace dnvme::ctl
