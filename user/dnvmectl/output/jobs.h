// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "dnvmectl/output/printer.h"

/// The output of the commands for jobs and events.
namespace dnvme::ctl {

void print_list(const Printer& out, const v1::JobList& jobs);
/// @p answer is the last one of WaitJob.
void print_job_ended(const Printer& out, const std::string& id, const v1::JobList& answer);
void print_job_cancelled(const Printer& out, const std::string& id);
/// Prints one line and flushes it.
void print_event(const Printer& out, const v1::ClusterEvent& event);

}  // namespace dnvme::ctl
