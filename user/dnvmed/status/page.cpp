// SPDX-License-Identifier: Apache-2.0
#include "status/page.h"

#include <absl/strings/escaping.h>

namespace dnvme::daemon {

Result<Page> Page::open(const std::string& noun, std::uint32_t size, const std::string& token) {
    Page page;
    page.prefix_ = noun + ":";
    if (size != 0) {
        page.room_ = size;
    }
    if (token.empty()) {
        return page;
    }
    std::string text;
    if (!absl::WebSafeBase64Unescape(token, &text) || !text.starts_with(page.prefix_)) {
        return fail(Code::invalid,
                    "the page token is not from a list of " + noun + "s: start without a token");
    }
    page.last_ = text.substr(page.prefix_.size());
    return page;
}

bool Page::takes(const std::string& key) {
    if (last_ && key <= *last_) {
        return false;
    }
    if (room_ == 0U) {
        has_more_ = true;
        return false;
    }
    if (room_) {
        --*room_;
    }
    last_ = key;
    return true;
}

std::string Page::next_token() const {
    return has_more_ ? absl::WebSafeBase64Escape(prefix_ + last_.value_or("")) : "";
}

}  // namespace dnvme::daemon
