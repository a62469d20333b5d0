// SPDX-License-Identifier: Apache-2.0
// The discovery controller. The input is what a host sends on one connection.
#include "discovery/controller.h"
#include "host_pdus.h"
#include "target.h"

namespace dnvme::fuzz {

namespace discovery = daemon::discovery;

std::vector<std::string> seeds() {
    namespace host = discovery::host;
    return {host::initialise() + host::connect("nqn.h1") + host::get_property(0) + host::enable() +
                host::identify() + host::enable_notices() + host::request_event() +
                host::get_log(1024, 4096) + host::keep_alive(),
            host::initialise(2, 3) + host::connect("nqn.h1"),
            host::initialise(1) + host::keep_alive()};
}

std::string mutate(std::string input, Random& /*random*/) {
    return mutate_bytes(std::move(input));
}

void run(std::string_view input) {
    constexpr std::size_t kMaxOverheadBytes = 256;
    constexpr std::size_t kMaxPduBytes = 9 * 1024;
    static const auto log = std::make_shared<const discovery::Log>(
        discovery::Log{1, {{"nqn.v1", "192.0.2.1", 4420, false}, {"nqn.v2", "::1", 4421, true}}});
    discovery::Controller controller(1, [](const std::string& /*nqn*/) { return log; });
    while (!input.empty() && !controller.has_failed()) {
        const std::size_t wanted = controller.wanted();
        require(wanted > 0 && wanted < kMaxPduBytes, "the input is not bounded");
        controller.receive(input.substr(0, wanted));
        input.remove_prefix(std::min(wanted, input.size()));
        controller.notify(log);
        const std::string output = std::exchange(controller.output(), {});
        require(output.size() <= discovery::kMaxTransferBytes + kMaxOverheadBytes,
                "the output is not bounded");
        require(!controller.host_nqn().empty() || output.find("nqn.v") == std::string::npos,
                "the log is revealed without a Connect command");
    }
}

}  // namespace dnvme::fuzz
