// SPDX-License-Identifier: Apache-2.0
#include "store/etcd_watch.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "store/checks.h"
#include "store/etcd_messages.h"

namespace dnvme::store {

namespace {

using Clock = std::chrono::steady_clock;

}  // namespace

EtcdWatch::EtcdWatch(EtcdClient& etcd, const std::string& prefix, std::int64_t from, EtcdList* list)
    : etcd_(etcd), list_(list), delivered_(from - 1) {
    auto* create = request_.mutable_create_request();
    set_prefix(prefix, *create);
    // Periodic progress notifications keep an idle watch from falling behind the compacted
    // revision.
    create->set_progress_notify(true);
}

Result<Changes> EtcdWatch::next(std::chrono::milliseconds timeout) {
    const Deadline deadline = Clock::now() + timeout;
    Changes changes;
    do {
        if (auto received = read(deadline, changes); !received) {
            return pass(received.error());
        }
    } while (changes.events.empty() && Clock::now() < deadline);
    if (changes.events.empty() && fault_reason_) {
        return pass(*fault_reason_);
    }
    changes.revision = delivered_;
    return changes;
}

/// Reads until the deadline or the first fault. Errors: those that end the watch.
Status EtcdWatch::read(Deadline deadline, Changes& changes) {
    if (compacted_) {
        return pass(*compacted_);
    }
    if (!stream_ || stream_->is_left_behind()) {
        request_.mutable_create_request()->set_start_revision(
            starts_early_ ? std::max<std::int64_t>(delivered_, 1) : delivered_ + 1);
        stream_ = std::make_unique<EtcdStream>(etcd_, request_);
        fault_reason_ = Error(Code::unavailable, "etcd has not answered yet");
    }
    auto response = stream_->next(deadline);
    if (!response) {
        return fail_over(response.error(), deadline);
    }
    return *response ? take(**response, changes) : Status();
}

Status EtcdWatch::take(etcdserverpb::WatchResponse& response, Changes& changes) {
    if (response.compact_revision() != 0) {
        compacted_ = history_gone(response.compact_revision(), delivered_ + 1).value();
        stream_.reset();
        return pass(*compacted_);
    }
    if (response.canceled()) {
        return cancel(response.cancel_reason());
    }
    fault_reason_.reset();
    canceled_ = false;
    if (response.created()) {
        if (!std::exchange(starts_early_, true) && response.header().revision() > delivered_) {
            stream_.reset();
        }
        return {};  // ignore its revision: earlier events may still follow
    }
    if (auto& events = *response.mutable_events(); !events.empty()) {
        const auto is_new = [this](const auto& one) {
            return one.kv().mod_revision() > delivered_;
        };
        events.erase(events.begin(), std::find_if(events.begin(), events.end(), is_new));
        if (events.empty()) {
            return {};
        }
    }
    if (list_ != nullptr && !response.events().empty()) {
        list_->apply_events(delivered_, response);
    }
    // A response with events may be only the first of several up to the revision in its header.
    delivered_ = std::max(delivered_, response.events().empty()
                                          ? response.header().revision()
                                          : response.events().rbegin()->kv().mod_revision());
    changes.events = to_events(response);
    return {};
}

/// etcd 3.4 cancels a watch with the same message for an outdated token as for a denied permission.
Status EtcdWatch::cancel(const std::string& reason) {
    stream_.reset();
    fault_reason_ = Error(Code::unavailable, fmt::format("etcd ended the watch: {}", reason));
    if (std::exchange(canceled_, true)) {
        return fail(Code::precondition, fault_reason_->message());
    }
    etcd_.forget_token();
    return {};
}

Status EtcdWatch::fail_over(const Error& error, Deadline deadline) {
    stream_.reset();
    fault_reason_ = error;
    if (error.code() != Code::unavailable) {
        return pass(error);
    }
    etcd_.pause(deadline);
    return {};
}

}  // namespace dnvme::store
