// SPDX-License-Identifier: Apache-2.0
#include "dnvmectl/commands/transfer_call.h"

#include <condition_variable>
#include <csignal>
#include <mutex>
#include <thread>

#include <absl/strings/ascii.h>
#include <pthread.h>

#include "host/initiator.h"

namespace dnvme::ctl {

namespace {

std::atomic<bool> is_interrupted = false;
constexpr std::uint32_t kAllCopied = 100;
std::atomic<std::uint32_t> percent_done = 0;

/// Calls @p abort if the connection to dnvmed is lost before this object is destroyed. The next
/// daemon deletes the temporary volume, and the kernel would hold the I/O to it for minutes.
std::jthread watch_daemon(Session& session, std::function<void()> abort) {
    return std::jthread([channel = session.client.channel(),
                         abort = std::move(abort)](const std::stop_token& stop) {
        constexpr std::chrono::milliseconds kPoll{100};
        while (!stop.stop_requested()) {
            if (channel->WaitForStateChange(GRPC_CHANNEL_READY,
                                            std::chrono::system_clock::now() + kPoll)) {
                return abort();
            }
        }
    });
}

}  // namespace

void catch_interrupts() {
    struct sigaction action {};
    action.sa_handler = [](int /*signal*/) { is_interrupted = true; };
    action.sa_flags = static_cast<int>(SA_RESETHAND);
    for (const int signal : {SIGINT, SIGTERM, SIGHUP}) {
        struct sigaction before {};
        if (sigaction(signal, nullptr, &before) == 0 && before.sa_handler != SIG_IGN) {
            sigaction(signal, &action, nullptr);
        }
    }
    action.sa_flags = 0;
    action.sa_handler = [](int /*signal*/) {};
    sigaction(SIGUSR1, &action, nullptr);  // see JobReporter
    action.sa_handler = SIG_IGN;
    sigaction(SIGPIPE, &action, nullptr);
}

Status check_not_interrupted() {
    return !is_interrupted ? Status() : fail(Code::internal, "interrupted by a signal");
}

/// The signal ends a read or write that waits for a pipe.
JobReporter::JobReporter(Session& session, std::string job_id)
    : stub_(v1::Transfers::NewStub(session.client.channel())),
      job_id_(std::move(job_id)),
      thread_([this, copier = pthread_self()](const std::stop_token& stop) {
          constexpr std::chrono::seconds kPeriod{2};
          std::mutex mutex;
          std::unique_lock lock(mutex);
          std::condition_variable_any stopped;
          while (!stopped.wait_for(lock, stop, kPeriod, [&] { return stop.stop_requested(); })) {
              if (is_cancelled_ || report("")) {
                  is_cancelled_ = is_interrupted = true;
                  pthread_kill(copier, SIGUSR1);
              }
          }
      }) {}

void JobReporter::note(std::uint32_t percent) {
    percent_done = std::min(percent, kAllCopied - 1);
}

bool JobReporter::report(const std::string& error) const {
    constexpr std::chrono::seconds kTimeout{10};
    v1::ReportTransferRequest request;
    request.set_job_id(job_id_);
    request.set_percent(percent_done);
    request.set_error(error);
    grpc::ClientContext context;
    context.set_deadline(std::chrono::system_clock::now() + kTimeout);
    v1::ReportTransferResponse response;
    return stub_->ReportTransfer(&context, request, &response).ok() && response.is_cancelled();
}

/// The message may contain a path that is not UTF-8, which the API would refuse.
Status JobReporter::finish(const Status& own) {
    constexpr std::size_t kLongestError = 1000;
    thread_ = {};
    if (own) {
        percent_done = kAllCopied;
        report("");
        return own;
    }
    std::string error = own.error().message().substr(0, kLongestError);
    std::ranges::replace_if(error, std::not_fn(absl::ascii_isprint), '?');
    report(error);
    return is_cancelled_ ? fail(Code::conflict, "the job was cancelled") : own;
}

Status with_transfer_path(Session& session, const v1::TransferEvent::Opened& opened,
                          const std::function<Status(const std::string&)>& use) {
    const auto initiator =
        host::open_temporary_initiator(opened.host().nqn(), opened.host().uuid());
    const std::string& nqn = opened.volume().subsystem_nqn();
    std::vector<host::Connection> connected;
    Status done = fail(Code::precondition, "the volume has no portal");
    for (const v1::ControllerView& controller : opened.volume().controllers()) {
        for (const v1::Portal& portal : controller.portals()) {
            const host::Connection connection{.volume = opened.volume().volume().name(),
                                              .controller = controller.number(),
                                              .address = portal.address(),
                                              .port = portal.port(),
                                              .subsystem_nqn = controller.subsystem_nqn(),
                                              .tls = opened.volume().volume().tls_hosts(),
                                              .digests = true};
            done = initiator->connect(connection, keys::Secret(opened.dhchap_secret()));
            if (done) {
                connected.push_back(connection);
            }
        }
    }
    if (!connected.empty()) {
        const std::jthread watch = watch_daemon(session, [&] {
            for (const host::Connection& connection : connected) {
                (void)initiator->disconnect(connection);
            }
        });
        done = host::wait_for_device(nqn).and_then(use);
    }
    for (const host::Connection& connection : connected) {
        const Status disconnected = initiator->disconnect(connection);
        done = done ? disconnected : done;
    }
    return done;
}

}  // namespace dnvme::ctl
