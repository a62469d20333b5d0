// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/result.h"

namespace dnvme::daemon {

/// Selects one page of a list (AIP-158). A token holds the sort key of the last object, so it is
/// valid on every node, and objects that are created or deleted between pages do not shift others.
class Page {
  public:
    /// @p noun names the list. @p size 0 selects all objects. Errors: invalid (a foreign token).
    static Result<Page> open(const std::string& noun, std::uint32_t size, const std::string& token);

    /// The sort key after which the page begins. Empty for the first page.
    [[nodiscard]] std::string after() const { return last_.value_or(""); }
    /// Whether the object with the sort key @p key is on the page. Keys must ascend.
    bool takes(const std::string& key);
    /// Empty unless takes() has refused an object because the page was full.
    [[nodiscard]] std::string next_token() const;

  private:
    std::string prefix_;
    std::optional<std::uint32_t> room_;
    std::optional<std::string> last_;
    bool has_more_ = false;
};

}  // namespace dnvme::daemon
