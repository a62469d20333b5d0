// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "dnvme/v1/api.pb.h"
#include "dnvmectl/output/options.h"
#include "dnvmectl/output/streams.h"

namespace dnvme::ctl {

/// Displays the progress of a change on standard error: a bar on a terminal, or one line per step
/// with --verbose. Prints nothing in other cases or with --quiet.
class Progress {
  public:
    Progress(const GlobalOptions& options, const Streams& streams);
    ~Progress() { finish(); }
    Progress(const Progress&) = delete;
    Progress& operator=(const Progress&) = delete;

    void start(const v1::Plan& plan);
    void step(const v1::Step& step);
    /// Displays the progress of a background job.
    void percent(std::uint32_t done, const std::string& text);
    /// Erases the bar, so that later output starts on an empty line.
    void finish();

  private:
    enum class Style { none, bar, lines };
    static Style style_for(const GlobalOptions& options, const Streams& streams);

    void draw(std::uint32_t done, std::uint32_t total);

    Style style_;
    std::ostream& out_;
    std::size_t columns_;
    bool drawn_ = false;
    std::uint32_t last_percent_ = 0;
    v1::Plan plan_;
};

/// Formats "[####----] 12/37 create dm device ...", truncated to @p columns.
std::string progress_line(std::uint32_t done, std::uint32_t total, const std::string& action,
                          std::size_t columns);

}  // namespace dnvme::ctl
