// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <string>

#include "dnvme/v1/api.grpc.pb.h"

namespace dnvme::ctl {

/// A scripted daemon on a socket in a temporary directory. Set its fields only while no request is
/// in progress.
class FakeDaemon final : public v1::Dnvme::Service {
  public:
    FakeDaemon();
    ~FakeDaemon() override;

    [[nodiscard]] const std::string& socket() const { return socket_; }

    /// The status of every request.
    grpc::Status status;
    /// Do not answer until the client has given up.
    bool hang = false;
    v1::HostList hosts;
    v1::HostSecret host_secret;
    v1::VolumeView volume;
    /// An attached snapshot, which is listed only by name.
    v1::VolumeView snapshot;
    /// The request of the last change.
    v1::AttachRequest attach_request;
    v1::DeleteRequest delete_request;
    v1::ActivateVolumeRequest activate_request;

    grpc::Status GetInfo(grpc::ServerContext* context, const v1::GetInfoRequest* request,
                         v1::Info* info) override;
    grpc::Status ListHosts(grpc::ServerContext* context, const v1::ListRequest* request,
                           v1::HostList* answer) override;
    /// Denies access unless `host_secret` is set.
    grpc::Status GetHostSecret(grpc::ServerContext* context,
                               const v1::GetHostSecretRequest* request,
                               v1::HostSecret* answer) override;
    grpc::Status ListVolumes(grpc::ServerContext* context, const v1::ListRequest* request,
                             v1::VolumeList* answer) override;
    grpc::Status AttachVolume(grpc::ServerContext* context, const v1::AttachRequest* request,
                              grpc::ServerWriter<v1::Event>* events) override;
    grpc::Status DeleteVolume(grpc::ServerContext* context, const v1::DeleteRequest* request,
                              grpc::ServerWriter<v1::Event>* events) override;
    grpc::Status ActivateVolume(grpc::ServerContext* context,
                                const v1::ActivateVolumeRequest* request,
                                grpc::ServerWriter<v1::Event>* events) override;

  private:
    grpc::Status finish(grpc::ServerContext* context) const;

    std::string directory_;
    std::string socket_;
    std::unique_ptr<grpc::Server> server_;
};

/// The result of running dnvmectl.
struct Ran {
    int exit_code;
    std::string out;
    std::string err;
};

/// Runs dnvmectl with @p arguments; @p answer is typed at its terminal.
Ran run(std::vector<std::string> arguments);
Ran run_on_terminal(std::vector<std::string> arguments, const std::string& answer);

}  // namespace dnvme::ctl
