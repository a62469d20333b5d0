// SPDX-License-Identifier: Apache-2.0
#include "tasks/task_store.h"

#include <algorithm>
#include <map>

#include <fmt/format.h>

namespace dnvme::daemon {
namespace {

constexpr const char* kOpenTasks = "/dnvme/.tasks/open/";
constexpr const char* kEndedTasks = "/dnvme/.tasks/ended/";
/// A task has at most three writers: its client, the leader, and a request to cancel it.
constexpr int kMostEditAttempts = 5;

std::string task_key(const char* prefix, const v1::Task& task) {
    return fmt::format("{}{}/{:016}", prefix, task.id(), task.created_unix_ms());
}

void add_writes(const v1::Task& task, std::vector<store::Write>& writes) {
    writes.push_back(write_of(task));
    if (task.state() != v1::Job::RUNNING) {
        writes.push_back({.key = task_key(kOpenTasks, task), .value = std::nullopt});
    }
}

}  // namespace

store::Write write_of(const v1::Task& task) {
    return {.key = task_key(task.state() == v1::Job::RUNNING ? kOpenTasks : kEndedTasks, task),
            .value = task.SerializeAsString()};
}

void replace_task(const StoredTask& before, const v1::Task& after,
                  std::vector<store::Compare>& compares, std::vector<store::Write>& writes) {
    compares.push_back(
        {.key = task_key(kOpenTasks, before.task), .mod_revision = before.mod_revision});
    add_writes(after, writes);
}

/// No decision about data depends on a task, so a damaged one is skipped.
Result<StoredTasks> TaskStore::list(const std::string& prefix) const {
    return store_.list(prefix).map([](const store::Snapshot& listed) {
        StoredTasks tasks;
        for (const store::Entry& entry : listed.entries) {
            v1::Task task;
            if (task.ParseFromString(entry.value) && write_of(task).key == entry.key) {
                tasks.push_back({.task = std::move(task), .mod_revision = entry.mod_revision});
            }
        }
        return tasks;
    });
}

Result<StoredTasks> TaskStore::running(const std::string& prefix) const {
    return list(kOpenTasks + prefix);
}

/// A task that ends between the two reads is found by both.
Result<StoredTasks> TaskStore::all(const std::string& prefix) const {
    std::map<std::string, StoredTask> by_key;
    for (const char* state : {kOpenTasks, kEndedTasks}) {
        auto listed = list(state + prefix);
        if (!listed) {
            return listed;
        }
        for (const StoredTask& stored : *listed) {
            by_key.insert_or_assign(task_key("", stored.task), stored);
        }
    }
    StoredTasks tasks;
    for (auto& [key, stored] : by_key) {
        tasks.push_back(std::move(stored));
    }
    return tasks;
}

Status TaskStore::save(const v1::Task& task) const {
    std::vector<store::Write> writes;
    add_writes(task, writes);
    return store_.transact({}, writes).map([](std::int64_t /*revision*/) {});
}

Result<v1::Task> TaskStore::edit(const std::string& id,
                                 const std::function<void(v1::Task&)>& change) const {
    for (int attempt = 1;; ++attempt) {
        const auto found = running(id + "/");
        if (!found || found->empty()) {
            return found ? fail(Code::not_found, "the job is not running") : pass(found.error());
        }
        v1::Task task = found->back().task;
        change(task);
        if (task.SerializeAsString() == found->back().task.SerializeAsString()) {
            return task;
        }
        std::vector<store::Compare> compares;
        std::vector<store::Write> writes;
        replace_task(found->back(), task, compares, writes);
        const auto written = store_.transact(compares, writes);
        if (written || written.error().code() != Code::conflict || attempt == kMostEditAttempts) {
            return written.map([&](std::int64_t /*revision*/) { return task; });
        }
    }
}

Status TaskStore::trim(std::int64_t now_unix_s) const {
    return list(kEndedTasks).and_then([&](StoredTasks tasks) {
        std::ranges::sort(tasks, std::greater(), &StoredTask::mod_revision);
        std::map<v1::Job::Kind, std::size_t> counts;
        std::vector<store::Step> deletions;
        for (const auto& [task, revision] : tasks) {
            if (++counts[task.kind()] > kMostKept || task.ended_unix_s() < now_unix_s - kKeptS) {
                deletions.push_back(
                    {.write = {.key = task_key(kEndedTasks, task), .value = std::nullopt},
                     .mod_revision = revision});
            }
        }
        return deletions.empty() ? Status()
                                 : store::write_steps(store_, deletions, store::kEtcdLimits);
    });
}

}  // namespace dnvme::daemon
