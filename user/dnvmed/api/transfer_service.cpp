// SPDX-License-Identifier: Apache-2.0
#include "api/transfer_service.h"

#include <algorithm>

#include <fmt/format.h>
#include <spdlog/spdlog.h>

#include "api/pool_service.h"
#include "base/unix_time.h"
#include "model/find_uuid.h"
#include "model/leg_sets.h"
#include "model/snapshots.h"
#include "operations/object_ids.h"
#include "operations/request_limits.h"
#include "runtime/status_code.h"
#include "status/jobs.h"
#include "status/object_info.h"
#include "tasks/kinds.h"
#include "thin/ranges.h"
#include "transfer/transfer_steps.h"

namespace dnvme::daemon {
namespace {

constexpr int kRangesPerEvent = 4096;
constexpr std::uint32_t kComplete = 100;

/// The client of an export completes its file after the call, which can still fail.
Result<v1::Task> fail_ended_export(const TaskStore& tasks,
                                   const v1::ReportTransferRequest& request) {
    return tasks.all(request.job_id() + "/")
        .and_then([&](const StoredTasks& found) -> Result<v1::Task> {
            if (found.empty() || found.back().task.kind() != v1::Job::EXPORT ||
                request.error().empty()) {
                return fail(Code::not_found, "the job is not running");
            }
            const v1::Task failed =
                with_end(found.back().task, v1::Job::FAILED, request.error(), unix_now());
            return tasks.save(failed).map([&] { return failed; });
        });
}

/// One export or import. It outlives the operations that it starts, except when the daemon stops;
/// their planners then no longer run.
class TransferCall {
  public:
    using Send = std::function<bool(const v1::TransferEvent&)>;

    TransferCall(Daemon& daemon, grpc::ServerContext& context, Send send)
        : daemon_(daemon),
          context_(context),
          send_(std::move(send)),
          transfer_(make_transfer(daemon.node())) {}

    /// Runs @p body, and then removes the temporary records.
    grpc::Status run(const std::function<Status()>& body);

    /// Sends the transfer volume and its data ranges to the client.
    Status open_export(const v1::ExportRequest& request);
    /// Sends the transfer volume to the client.
    Status open_import(const v1::ImportRequest::Begin& request);
    Status commit();
    /// Sends the new volume.
    Status open_image(const v1::CreateVolumeRequest& request);
    Status finish_image();

  private:
    using Plan = decltype(Planner::plan);

    [[nodiscard]] const std::string& name() const { return transfer_.host.name(); }
    /// Forwards warnings, and keeps the resulting object in last_.
    Status step(Plan plan);
    Status send(const v1::TransferEvent& event);
    /// Creates the task, and sends the transfer volume. @p object is the name of its object.
    Status send_opened(v1::Job::Kind kind, const std::string& object,
                       std::uint64_t mapped_bytes = 0);
    void end_task(const Status& done);
    Status end();
    Result<std::vector<v1::Volume>> pooled_parts();
    Result<thin::Ranges> ranges_of(v1::PoolQuery query);
    Result<std::vector<thin::Ranges>> ranges_by_leg();
    Status grow_target();

