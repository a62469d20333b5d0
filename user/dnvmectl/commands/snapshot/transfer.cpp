// SPDX-License-Identifier: Apache-2.0
// Exports and imports snapshots. See Documentation/internals/transfer.md.
#include <algorithm>
#include <optional>

#include "base/size.h"
#include "dnvmectl/cli/arguments.h"
#include "dnvmectl/commands/commands.h"
#include "dnvmectl/commands/transfer_call.h"
#include "dnvmectl/output/snapshots.h"
#include "stream/files.h"

namespace dnvme::ctl {

namespace {

Status with_transfer_device(Session& session, const v1::TransferEvent::Opened& opened,
                            bool is_writable, const std::function<Status(stream::Device&)>& use) {
    return with_transfer_path(session, opened, [&](const std::string& path) {
        return stream::Device::open(path, opened.header().size_bytes(), is_writable)
            .and_then([&](stream::Device device) { return use(device); });
    });
}

/// @p done counts the bytes that were read.
Status export_range(const v1::DataRange& range, stream::Device& device, stream::Writer& writer,
                    ByteProgress& progress, std::uint64_t& done) {
    if (range.unmapped()) {
        return writer.add_zeroes(range.offset_bytes(), range.length_bytes());
    }
    const std::uint64_t end = range.offset_bytes() + range.length_bytes();
    for (std::uint64_t offset = range.offset_bytes(); offset < end; offset += stream::kMaxPayload) {
        const std::size_t length = std::min<std::uint64_t>(end - offset, stream::kMaxPayload);
        if (Status copied =
                check_not_interrupted()
                    .and_then([&] { return device.read(offset, length); })
                    .and_then([&](std::string_view data) { return writer.add_data(offset, data); });
            !copied) {
            return copied;
        }
        progress.show(done += length);
    }
    return {};
}

Status export_ranges(TransferRpc<v1::ExportRequest>& rpc, stream::Device& device,
                     stream::Writer& writer, ByteProgress& progress) {
    for (std::uint64_t done = 0;;) {
        const auto event = rpc.receive();
        if (!event || event->ranges_end()) {
            return event.map([](const auto& /*end*/) {});
        }
        for (const v1::DataRange& range : event->ranges().ranges()) {
            if (Status copied = export_range(range, device, writer, progress, done); !copied) {
                return copied;
            }
        }
    }
}

/// The end record is written last, so a command that fails never produces a valid stream.
Status export_snapshot(Session& session, const v1::ExportRequest& request,
                       const std::string& path) {
    catch_interrupts();
    stream::Output output;
    if (Status opened = output.open(path); !opened) {
        return opened;
    }
    stream::Writer writer([&](std::string_view bytes) { return output.write(bytes); });
    TransferRpc<v1::ExportRequest> rpc(session, &v1::Transfers::Stub::ExportSnapshot);
    rpc.send(request);
    const Status copied = rpc.receive().and_then([&](const v1::TransferEvent& event) {
        return with_transfer_device(session, event.opened(), false, [&](stream::Device& device) {
            ByteProgress progress(session, event.opened().mapped_bytes());
            return writer.begin(event.opened().header()).and_then([&] {
                return export_ranges(rpc, device, writer, progress);
            });
        });
    });
    const Status done = rpc.finish(
        copied, [&] { return writer.finish().and_then([&] { return output.publish(); }); });
    if (done && !session.options.quiet) {
        session.streams.err << fmt::format("snapshot {} exported: {}\n", request.snapshot(),
                                           format_size(writer.bytes_written()));
    }
    return done;
}

Status import_extents(stream::Reader& reader, stream::Device& device, ByteProgress& progress) {
    for (;;) {
        const auto next = check_not_interrupted().and_then([&] { return reader.next(); });
        if (!next) {
            return pass(next.error());
        }
        const std::optional<stream::Extent>& extent = *next;
        if (!extent) {
            return device.flush();
        }
        if (Status written = device.write(*extent); !written) {
            return written;
        }
        progress.show(extent->offset + extent->length);
    }
}

Status import_snapshot(Session& session, const v1::ImportRequest::Begin& begin,
                       const std::string& path) {
    auto source = stream::open_source(path);
    if (!source) {
        return pass(source.error());
    }
    stream::Reader reader(*std::move(source));
    const auto header = reader.begin();
    if (!header) {
        return pass(header.error());
    }
    catch_interrupts();
    TransferRpc<v1::ImportRequest> rpc(session, &v1::Transfers::Stub::ImportSnapshot);
    v1::ImportRequest request;
    *request.mutable_begin() = begin;
    *request.mutable_begin()->mutable_header() = *header;
    rpc.send(request);
    const auto copy = [&](stream::Device& device) {
        ByteProgress progress(session, header->size_bytes());
        return import_extents(reader, device, progress);
    };
    v1::SnapshotList imported;
    const Status committed =
        rpc.receive()
            .and_then([&](const v1::TransferEvent& event) {
                return with_transfer_device(session, event.opened(), true, copy);
            })
            .and_then([&] {
                request.set_commit(true);
                rpc.send(request);
                return rpc.receive();
            })
            .map([&](const v1::TransferEvent& event) { imported = event.imported(); });
    return rpc.finish(committed).map([&] { print_created(session.out, imported); });
}

constexpr auto kSnapshotExportHelp =
    R"(Run this command as root on any node, with the nvme-tcp module loaded. It reads
the snapshot over NVMe/TCP, and continues through a failover.

A full stream has all data of the snapshot. With --since, the stream has only
the blocks that differ from an earlier snapshot of the same volume. Blocks of
zeroes are not stored. The stream has checksums, but is neither compressed nor
encrypted, even if the volume is. FILE is created or replaced only when the
stream is complete. Standard output is reserved for the stream, so -o json has
no effect.

Examples:
  dnvmectl snapshot export v1@monday v1-monday.dnvme
  dnvmectl snapshot export v1@tuesday --since monday | zstd >v1-tuesday.zst)";

constexpr auto kSnapshotImportHelp =
    R"(Run this command as root on any node, with the nvme-tcp module loaded. The new
snapshot has the name that it had at the source, such as VOLUME@monday.

If VOLUME does not exist, a full stream creates it with default options and the
contents of the snapshot. An existing volume keeps its contents, and grows if
the stream is larger. Use 'volume revert' or 'volume create --from' to get the
data of the snapshot.

An incremental stream needs its base snapshot in VOLUME. A stream that is
truncated or damaged, or whose base is missing, is refused.

Examples:
  dnvmectl snapshot import v2 v1-monday.dnvme
  zstd -dc v1-tuesday.zst | dnvmectl snapshot import v2)";

}  // namespace

