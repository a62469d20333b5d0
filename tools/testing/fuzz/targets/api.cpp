// SPDX-License-Identifier: Apache-2.0
// Requests to a daemon with a simulated kernel, through its socket. The input is the name of a
// method, a newline and the serialized request.
//
// Changes are sent as dry runs, which validate and plan. The cluster thus stays the same, and one
// input is enough to reproduce a failure.
#include <filesystem>
#include <thread>

#include <fmt/format.h>
#include <grpcpp/create_channel.h>
#include <grpcpp/impl/codegen/sync_stream.h>

#include "api/service.h"
#include "cluster/open_store.h"
#include "example_cluster.h"

namespace dnvme::fuzz {

namespace {

using google::protobuf::Message;
using google::protobuf::MethodDescriptor;
using Methods = std::map<std::string, const MethodDescriptor*, std::less<>>;

/// A forwarded request is never answered, because the other nodes have no daemon.
constexpr std::chrono::milliseconds kDeadline{500};

/// Omits the methods without arguments, and those that would connect to addresses from the input.
/// The targets `token` and `config` cover what the latter parse.
const Methods& methods() {
    static const Methods all = [] {
        Methods found;
        for (const char* name : {"dnvme.v1.Dnvme", "dnvme.v1.Access", "dnvme.v1.Transfers"}) {
            const auto& service =
                *google::protobuf::DescriptorPool::generated_pool()->FindServiceByName(name);
            for (int i = 0; i < service.method_count(); ++i) {
                if (service.method(i)->input_type()->field_count() > 0) {
                    found[service.method(i)->name()] = service.method(i);
                }
            }
        }
        for (const char* name : {"InitCluster", "JoinCluster", "MigrateStore"}) {
            found.erase(name);
        }
        return found;
    }();
    return all;
}

struct Call {
    const MethodDescriptor* method = nullptr;
    std::unique_ptr<Message> request;
};

std::optional<Call> parse_call(std::string_view input) {
    const std::size_t end = input.find('\n');
    const auto method = methods().find(input.substr(0, end));
    if (end == std::string_view::npos || method == methods().end()) {
        return std::nullopt;
    }
    std::unique_ptr<Message> request(google::protobuf::MessageFactory::generated_factory()
                                         ->GetPrototype(method->second->input_type())
                                         ->New());
    if (!request->ParseFromString(std::string(input.substr(end + 1)))) {
        return std::nullopt;
    }
    return Call{method->second, std::move(request)};
}

/// Runs until the process exits.
class Node {
  public:
    Node() {
        config_.node = "n1";
        config_.store.path = ":memory:";
        config_.socket = std::filesystem::temp_directory_path() / fmt::format("fuzz-{}", getpid());
        auto store = daemon::open_store(config_).value();
        auto machine = std::make_unique<sys::Simulator>();
        add_nodes(*store, *machine);
        for (int number = 0; number < kExamples; ++number) {
            add_example(*store, *machine, number);
        }
        words = words_of(contents_of(*store));
        words.insert(words.end(), {"origin@s1", "site=s1", "/dev/sim7", "/dev/sim4k", "::1"});
        (void)store->transact({}, {{.key = store::status_key("n1"), .value = std::nullopt}});
        store::GuardedStore& opened = *store;
        membership_ = daemon::Membership::open(config_).value();
        archive_.emplace(opened, config_);
        daemon_.emplace(config_, true, daemon::identify("n1", true).value(), std::move(store),
                        std::move(machine), *thread_);
        service_.emplace(*daemon_, *archive_, *membership_, *thread_);
        access_.emplace(*daemon_, opened, *archive_, *membership_, *thread_);
        servers_ = daemon::serve(*service_, *access_, *membership_).value();
        thread_->post([this] { daemon_->start(); });
        std::thread([this] { (void)thread_->run(); }).detach();
        require(daemon_->info().has_value(), "start the daemon");
        channel = grpc::CreateChannel("unix:" + config_.socket, grpc::InsecureChannelCredentials());
        channel->WaitForConnected(std::chrono::system_clock::now() + std::chrono::minutes(1));
        std::filesystem::remove(config_.socket);
    }

    /// Returns when the daemon has processed all earlier requests.
    void wait_until_idle() {
        (void)thread_->ask<bool>([] { return true; });
    }

    Words words;
    std::shared_ptr<grpc::Channel> channel;

  private:
    daemon::Config config_;
    std::unique_ptr<daemon::StateThread> thread_ = daemon::StateThread::make().value();
    std::unique_ptr<daemon::Membership> membership_;
    std::optional<daemon::Archive> archive_;
    std::optional<daemon::Daemon> daemon_;
    std::optional<daemon::Service> service_;
    std::optional<daemon::AccessService> access_;
    std::vector<std::unique_ptr<grpc::Server>> servers_;
};

Node& node() {
    static Node* const started = std::make_unique<Node>().release();
    return *started;
}

}  // namespace

std::vector<std::string> seeds() {
    std::vector<std::string> all;
    for (const auto& [name, method] : methods()) {
        all.push_back(name + "\n");
    }
    v1::CreateVolumeRequest create;
    create.set_name("new");
    create.set_size_bytes(1U << 30U);
    all.push_back("CreateVolume\n" + create.SerializeAsString());
    return all;
}

std::string mutate(std::string input, Random& random) {
    const auto call = parse_call(input);
    if (!call || random() % 16 == 0) {
        return mutate_bytes(std::move(input));
    }
    mutate_field(*call->request, node().words, random);
    return call->method->name() + "\n" + call->request->SerializeAsString();
}

void run(std::string_view input) {
    const auto call = parse_call(input);
    if (!call) {
        return;
    }
    Message& request = *call->request;
    for (const auto& [name, value] : {std::pair("dry_run", true), std::pair("follow", false)}) {
        if (const auto* field = request.GetDescriptor()->FindFieldByName(name)) {
            request.GetReflection()->SetBool(&request, field, value);
        }
    }
    // On the wire, every kind of call is a stream in both directions.
    const std::string path =
        fmt::format("/{}/{}", call->method->service()->full_name(), call->method->name());
    grpc::ClientContext context;
    context.set_deadline(std::chrono::system_clock::now() + kDeadline);
    const std::unique_ptr<grpc::ClientReaderWriter<Message, grpc::ByteBuffer>> stream(
        grpc::internal::ClientReaderWriterFactory<Message, grpc::ByteBuffer>::Create(
            node().channel.get(), {path.c_str(), grpc::internal::RpcMethod::BIDI_STREAMING},
            &context));
    stream->WriteLast(request, {});
    for (grpc::ByteBuffer response; stream->Read(&response);) {
    }
    const grpc::Status status = stream->Finish();
    // gRPC reports an exception in a handler in this way.
    require(status.error_message() != "Unexpected error in RPC handling", path);
    node().wait_until_idle();
}

}  // namespace dnvme::fuzz
