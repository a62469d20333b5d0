// SPDX-License-Identifier: Apache-2.0
#include "node.h"

#include <stdexcept>

#include <fmt/format.h>

#include "operations/object_ids.h"
#include "store/records.h"

namespace dnvme::bench {

namespace {

constexpr std::uint64_t kLegBytes = 1ULL << 30;
constexpr std::uint32_t kPorts = 4000;

template <class T>
T demand(Result<T> result) {
    if (!result) {
        throw std::runtime_error(result.error().message());
    }
    if constexpr (!std::is_void_v<T>) {
        return std::move(*result);
    }
}

class DiscardingSink : public daemon::EventSink {
  public:
    void push(v1::Event /*event*/) override {}
};

}  // namespace

Node::Node(std::int64_t volumes)
    : sqlite_(demand(store::open_sqlite(":memory:"))),
      store_(*sqlite_),
      agent_(store_, machine_, plan::Settings{.node = "n1"}),
      operations_(store_, machine_, agent_, "n1") {
    demand(store::load(store_));  // the cluster's record
    set_up_node();
    for (std::int64_t number = 0; number < volumes; number++) {
        const std::string name = fmt::format("v{}", number);
        create_volume(name, 1);
        v1::AttachRequest request;
        request.set_volume(name);
        request.set_host("h1");
        run("AttachVolume", daemon::attach_volume, request);
    }
}

void Node::set_up_node() {
    v1::CreateNodeRequest node;
    node.set_name("n1");
    node.add_portals()->set_address("192.0.2.1");
    node.mutable_portals(0)->set_port(4420);
    run("CreateNode", daemon::create_node, node);
    v1::SetNodeRequest ports;
    ports.set_name("n1");
    ports.set_port_count(kPorts);
    run("SetNode", daemon::set_node, ports);
    for (int number = 0; number < 4; number++) {
        v1::CreateDiskRequest disk;
        disk.set_path(fmt::format("/dev/sim{}", number));
        run("CreateDisk", daemon::create_disk, disk);
    }
    v1::CreateHostRequest host;
    host.set_name("h1");
    host.set_nqn("nqn.2026-01.org.example:h1");
    run("CreateHost", daemon::create_host, host);
}

void Node::create_volume(const std::string& name, std::uint32_t legs) {
    v1::CreateVolumeRequest request;
    request.set_name(name);
    request.set_size_bytes(legs * kLegBytes);
    request.set_legs(legs);
    request.set_redundancy(v1::REDUNDANCY_RAID1);
    run("CreateVolume", daemon::create_volume, request);
}

void Node::delete_volume(const std::string& name) {
    v1::DeleteRequest request;
    request.set_name(name);
    run("DeleteVolume", daemon::delete_volume, request);
}

template <class Request>
void Node::run(const char* method,
               Result<daemon::Intent> (*verb)(const daemon::Context&, const Request&),
               const Request& request) {
    DiscardingSink no_events;
    auto pending = demand(
        operations_.begin({.plan = [&](const auto& context) { return verb(context, request); },
                           .scope = daemon::scope_of_request(method, request)},
                          false, no_events));
    if (pending) {
        demand(operations_.poll(*pending, true, no_events).value());
    }
}

}  // namespace dnvme::bench
