// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <concepts>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/number.h"
#include "base/result.h"
#include "base/words.h"

namespace dnvme {

/// Reads the words of a text in sequence. A missing or malformed word yields an empty value and
/// sets a sticky error, so the caller can check ok() once at the end. The text must outlive the
/// reader.
class WordReader {
  public:
    explicit WordReader(std::string_view text) : text_(text), words_(split_words(text)) {}

    [[nodiscard]] bool ok() const { return ok_; }
    [[nodiscard]] bool at_end() const { return next_ == words_.size(); }
    [[nodiscard]] std::size_t left() const { return words_.size() - next_; }

    std::string word() {
        if (at_end()) {
            ok_ = false;
            return "";
        }
        return words_[next_++];
    }
    template <std::integral Number>
    Number number() {
        return number_of<Number>(word());
    }
    /// Reads a word that consists of one letter.
    char letter() {
        const std::string text = word();
        ok_ = ok_ && text.size() == 1;
        return ok_ ? text[0] : '\0';
    }
    /// Reads "<number>/<number>".
    template <std::integral Number>
    std::pair<Number, Number> ratio() {
        const std::string text = word();
        const std::size_t slash = text.find('/');
        if (slash == std::string::npos) {
            ok_ = false;
            return {};
        }
        return {number_of<Number>(text.substr(0, slash)),
                number_of<Number>(text.substr(slash + 1))};
    }
    /// Reads an item count, and checks that @p words_each words per item follow.
    std::size_t count(std::size_t words_each) {
        const auto value = number<std::size_t>();
        ok_ = ok_ && value <= left() / words_each;
        return ok_ ? value : 0;
    }

    /// Returns @p value if all words were valid. Errors: internal (names @p subject and the text).
    template <class Value>
    Result<Value> result(Value value, std::string_view subject) const {
        if (!ok_)
            return fail(Code::internal, concat({subject, " cannot be parsed: '", text_, "'"}));
        return value;
    }

  private:
    template <std::integral Number>
    Number number_of(std::string_view text) {
        const auto value = to_number<Number>(text);
        ok_ = ok_ && value.has_value();
        return value.value_or(Number{});
    }

    std::string_view text_;
    std::vector<std::string> words_;
    std::size_t next_ = 0;
    bool ok_ = true;
};

}  // namespace dnvme
