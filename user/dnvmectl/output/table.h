// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <ostream>
#include <string>
#include <variant>
#include <vector>

namespace dnvme::ctl {

enum class Tone { plain, good, warning, bad };

/// A table cell. Control characters are replaced with '?'.
struct Cell {
    Cell(std::string text, Tone tone = Tone::plain);     // NOLINT: implicit by design
    Cell(const char* text) : Cell(std::string(text)) {}  // NOLINT: as above

    std::string text;
    Tone tone;
};

struct TableStyle {
    bool headers = true;
    bool colour = false;
};

/// A table laid out by libsmartcols. Columns are two spaces apart and are never truncated or
/// wrapped. Lines have no trailing spaces.
class Table {
  public:
    /// A table without headers is a list of properties.
    explicit Table(std::vector<std::string> headers = {}) : headers_(std::move(headers)) {}

    Table& row(std::vector<Cell> cells);
    /// Adds a free-form line after the last row. It does not affect column widths.
    Table& note(std::string text);
    void print(std::ostream& out, const TableStyle& style) const;

  private:
    using Row = std::vector<Cell>;
    using Line = std::variant<Row, std::string>;

    std::vector<std::string> headers_;
    std::vector<Line> lines_;
};

}  // namespace dnvme::ctl
