// SPDX-License-Identifier: Apache-2.0
#include "dnvmectl/cli/help.h"

#include <set>
#include <sstream>
#include <string>

#include <CLI/Formatter.hpp>
#include <fmt/format.h>
#include <fmt/ranges.h>

namespace dnvme::ctl {

namespace {

constexpr std::size_t kHelpWidth = 80;
constexpr std::size_t kNameWidth = 24;

std::string wrap_words(const std::string& text, std::size_t width) {
    std::istringstream words(text);
    std::string done;
    std::string line;
    for (std::string next; words >> next;) {
        if (!line.empty() && line.size() + 1 + next.size() > width) {
            done += line + '\n';
            line.clear();
        }
        line += (line.empty() ? "" : " ") + next;
    }
    return done + line;
}

/// Sorts by name, because the order of the pointers differs between builds.
std::string option_relation(const char* relation, const std::set<CLI::Option*>& options) {
    std::set<std::string> names;
    for (const CLI::Option* option : options) {
        names.insert(option->get_name());
    }
    return names.empty() ? "" : fmt::format("; {} {}", relation, fmt::join(names, ", "));
}

class HelpFormatter final : public CLI::Formatter {
  public:
    HelpFormatter() {
        column_width(kNameWidth);
        label("SUBCOMMAND", "COMMAND");
        label("Positionals", "Arguments");
    }

    std::string make_option_opts(const CLI::Option* option) const override {
        const bool has_value = option->get_type_size() != 0 && !option->get_type_name().empty();
        return (has_value ? " " + option->get_type_name() : "") +
               (option->get_required() ? " (required)" : "");
    }

    std::string make_option_desc(const CLI::Option* option) const override {
        return wrap_words(option->get_description() +
                              option_relation("requires", option->get_needs()) +
                              option_relation("conflicts with", option->get_excludes()),
                          kHelpWidth - kNameWidth);
    }

    /// Appends the footer itself, because the versions of CLI11 differ in the blank line before it.
    std::string make_help(const CLI::App* app, std::string name,
                          CLI::AppFormatMode mode) const override {
        std::string text = CLI::Formatter::make_help(app, std::move(name), mode);
        text.erase(text.find_last_not_of('\n') + 1);
        const bool is_program = app->get_parent() == nullptr;
        return text + "\n\n" + app->get_footer() +
               (is_program ? "\n" : "\n\nRun 'dnvmectl --help' for the global options.\n");
    }

    std::string make_footer(const CLI::App* /*app*/) const override { return {}; }
};

}  // namespace

std::shared_ptr<CLI::FormatterBase> make_help_formatter() {
    return std::make_shared<HelpFormatter>();
}

}  // namespace dnvme::ctl
