// SPDX-License-Identifier: Apache-2.0
#include "relay.h"

#include <algorithm>
#include <chrono>

#include <fmt/format.h>
#include <spdlog/spdlog.h>

#include "base/uuid.h"
#include "node_status.h"
#include "status_code.h"
#include "store/notes.h"
#include "store/statuses.h"

namespace dnvme::daemon {

namespace {

constexpr std::uint32_t kVersion = 1;
/// How long it takes at most until this ends when it is told to, with a store that answers.
constexpr std::chrono::milliseconds kLook{250};

std::string prefix_for(const std::string& node) {
    return store::kRequestPrefix + node + "/";
}

std::string answer_key(const std::string& request_key) {
    return store::kAnswerPrefix + request_key.substr(request_key.rfind('/') + 1);
}

}  // namespace

store::Write request_for(const std::string& node, v1::RelayedRequest request,
                         store::LeaseId lease) {
    request.set_schema_version(kVersion);
    request.set_lease(lease);
    return {.key = prefix_for(node) + make_uuid(),
            .value = request.SerializeAsString(),
            .lease = lease};
}

Relay::~Relay() {
    stop_ = true;
    if (thread_.joinable()) {
        thread_.join();
    }
}

void Relay::start() {
    thread_ = std::thread([this] { run(); });
}

/// Without a lease it may be the second daemon of this name, and the requests are not for it.
void Relay::run() {
    while (!stop_) {
        const auto asked = store_.list(prefix_for(node_));
        if (asked && presence_.lease() && serve_all(*asked)) {
            wait_for_more(asked->revision + 1);
        } else {
            std::this_thread::sleep_for(kLook);
        }
    }
}

/// False if one is left.
bool Relay::serve_all(const store::Snapshot& asked) {
    return std::ranges::all_of(
        asked.entries, [this](const store::Entry& entry) { return !stop_ && serve(entry); });
}

/// What is said here is looked up again: a watch that has lost its history tells as much.
void Relay::wait_for_more(std::int64_t from) {
    const auto watch = store_.watch(prefix_for(node_), from);
    while (!stop_) {
        const auto changes = watch->next(kLook);
        if (changes ? !changes->events.empty() : changes.error().code() != Code::unavailable) {
            return;
        }
    }
}

/// False if it could not be taken, and is still there for all we know.
bool Relay::serve(const store::Entry& entry) {
    v1::RelayedRequest request;
    const bool is_known = request.ParseFromString(entry.value) &&
                          request.schema_version() == kVersion &&
                          request.request_case() != v1::RelayedRequest::REQUEST_NOT_SET;
    const auto taken = store_.transact({{.key = entry.key, .mod_revision = entry.mod_revision}},
                                       {{.key = entry.key, .value = std::nullopt}});
    const bool is_gone = taken || taken.error().code() == Code::conflict;
    if (request.roll_call()) {
        return is_gone;
    }
    if (taken && is_known) {
        answer(entry.key, request, worker_(request));
    } else if (taken) {
        answer(entry.key, request,
               to_relayed(
                   {Code::precondition,
                    fmt::format("node '{}' does not know this request: its dnvmed is older than "
                                "the one that asks",
                                node_)}));
    } else if (taken.error().code() == Code::unknown) {
        answer(entry.key, request,
               to_relayed({Code::conflict, "the store did not answer: try again"}));
    }
    return is_gone;
}

/// Until it is there, or nobody waits for it any more.
void Relay::answer(const std::string& key, const v1::RelayedRequest& request,
                   const v1::RelayedAnswer& answer) {
    while (!stop_) {
        const auto written = store_.transact({}, {{.key = key, .value = std::nullopt},
                                                  {.key = answer_key(key),
                                                   .value = answer.SerializeAsString(),
                                                   .lease = request.lease()}});
        if (written || (written.error().code() != Code::unavailable &&
                        written.error().code() != Code::unknown)) {
            return;
        }
        std::this_thread::sleep_for(kLook);
    }
}

/// Which daemon runs a node; another one each time that it starts.
Result<std::string> Relay::instance_of(const std::string& node) {
    const std::string key = store::status_key(node);
    const auto snapshot = store_.list(key);
    if (!snapshot) {
        return pass(snapshot.error());
    }
    store::Statuses statuses;
    if (const store::Entry* entry = store::find_entry(*snapshot, key)) {
        take(*entry, statuses);
        return statuses.online[node].instance();
    }
    return fail(Code::precondition,
                offline_words(node, statuses) + ": its daemon must run for this");
}

Result<v1::RelayedAnswer> Relay::ask(const std::string& node, v1::RelayedRequest request,
                                     const std::function<bool()>& waits) {
    const auto lease = presence_.lease();
    if (!lease) {
        return fail(Code::conflict, "this daemon is not known to the others yet: try again");
    }
    const auto instance = instance_of(node);
    if (!instance) {
        return pass(instance.error());
    }
    const store::Write write = request_for(node, std::move(request), *lease);
    const std::string& key = write.key;
    const auto asked = store_.transact({}, {write});
    if (!asked) {
        return pass(asked.error(), fmt::format("ask node '{}'", node));
    }
    auto answer = wait_for_answer(node, *instance, answer_key(key),
                                  [&] { return waits() && presence_.lease() == lease; });
    // What nobody waits for is not to be begun, and what was read has served its purpose.
    const auto cleared = store_.transact(
        {}, {{.key = key, .value = std::nullopt}, {.key = answer_key(key), .value = std::nullopt}});
    if (!cleared) {
        spdlog::debug("{}", cleared.error().message());
    }
    return answer;
}

Result<v1::RelayedAnswer> Relay::wait_for_answer(const std::string& node,
                                                 const std::string& instance,
                                                 const std::string& key,
                                                 const std::function<bool()>& waits) {
    bool runs = true;
    while (runs && waits()) {
        // In this order: an answer may be the last thing that a daemon does.
        const auto now = instance_of(node);
        runs = now ? *now == instance : now.error().code() != Code::precondition;
        const auto snapshot = store_.list(key);
        if (snapshot && !snapshot->entries.empty()) {
            v1::RelayedAnswer answer;
            answer.ParseFromString(snapshot->entries.front().value);
            return answer;
        }
        if (!snapshot) {
            std::this_thread::sleep_for(kLook);
        } else if (runs) {
            (void)store_.watch(key, snapshot->revision + 1)->next(kLook);
        }
    }
    return fail(Code::unknown,
                fmt::format("node '{}' has not answered, and may have done it or not: "
                            "look before you try again",
                            node));
}

}  // namespace dnvme::daemon
