// SPDX-License-Identifier: Apache-2.0
#include "dnvmectl/output/jobs.h"

#include <set>

#include <fmt/format.h>

#include "base/unix_time.h"
#include "client/words.h"
#include "dnvmectl/output/cells.h"
#include "dnvmectl/output/verdict.h"

namespace dnvme::ctl {

namespace {

bool has_ended(const v1::Job& job) {
    return job.ended_unix_s() != 0;
}

std::string progress_of(const v1::Job& job) {
    if (has_ended(job)) {
        return api::word(job.state());
    }
    return job.has_percent() ? fmt::format("{}%", job.percent()) : "-";
}

std::string details_of(const v1::Job& job) {
    if (!has_ended(job)) {
        return or_dash(job.what());
    }
    const std::string& text = job.error().empty() ? job.result() : job.error();
    return fmt::format("ended {}{}{}", time_words(job.ended_unix_s()), text.empty() ? "" : "; ",
                       text);
}

}  // namespace

void print_list(const Printer& out, const v1::JobList& jobs) {
    if (out.is_json()) {
        auto json = to_json(jobs);
        json.erase("ended");
        return out.print_json(json);
    }
    if (out.is_quiet()) {
        std::set<std::string> printed;
        for (const v1::Job& job : jobs.jobs()) {
            if (printed.insert(job.id()).second) {
                out.stream() << job.id() << '\n';
            }
        }
        return;
    }
    Table table({"JOB", "OBJECT", "NODE", "PROGRESS", "SINCE", "DETAILS", "ID"});
    for (const v1::Job& job : jobs.jobs()) {
        table.row({api::word(job.kind()), fmt::format("{} {}", job.noun(), job.name()),
                   or_dash(job.node()), progress_of(job),
                   job.since_unix_s() == 0 ? "-" : time_words(job.since_unix_s()), details_of(job),
                   job.id()});
    }
    out.print(table);
}

void print_job_ended(const Printer& out, const std::string& id, const v1::JobList& answer) {
    if (out.is_json()) {
        return out.print_json({{"ended", {{"id", id}, {"jobs", to_json(answer).at("ended")}}}});
    }
    out.say("job {} has ended{}", id,
            answer.ended().empty() ? ", or never ran: no result is kept" : "");
    for (const v1::Job& job : answer.ended()) {
        const std::string& text = job.error().empty() ? job.result() : job.error();
        out.say("{} {}: {}{}{}", job.noun(), job.name(), api::word(job.state()),
                text.empty() ? "" : "; ", text);
    }
}

void print_job_cancelled(const Printer& out, const std::string& id) {
    if (out.is_json()) {
        return out.print_json({{"cancelled", {{"id", id}}}});
    }
    out.say("job {} is cancelled", id);
}

void print_event(const Printer& out, const v1::ClusterEvent& event) {
    if (out.is_json()) {
        return out.print_json_line(to_json(event));
    }
    out.stream() << fmt::format("{}  {} {} {}", time_words(event.time_unix_s()), event.noun(),
                                event.name(), event.what())
                 << std::endl;
}

}  // namespace dnvme::ctl
