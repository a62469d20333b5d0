// SPDX-License-Identifier: Apache-2.0
#include "health/health_checks.h"

namespace dnvme::daemon::health {

v1::Problem problem(const Check& check, const std::string& name, const std::string& message,
                    std::int64_t since_unix_s) {
    v1::Problem found;
    found.set_code(check.code);
    found.set_severity(check.severity);
    found.set_noun(check.noun);
    found.set_name(name);
    found.set_message(message);
    found.set_since_unix_s(since_unix_s);
    return found;
}

}  // namespace dnvme::daemon::health
