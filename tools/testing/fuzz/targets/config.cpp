// SPDX-License-Identifier: Apache-2.0
// The text of dnvmed.toml, which MigrateStore receives through the API.
#include "runtime/config.h"

#include "target.h"

namespace dnvme::fuzz {

std::vector<std::string> seeds() {
    return {
        "node = 'n1'\n[store]\nkind = 'etcd'\nendpoints = ['http://192.0.2.1:2379']\n"
        "[security]\nauthenticate_nodes = false\n[failover]\noffline_s = 30\n"};
}

std::string mutate(std::string input, Random& /*random*/) {
    return mutate_bytes(std::move(input));
}

void run(std::string_view input) {
    const auto config = daemon::parse_config(input, "dnvmed.toml");
    require(config || config.error().code() == Code::invalid, "the error has the wrong code");
}

}  // namespace dnvme::fuzz
