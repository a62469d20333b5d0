// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "base/result.h"

namespace dnvme::plan::placement {

using Labels = std::map<std::string, std::string>;

/// Selects nodes and disks by their labels. A value type.
class Selector {
  public:
    /// Matches every node.
    Selector() = default;

    /// Parses rules of the form "key=value" or "key!=value". Several "=" rules for one key are
    /// alternatives, and all "!=" rules must hold. A disk's label overrides its node's label with
    /// the same key. The key "node" matches the node name. A missing label satisfies only "!=".
    /// Errors: invalid (names the rule).
    static Result<Selector> parse(const std::vector<std::string>& rules);

    /// @p of_disk holds the labels of the disk when a disk is being matched.
    [[nodiscard]] bool matches(const std::string& node, const Labels& labels,
                               const Labels& of_disk = {}) const;
    /// The rules as given, such as "site=a, rack!=7". Empty if every node matches.
    [[nodiscard]] const std::string& text() const { return text_; }

  private:
    using Values = std::map<std::string, std::set<std::string>>;

    Values wanted_;
    Values unwanted_;
    std::string text_;
};

}  // namespace dnvme::plan::placement
