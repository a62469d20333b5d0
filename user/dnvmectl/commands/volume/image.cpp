// SPDX-License-Identifier: Apache-2.0
#include "dnvmectl/commands/volume/image.h"

#include <cstdlib>
#include <cstring>
#include <filesystem>

#include <fcntl.h>
#include <nlohmann/json.hpp>
#include <unistd.h>

#include "base/fd.h"
#include "base/uuid.h"
#include "dnvmectl/cli/arguments.h"
#include "dnvmectl/commands/commands.h"
#include "dnvmectl/commands/transfer_call.h"
#include "dnvmectl/commands/volume/qemu_sandbox.h"
#include "dnvmectl/output/volumes.h"
#include "model/sectors.h"
#include "sys/os/tool_runner.h"

namespace dnvme::ctl {

namespace {

namespace fs = std::filesystem;

/// Makes @p path absolute. qemu-img would parse a relative name as a protocol if it contains a
/// colon, and as an option if it starts with a hyphen.
std::string absolute(const std::string& path) {
    std::error_code error;
    return fs::absolute(path, error);
}

struct ImageFacts {
    std::string format;
    std::uint64_t size_bytes = 0;
};

/// Accepts only self-contained regular files. A backing file is not visible in the sandbox, and a
/// read-only mount does not protect a device node.
Result<ImageFacts> inspect(const Image& image) {
    if (std::error_code error; !fs::is_regular_file(image.path, error)) {
        return fail(Code::invalid,
                    error ? fmt::format("cannot open {}: {}", image.path, error.message())
                          : fmt::format("{} is not a regular file: import a block device with "
                                        "--device",
                                        image.path));
    }
    std::vector<std::string> arguments{"info", "--output=json", kSandboxImage};
    if (!image.format.empty()) {
        arguments.insert(arguments.end(), {"-f", image.format});
    }
    std::string text;
    if (Status ran = sys::ToolRunner().run(confined_qemu_img(arguments, absolute(image.path)),
                                           [&](std::string_view piece) {
                                               text += piece;
                                               return Status();
                                           });
        !ran) {
        return pass(ran.error(), "read the image with qemu-img and bubblewrap");
    }
    const auto info = nlohmann::json::parse(text, nullptr, false);
    if (!info.is_object()) {
        return fail(Code::internal, "qemu-img has printed no description of the image");
    }
    const ImageFacts facts{.format = info.value("format", ""),
                           .size_bytes = info.value("virtual-size", std::uint64_t{0})};
    if (facts.format != "raw" && facts.format != "qcow2") {
        return fail(Code::invalid, fmt::format("{} has the format {}: convert it to qcow2 with "
                                               "qemu-img, or use --format raw to import its bytes",
                                               image.path, printable(facts.format)));
    }
    if (info.contains("backing-filename") ||
        info.contains("/format-specific/data/data-file"_json_pointer)) {
        return fail(Code::invalid,
                    fmt::format("{} refers to another file: if you trust it, make it "
                                "self-contained with 'qemu-img convert'",
                                image.path));
    }
    if (facts.size_bytes == 0) {
        return fail(Code::invalid, fmt::format("{} is empty", image.path));
    }
    return facts;
}

/// qemu-img converts a truncated image without an error, and fills it up with zeroes. Leaked
/// clusters also fail its check, but do no harm.
Status check_intact(const Image& image) {
    std::string text;
    const Status ran = sys::ToolRunner().run(
        confined_qemu_img({"check", "--output=json", "-f", "qcow2", kSandboxImage},
                          absolute(image.path)),
        [&](std::string_view piece) {
            text += piece;
            return Status();
        });
    const auto report = nlohmann::json::parse(text, nullptr, false);
    if (ran || !report.is_object()) {
        return ran;
    }
    return report.value("corruptions", 0) + report.value("check-errors", 0) == 0
               ? Status()
               : fail(Code::invalid,
                      fmt::format("{} is damaged or truncated: see 'qemu-img check'", image.path));
}

/// Runs `qemu-img convert -p`, which reports its progress in the form "(12.34/100%)".
Status convert(Session& session, std::vector<std::string> arguments, std::uint64_t size_bytes) {
    constexpr double kPercent = 100;
    ByteProgress progress(session, size_bytes);
    const Status ran = sys::ToolRunner().run(std::move(arguments), [&](std::string_view piece) {
        if (const std::size_t at = piece.rfind('('); at != std::string_view::npos) {
            const double percent = std::strtod(std::string(piece.substr(at + 1)).c_str(), nullptr);
            progress.show(
                static_cast<std::uint64_t>(static_cast<double>(size_bytes) * percent / kPercent));
        }
        return check_not_interrupted();
    });
    return check_not_interrupted().and_then([&] { return ran; });
}

Status flush(const std::string& path) {
    const Fd file(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
    return file.valid() && ::fsync(file.get()) == 0
               ? Status()
               : fail(Code::internal, fmt::format("cannot flush {}: {}", path, strerror(errno)));
}

/// Creates an empty file that only its owner can read, in the directory of @p path.
Result<std::string> create_draft(const std::string& path) {
    std::error_code error;
    if (const auto type = fs::status(path, error).type();
        type != fs::file_type::not_found && type != fs::file_type::regular) {
        return fail(Code::invalid, fmt::format("{} is not a regular file", path));
    }
    std::string draft = absolute(path) + ".XXXXXX";
    const Fd file(::mkstemp(draft.data()));
    if (!file.valid()) {
        return fail(Code::invalid, fmt::format("cannot create {}: {}", path, strerror(errno)));
    }
    return draft;
}

Status publish(const std::string& draft, const std::string& path) {
    return flush(draft).and_then([&] {
        return ::rename(draft.c_str(), path.c_str()) == 0
                   ? flush(fs::path(draft).parent_path())
                   : fail(Code::internal,
                          fmt::format("cannot create {}: {}", path, strerror(errno)));
    });
}

/// Writes the draft @p image, and moves it to @p path. Calls @p on_open when the daemon no longer
/// needs the snapshot, also after a failure.
Status write_image(Session& session, const std::string& snapshot, const Image& image,
                   const std::string& path, const std::function<Status()>& on_open) {
    TransferRpc<v1::ExportRequest> rpc(session, &v1::Transfers::Stub::ExportSnapshot);
    v1::ExportRequest request;
    request.set_snapshot(snapshot);
    rpc.send(request);
    const auto event = rpc.receive();
    const Status released = on_open();
    if (!event || !released) {
        return rpc.finish(event ? released : pass(event.error()));
    }
    const Status copied =
        with_transfer_path(session, event->opened(), [&](const std::string& device) {
            return convert(session,
                           {"qemu-img", "convert", "-p", "-T", "none", "-f", "raw", "-O",
                            image.format, device, image.path},
                           event->opened().header().size_bytes());
        });
    return rpc.finish(copied, [&] { return publish(image.path, path); });
}

/// A volume is exported through a snapshot, which is deleted as soon as the export has begun.
Status write_volume(Session& session, const std::string& name, const Image& image,
                    const std::string& path) {
    constexpr std::size_t kIdDigits = 8;
    if (name.find('@') != std::string::npos) {
        return write_image(session, name, image, path, [] { return Status(); });
    }
    v1::CreateSnapshotRequest take;
    take.add_volumes(name);
    take.set_name("export-" + make_uuid().substr(0, kIdDigits));
    return run_change(session, &Client::Stub::CreateSnapshot, take)
        .and_then([&](const Outcome& taken) {
            v1::DeleteRequest drop;
            drop.set_name(taken.object.snapshots().snapshots(0).snapshot().name());
            return write_image(session, drop.name(), image, path, [&] {
                return run_change(session, &Client::Stub::DeleteSnapshot, drop)
                    .map([](const auto&) {});
            });
        });
}

Status export_image(Session& session, const std::string& name, const Image& image) {
    const char* implied = image.path.ends_with(".qcow2") ? "qcow2" : "raw";
    catch_interrupts();
    const auto draft =
        sys::run_tool({"qemu-img", "--version"}).and_then([&] { return create_draft(image.path); });
    if (!draft) {
        return pass(draft.error());
    }
    const Image written{.path = *draft, .format = image.format.empty() ? implied : image.format};
    Status done = write_volume(session, name, written, image.path);
    if (!done) {
        ::unlink(draft->c_str());
    } else {
        print_exported_image(session.out, name, image.path, written.format);
    }
    return done;
}

constexpr auto kVolumeExportHelp =
    R"(Run this command as root on any node, with qemu-img and the nvme-tcp module.
Hosts can keep using the volume. The image shows one point in time, because the
command takes a temporary snapshot; see 'dnvmectl snapshot create'.

FILE is created or replaced only when the image is complete. It is sparse, and
is not encrypted even if the volume is.

Examples:
  dnvmectl volume export v1 v1.qcow2
  dnvmectl volume export v1@monday v1-monday.img)";

}  // namespace

Status import_image(Session& session, const Image& image, v1::CreateVolumeRequest request) {
    const auto facts = inspect(image);
    if (!facts) {
        return pass(facts.error());
    }
    if (auto intact = facts->format == "qcow2" ? check_intact(image) : Status(); !intact) {
        return intact;
    }
    if (request.size_bytes() != 0 && request.size_bytes() < facts->size_bytes) {
        return fail(Code::invalid, fmt::format("the image has {}, and the volume cannot be smaller",
                                               format_size(facts->size_bytes)));
    }
    request.set_size_bytes(std::max(request.size_bytes(), facts->size_bytes));
    // An image does not state its sector size, and nearly all partition tables assume this one.
    if (request.sector_bytes() == 0) {
        request.set_sector_bytes(model::kSmallSector);
    }
    if (request.dry_run()) {
        return run_create(session, &Client::Stub::CreateVolume, request, &v1::Event::volume);
    }
    catch_interrupts();
    TransferRpc<v1::ImportRequest> rpc(session, &v1::Transfers::Stub::ImportImage);
    v1::ImportRequest step;
    *step.mutable_create() = request;
    rpc.send(step);
    const auto write = [&](const std::string& device) {
        return convert(
            session,
            confined_qemu_img({"convert", "-p", "-n", "--target-is-zero", "-t", "none", "-f",
                               facts->format, "-O", "raw", kSandboxImage, kSandboxDevice},
                              absolute(image.path), device),
            facts->size_bytes);
    };
    v1::VolumeView created;
    const Status committed =
        rpc.receive()
            .and_then([&](const auto& event) {
                return with_transfer_path(session, event.opened(), write);
            })
            .and_then([&] {
                step.set_commit(true);
                rpc.send(step);
                return rpc.receive();
            })
            .map([&](const v1::TransferEvent& event) { created = event.created(); });
    return rpc.finish(committed).map([&] { print_created(session.out, created); });
}

void add_volume_export(CLI::App& volume, CommandLine& line) {
    const auto name = std::make_shared<std::string>();
    const auto image = std::make_shared<Image>();
    CLI::App* verb =
        add_verb(volume, line, "export", "Write a volume or a snapshot to a raw or qcow2 image",
                 [name, image](Session& session) { return export_image(session, *name, *image); });
    verb->footer(kVolumeExportHelp);
    add_name(*verb, *name, "Name of the volume, or VOLUME@NAME for a snapshot");
    verb->add_option("FILE", image->path, "Image to write")->type_name("")->required();
    verb->add_option("--format", image->format,
                     "raw or qcow2 (default: qcow2 if FILE ends in .qcow2, otherwise raw)")
        ->check(CLI::IsMember({"raw", "qcow2"}).description(""))
        ->type_name("WORD");
}

}  // namespace dnvme::ctl