    Daemon& daemon_;
    grpc::ServerContext& context_;
    const Send send_;
    Transfer transfer_;
    std::optional<v1::Task> task_;
    v1::Event last_;
    v1::TransferEvent result_;
    store::Scope scope_{.hosts = {name()}, .names = {name()}};
};

grpc::Status TransferCall::run(const std::function<Status()>& body) {
    if (const Status admitted = daemon_.admit_transfer(name()); !admitted) {
        return to_grpc(for_client(admitted.error()));
    }
    const Status done = body();
    end_task(done);
    if (const Status ended = end(); !ended) {
        v1::TransferEvent event;
        event.set_warning(fmt::format("dnvmed is still cleaning up: {}", ended.error().message()));
        send_(event);
    }
    daemon_.dismiss_transfer(name());
    if (result_.body_case() != v1::TransferEvent::BODY_NOT_SET) {
        send_(result_);
    }
    return done ? grpc::Status::OK : to_grpc(for_client(done.error()));
}

Status TransferCall::end() {
    for (;;) {
        const auto records = daemon_.records(scope_);
        if (!records) {
            return pass(records.error());
        }
        if (std::ranges::count(transfers_of(records->cluster, daemon_.node()), name()) == 0) {
            return {};
        }
        if (Status taken = step(
                [name = name()](const Context& context) { return end_transfer(context, name); });
            !taken) {
            return taken;
        }
    }
}

Status TransferCall::step(Plan plan) {
    return daemon_.carry_out({.plan = std::move(plan), .scope = scope_}, false,
                             [this](const Burst& burst) {
                                 for (const v1::Event& event : burst) {
                                     for (const std::string& warning : event.plan().warnings()) {
                                         v1::TransferEvent forwarded;
                                         forwarded.set_warning(warning);
                                         send_(forwarded);
                                     }
                                     if (!event.has_plan() && !event.has_step()) {
                                         last_ = event;
                                     }
                                 }
                                 return true;
                             });
}

Status TransferCall::send(const v1::TransferEvent& event) {
    return send_(event) ? Status() : fail(Code::conflict, "the client has disconnected");
}

/// Runs before the records are removed, because the leader would then take the task for
/// interrupted.
void TransferCall::end_task(const Status& done) {
    if (!task_) {
        return;
    }
    const auto stored = daemon_.tasks().running(task_->id());
    const v1::Task& task = stored && !stored->empty() ? stored->back().task : *task_;
    const bool is_complete = task.kind() == v1::Job::EXPORT
                                 ? task.percent() == kComplete
                                 : result_.body_case() != v1::TransferEvent::BODY_NOT_SET;
    v1::Job::State state = v1::Job::FAILED;
    std::string text = !done                  ? done.error().message()
                       : task.error().empty() ? "the client has not confirmed the transfer"
                                              : task.error();
    if (done && is_complete) {
        state = v1::Job::SUCCEEDED;
        text = result_.imported().snapshots().empty()
                   ? ""
                   : "created snapshot " + result_.imported().snapshots(0).snapshot().name();
    } else if (task.is_cancelling()) {
        state = v1::Job::CANCELLED;
        text.clear();
    }
    if (const Status saved = daemon_.tasks().save(with_end(task, state, text, unix_now()));
        !saved) {
        spdlog::warn("cannot store the end of job {}: {}", task.id(), saved.error().message());
    }
}

Status TransferCall::send_opened(v1::Job::Kind kind, const std::string& object,
                                 std::uint64_t mapped_bytes) {
    v1::Job job;
    job.set_id(job_id(kind, transfer_.volume_uuid, transfer_.host.uuid()));
    job.set_kind(kind);
    job.set_noun(kind == v1::Job::EXPORT ? "snapshot" : "volume");
    job.set_name(object);
    job.set_what(kind == v1::Job::EXPORT ? "is being exported" : "is being imported");
    job.set_node(daemon_.node());
    task_ = make_task({}, job, unix_now_ms());
    if (Status saved = daemon_.tasks().save(*task_); !saved) {
        return saved;
    }
    v1::TransferEvent event;
    event.mutable_opened()->set_job_id(job.id());
    *event.mutable_opened()->mutable_header() = transfer_.header;
    *event.mutable_opened()->mutable_volume() = last_.volume();
    *event.mutable_opened()->mutable_host() = info_of(transfer_.host);
    event.mutable_opened()->set_dhchap_secret(transfer_.secret.reveal());
    event.mutable_opened()->set_mapped_bytes(mapped_bytes);
    return send(event);
}

Result<std::vector<v1::Volume>> TransferCall::pooled_parts() {
    return daemon_.records(scope_).and_then([&](const store::Loaded& records) {
        return find(records.cluster.volumes, "volume", name()).map([&](const v1::Volume& volume) {
            std::vector<v1::Volume> parts;
            for (const v1::Volume* part : model::pooled_parts(records.cluster, volume)) {
                parts.push_back(*part);
            }
            return parts;
        });
    });
}

/// The devices never change, so the pages may come from different owners.
Result<thin::Ranges> TransferCall::ranges_of(v1::PoolQuery query) {
    thin::Ranges ranges;
    for (;;) {
        query.mutable_ranges()->set_skip(ranges.size());
        const auto page = query_owner(daemon_, context_, query);
        if (!page) {
            return pass(page.error());
        }
        for (const v1::DataRange& range : page->ranges()) {
            ranges.push_back({.offset = range.offset_bytes(),
                              .length = range.length_bytes(),
                              .is_unmapped = range.unmapped()});
        }
        if (!page->more()) {
            return ranges;
        }
    }
}

/// Uses the thin devices of the transfer volume, because the snapshot may be deleted meanwhile.
Result<std::vector<thin::Ranges>> TransferCall::ranges_by_leg() {
    const auto parts = pooled_parts();
    if (!parts) {
        return pass(parts.error());
    }
    std::vector<thin::Ranges> legs;
    int number = 0;
    for (const v1::Volume& part : *parts) {
        v1::PoolQuery query;
        query.set_leg_set(model::leg_set_of(part));
        query.mutable_ranges()->set_thin_id(part.thin_id());
        if (transfer_.base) {
            query.mutable_ranges()->set_base_thin_id(transfer_.base->parts(number++).thin_id());
        }
        for (int leg = 0; leg < part.legs_size(); ++leg) {
            query.mutable_ranges()->set_leg(static_cast<std::uint32_t>(leg));
            auto ranges = ranges_of(query);
            if (!ranges) {
                return pass(ranges.error());
            }
            legs.push_back(*std::move(ranges));
        }
    }
    return legs;
}

Status TransferCall::open_export(const v1::ExportRequest& request) {
    scope_.names.insert(request.snapshot());
    const auto legs = step([&](const Context& context) {
                          return begin_export(context, request, transfer_);
                      }).and_then([&] { return ranges_by_leg(); });
    if (!legs) {
        return pass(legs.error());
    }
    // Check that the base snapshot still exists, because a thin tool may report a deleted device as
    // empty.
    const auto records = daemon_.records(scope_);
    if (!records) {
        return pass(records.error());
    }
    if (transfer_.base &&
        model::find_uuid(records->cluster.snapshots, transfer_.base->uuid()) == nullptr) {
        return fail(Code::not_found, fmt::format("snapshot '{}' was deleted during the export",
                                                 transfer_.base->name()));
    }
    std::uint64_t mapped_bytes = 0;
    for (const thin::Ranges& leg : *legs) {
        for (const thin::Range& range : leg) {
            mapped_bytes += range.is_unmapped ? 0 : range.length;
        }
    }
    Status sent = send_opened(v1::Job::EXPORT, transfer_.header.name(), mapped_bytes);
    v1::TransferEvent event;
    auto& page = *event.mutable_ranges()->mutable_ranges();
    thin::translate_stripe(*legs, last_.volume().volume().chunk_bytes(),
                           transfer_.header.size_bytes(), [&](const thin::Range& range) {
                               v1::DataRange& entry = *page.Add();
                               entry.set_offset_bytes(range.offset);
                               entry.set_length_bytes(range.length);
                               entry.set_unmapped(range.is_unmapped);
                               if (sent && page.size() == kRangesPerEvent) {
                                   sent = send(event);
                                   page.Clear();
                               }
                               return sent.has_value();
                           });
    return sent.and_then([&] { return send(event); }).and_then([&] {
        event.set_ranges_end(true);
        return send(event);
    });
}

Status TransferCall::open_import(const v1::ImportRequest::Begin& request) {
    scope_.names.insert(request.volume());
    transfer_.header = request.header();
    transfer_.encrypt = request.encrypt();
    return check_header(transfer_.header)
        .and_then([&] { return daemon_.records(scope_); })
        .and_then([&](const store::Loaded& records) {
            return records.cluster.volumes.contains(request.volume())
                       ? Status()
                       : step([&](const Context& context) {
                             return create_import_target(context, request.volume(), transfer_);
                         });
        })
        .and_then([&] {
            return step([&](const Context& context) {
                return begin_import(context, request.volume(), transfer_);
            });
        })
        .and_then([&] {
            scope_.names.insert(transfer_.volume_uuid);
            return send_opened(v1::Job::IMPORT, request.volume());
        });
}

/// Grows the target volume to the size of the snapshot, which must not be larger than its volume.
Status TransferCall::grow_target() {
    const std::uint64_t size_bytes = last_.volume().volume().size_bytes();
    return daemon_.records(scope_).and_then([&](const store::Loaded& records) {
        const v1::Volume* volume = model::find_uuid(records.cluster.volumes, transfer_.volume_uuid);
        if (volume == nullptr || volume->size_bytes() >= size_bytes) {
            return Status();
        }
        v1::ResizeVolumeRequest request;
        request.set_name(volume->name());
        request.set_size_bytes(size_bytes);
        return step([&](const Context& context) { return resize_volume(context, request); });
    });
}

Status TransferCall::commit() {
    v1::AttachRequest attachment;
    attachment.set_volume(name());
    attachment.set_host(name());
    const auto parts = grow_target()
                           .and_then([&] {
                               return step([&](const Context& context) {
                                   return detach_volume(context, attachment);
                               });
                           })
                           .and_then([&] { return pooled_parts(); });
    if (!parts) {
        return pass(parts.error());
    }
    std::vector<v1::PoolSpace> used;
    for (const v1::Volume& part : *parts) {
        v1::PoolQuery query;
        query.set_leg_set(model::leg_set_of(part));
        query.set_used(true);
        const auto reply = query_owner(daemon_, context_, query);
        if (!reply) {
            return pass(reply.error());
        }
        used.push_back(reply->used());
    }
    return step([&](const Context& context) { return commit_import(context, transfer_, used); })
        .map([&] { *result_.mutable_imported() = last_.snapshots(); });
}

Status TransferCall::open_image(const v1::CreateVolumeRequest& request) {
    scope_.add(scope_of_request("CreateVolume", request));
    return step([&](const Context& context) { return begin_image(context, request, transfer_); })
        .and_then([&] { return send_opened(v1::Job::IMPORT, request.name()); });
}

Status TransferCall::finish_image() {
    v1::AttachRequest attachment;
    attachment.set_volume(last_.volume().volume().name());
    attachment.set_host(name());
    return step([&](const Context& context) { return detach_volume(context, attachment); })
        .and_then([&] {
            return step([&](const Context& context) { return commit_image(context, transfer_); });
        })
        .map([&] { *result_.mutable_created() = last_.volume(); });
}

}  // namespace

grpc::Status TransferService::ReportTransfer(grpc::ServerContext* /*context*/,
                                             const v1::ReportTransferRequest* request,
                                             v1::ReportTransferResponse* response) {
    if (!is_transfer(JobId(request->job_id()).kind) || request->percent() > kComplete) {
        return {grpc::StatusCode::INVALID_ARGUMENT,
                "a report needs the job id of an export or import, and a percentage"};
    }
    auto task = check_request_limits(*request).and_then([&] {
        return daemon_.tasks().edit(request->job_id(), [&](v1::Task& running) {
            running.set_percent(request->percent());
            running.set_error(request->error());
        });
    });
    if (!task && task.error().code() == Code::not_found) {
        task = fail_ended_export(daemon_.tasks(), *request);
    }
    response->set_is_cancelled(task && task->is_cancelling());
    return task ? grpc::Status::OK : to_grpc(for_client(task.error()));
}

grpc::Status TransferService::ImportImage(
    grpc::ServerContext* context,
    grpc::ServerReaderWriter<v1::TransferEvent, v1::ImportRequest>* stream) {
    v1::ImportRequest request;
    if (!stream->Read(&request) || !request.has_create()) {
        return {grpc::StatusCode::INVALID_ARGUMENT, "the first request must be 'create'"};
    }
    TransferCall call(daemon_, *context, [&](const auto& event) { return stream->Write(event); });
    return call.run([&] {
        return check_request_limits(request.create())
            .and_then([&] { return call.open_image(request.create()); })
            .and_then([&] {
                return stream->Read(&request) && request.commit() ? call.finish_image() : Status();
            });
    });
}

grpc::Status TransferService::ExportSnapshot(
    grpc::ServerContext* context,
    grpc::ServerReaderWriter<v1::TransferEvent, v1::ExportRequest>* stream) {
    v1::ExportRequest request;
    if (!stream->Read(&request)) {
        return {grpc::StatusCode::INVALID_ARGUMENT, "the request is missing"};
    }
    TransferCall call(daemon_, *context, [&](const auto& event) { return stream->Write(event); });
    return call.run([&] {
        return call.open_export(request).map([&] {
            stream->Read(&request);  // returns when the client is done
        });
    });
}

grpc::Status TransferService::ImportSnapshot(
    grpc::ServerContext* context,
    grpc::ServerReaderWriter<v1::TransferEvent, v1::ImportRequest>* stream) {
    v1::ImportRequest request;
    if (!stream->Read(&request) || !request.has_begin()) {
        return {grpc::StatusCode::INVALID_ARGUMENT, "the first request must be 'begin'"};
    }
    TransferCall call(daemon_, *context, [&](const auto& event) { return stream->Write(event); });
    return call.run([&] {
        return call.open_import(request.begin()).and_then([&] {
            return stream->Read(&request) && request.commit() ? call.commit() : Status();
        });
    });
}

}  // namespace dnvme::daemon
