// SPDX-License-Identifier: Apache-2.0
#include "dnvmectl/commands/head/settings.h"

#include <algorithm>
#include <charconv>

#include <fmt/format.h>

#include "dnvmectl/cli/arguments.h"

namespace dnvme::ctl {

namespace {

using Settings = v1::HeadSettings;

/// Hexadecimal with 0x, as the kernel prints it, or decimal.
Result<std::uint64_t> parse_key(const std::string& text) {
    const bool hex = text.starts_with("0x");
    std::uint64_t number = 0;
    const char* end = text.data() + text.size();
    const auto [rest, error] =
        std::from_chars(text.data() + (hex ? 2 : 0), end, number, hex ? 16 : 10);
    if (error != std::errc{} || rest != end) {
        return fail(
            Code::invalid,
            fmt::format("'{}' is not a number: use decimal or hexadecimal, such as 0xfe", text));
    }
    return number;
}

CLI::Option* add_setting(CLI::App& verb, const std::string& name, Settings& settings,
                         void (Settings::*set)(std::uint32_t), const std::string& description) {
    return add_number(
        verb, name, [&settings, set](std::uint32_t number) { (settings.*set)(number); },
        description);
}

std::vector<CLI::Option*> add_timing(CLI::App& verb, Settings& s) {
    return {
        add_setting(verb, "--activation-timeout-ms", s, &Settings::set_activation_timeout_ms,
                    "Time to wait for an activation before trying another path (default: 60000)"),
        add_setting(verb, "--queue-timeout-ms", s, &Settings::set_queue_timeout_ms,
                    "Time after which queued I/O fails; 0 means never (default: 0)"),
        add_setting(verb, "--max-tries", s, &Settings::set_max_tries,
                    "Attempts per I/O; 0 means no limit (default: 10)"),
        add_setting(verb, "--failover-interval-ms", s, &Settings::set_failover_interval_ms,
                    "Minimum time between attempts on one path (default: 1000)"),
        add_setting(
            verb, "--heartbeat-timeout-ms", s, &Settings::set_heartbeat_timeout_ms,
            "With activation nvme: time after which an unresponsive path fails (default: 3000)")};
}

std::vector<CLI::Option*> add_failback(CLI::App& verb, Settings& s) {
    CLI::Option* automatic = verb.add_flag_callback(
        "--failback", [&s] { s.set_automatic_failback(true); },
        "Return to a higher-priority path automatically");
    CLI::Option* manual = verb.add_flag_callback(
        "--no-failback", [&s] { s.set_automatic_failback(false); },
        "Stay on the active path (default)");
    manual->excludes(automatic);
    return {automatic, manual,
            add_setting(verb, "--failback-delay-ms", s, &Settings::set_failback_delay_ms,
                        "Time for which a path must be healthy before failback (default: 10000)")};
}

std::vector<CLI::Option*> add_keys(CLI::App& verb, Settings& s) {
    const auto set_opcode = [&s](std::uint64_t number) {
        s.set_opcode(static_cast<std::uint32_t>(std::min<std::uint64_t>(number, UINT32_MAX)));
    };
    return {add_taken(verb, "--opcode", parse_key, set_opcode,
                      "Admin opcode for activation nvme, 0xc0-0xff (default: 0xfe)")
                ->type_name("N"),
            add_taken(
                verb, "--pr-key", parse_key, [&s](std::uint64_t number) { s.set_pr_key(number); },
                "Reservation key; activation reservation needs a non-zero key (default: 0)")
                ->type_name("N")};
}

}  // namespace

std::vector<CLI::Option*> add_head_settings(CLI::App& verb, v1::HeadSettings& settings) {
    std::vector<CLI::Option*> all = add_timing(verb, settings);
    for (const auto& more : {add_failback(verb, settings), add_keys(verb, settings)}) {
        all.insert(all.end(), more.begin(), more.end());
    }
    return all;
}

}  // namespace dnvme::ctl
