// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <atomic>
#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <thread>

#include "base/size.h"
#include "base/terminal_text.h"
#include "dnvme/v1/transfer.grpc.pb.h"
#include "dnvmectl/cli/session.h"

/// The client side of an export or import. See Documentation/internals/transfer.md.
namespace dnvme::ctl {

/// After this call, the first signal ends the transfer in order, so that no connection stays
/// behind. The second one ends the process.
void catch_interrupts();
/// Errors: internal.
Status check_not_interrupted();

/// Connects to all controllers of the temporary volume, and calls @p use with the path of its block
/// device. A portal that cannot be reached is skipped.
Status with_transfer_path(Session& session, const v1::TransferEvent::Opened& opened,
                          const std::function<Status(const std::string&)>& use);

/// Reports the progress of the transfer of this process to its job, in the background. If the job
/// is cancelled, the transfer is interrupted as by a signal.
class JobReporter {
  public:
    JobReporter(Session& session, std::string job_id);

    /// Sets the progress for the next report. Any thread.
    static void note(std::uint32_t percent);
    /// Ends the periodic reports with @p own, the result of the client so far, and returns the
    /// result to show.
    Status finish(const Status& own);

  private:
    /// Returns whether the job is cancelled. A report that fails does not affect the transfer.
    bool report(const std::string& error) const;

    const std::unique_ptr<v1::Transfers::Stub> stub_;
    const std::string job_id_;
    std::atomic<bool> is_cancelled_ = false;
    std::jthread thread_;
};

/// Shows a bar on a terminal, and otherwise a line from time to time with --verbose.
class ByteProgress {
  public:
    ByteProgress(const Session& session, std::uint64_t total) : session_(session), total_(total) {}
    ByteProgress(const ByteProgress&) = delete;
    ByteProgress& operator=(const ByteProgress&) = delete;
    ~ByteProgress() {
        if (is_drawn_) {
            session_.streams.err << "\r\033[K" << std::flush;
        }
    }

    void show(std::uint64_t done) {
        constexpr std::uint32_t kPercent = 100;
        const auto share =
            std::min(static_cast<std::uint32_t>(done / (total_ / kPercent + 1)), kPercent);
        JobReporter::note(share);
        const bool is_bar = session_.streams.err_is_terminal;
        const auto now = std::chrono::steady_clock::now();
        if (session_.options.quiet || !(is_bar || session_.options.verbose) || now < next_) {
            return;
        }
        next_ = now + std::chrono::milliseconds(is_bar ? 250 : 10000);
        const std::string text = fmt::format("{} of {}", format_size(done), format_size(total_));
        session_.streams.err << (is_bar
                                     ? "\r\033[K" + progress_line(share, kPercent, text,
                                                                  session_.streams.err_columns - 1)
                                     : text + "\n")
                             << std::flush;
        is_drawn_ = is_bar;
    }

  private:
    const Session& session_;
    const std::uint64_t total_;
    std::chrono::steady_clock::time_point next_{};
    bool is_drawn_ = false;
};

/// A call of the service Transfers. It has no deadline, because it lasts as long as the copy.
template <class Request>
class TransferRpc {
  public:
    using Stream = grpc::ClientReaderWriter<Request, v1::TransferEvent>;
    using Method = std::unique_ptr<Stream> (v1::Transfers::Stub::*)(grpc::ClientContext*);

    TransferRpc(Session& session, Method method)
        : session_(session),
          stub_(v1::Transfers::NewStub(session.client.channel())),
          stream_((stub_.get()->*method)(&context_)) {}

    /// A failure shows in the next receive() or in finish().
    void send(const Request& request) { stream_->Write(request); }

    /// Prints warnings instead of returning them.
    Result<v1::TransferEvent> receive() {
        v1::TransferEvent event;
        while (stream_->Read(&event)) {
            if (!event.opened().job_id().empty()) {
                reporter_.emplace(session_, event.opened().job_id());
            }
            if (!event.has_warning()) {
                return event;
            }
            session_.streams.err << "dnvmectl: warning: " << printable(event.warning()) << '\n';
        }
        return fail(Code::internal, "dnvmed has ended the transfer");
    }

    /// Waits until the daemon has cleaned up. Its error takes precedence over @p own. If both have
    /// succeeded, @p publish completes the output, and its failure also fails the job.
    Status finish(const Status& own, const std::function<Status()>& publish) {
        return finish(own).and_then([&] {
            const Status published = publish();
            return published || !reporter_ ? published : reporter_->finish(published);
        });
    }
    Status finish(const Status& own) {
        const Status reported = reporter_ ? reporter_->finish(own) : own;
        stream_->WritesDone();
        while (receive()) {
        }
        const grpc::Status status = stream_->Finish();
        return status.ok() ? reported : pass(session_.client.error_of(status));
    }

  private:
    Session& session_;
    const std::unique_ptr<v1::Transfers::Stub> stub_;
    grpc::ClientContext context_;
    const std::unique_ptr<Stream> stream_;
    std::optional<JobReporter> reporter_;
};

}  // namespace dnvme::ctl
