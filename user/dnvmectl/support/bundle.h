// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <string>
#include <vector>

#include "base/result.h"

namespace dnvme::ctl {

/// The text files of a support bundle.
class Bundle {
  public:
    /// Adds a file after redact(). If @p text is an error, notes that in omitted() instead.
    void add(const std::string& name, const Result<std::string>& text);

    [[nodiscard]] const std::map<std::string, std::string>& files() const { return files_; }
    /// One line for each file that could not be collected.
    [[nodiscard]] const std::vector<std::string>& omitted() const { return omitted_; }
    /// Returns a tar.gz archive of the files and of omitted(). Errors: internal.
    [[nodiscard]] Result<std::string> pack() const;

  private:
    std::map<std::string, std::string> files_;
    std::vector<std::string> omitted_;
};

}  // namespace dnvme::ctl