void add_snapshot_export(CLI::App& snapshot, CommandLine& line) {
    const auto request = std::make_shared<v1::ExportRequest>();
    const auto path = std::make_shared<std::string>("-");
    CLI::App* verb = add_verb(
        snapshot, line, "export", "Write a snapshot, or its changes, to a file or a pipe",
        [request, path](Session& session) { return export_snapshot(session, *request, *path); });
    verb->footer(kSnapshotExportHelp);
    add_name(*verb, *request->mutable_snapshot(), "");
    require_snapshot_name(*verb);
    verb->add_option("FILE", *path, "File to write (default: -, standard output)")->type_name("");
    verb->add_option("--since", *request->mutable_since(),
                     "Export only the changes since this snapshot")
        ->type_name("EARLIER");
}

void add_snapshot_import(CLI::App& snapshot, CommandLine& line) {
    const auto begin = std::make_shared<v1::ImportRequest::Begin>();
    const auto path = std::make_shared<std::string>("-");
    CLI::App* verb = add_verb(
        snapshot, line, "import", "Create a snapshot from an exported stream",
        [begin, path](Session& session) { return import_snapshot(session, *begin, *path); });
    verb->footer(kSnapshotImportHelp);
    verb->add_option("VOLUME", *begin->mutable_volume(),
                     "Name of the volume that gets the snapshot")
        ->type_name("")
        ->required();
    verb->add_option("FILE", *path, "File to read (default: -, standard input)")->type_name("");
    verb->add_flag_callback(
        "--encrypt", [begin] { begin->set_encrypt(true); },
        "Encrypt a new volume; an existing one must be encrypted");
}

}  // namespace dnvme::ctl
