// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <map>
#include <stop_token>
#include <string>
#include <thread>

#include "client/client.h"
#include "core/daemon.h"
#include "dnvme/v1/migration.grpc.pb.h"

namespace dnvme::daemon {

/// The service Migrations. A thread of its own exchanges the state of each migration whose source
/// this node owns with the destination.
class MigrationService final : public v1::Migrations::Service {
  public:
    explicit MigrationService(Daemon& daemon);

    grpc::Status StartMigration(grpc::ServerContext* context,
                                const v1::StartMigrationRequest* request,
                                v1::MigrationResult* result) override;
    grpc::Status DecideMigration(grpc::ServerContext* context,
                                 const v1::DecideMigrationRequest* request,
                                 v1::MigrationResult* result) override;
    grpc::Status SyncMigration(grpc::ServerContext* context,
                               const v1::SyncMigrationRequest* request,
                               v1::SyncMigrationResponse* response) override;

  private:
    /// The connections to destinations, or their errors, by serialized credential.
    using Clients = std::map<std::string, Result<api::Client>>;

    /// Reads records, with the cluster keys.
    Result<store::Loaded> load(const store::Scope& scope);
    Status carry_out(Planner planner, bool dry_run, v1::Plan& plan);
    Status start(const v1::StartMigrationRequest& request, v1::Plan& plan);
    Status decide(const v1::DecideMigrationRequest& request, v1::Plan& plan);
    Status sync(const v1::SyncMigrationRequest& request, v1::SyncMigrationResponse& response);
    /// Calls the destination once, and records the result. Returns whether that was new.
    Result<bool> exchange(const store::Loaded& records, const v1::Volume& volume, Clients& clients);
    /// Returns the time until the next round.
    std::chrono::milliseconds exchange_all(const std::stop_token& stop, Clients& clients);

    Daemon& daemon_;
    std::jthread thread_;  ///< last, so that it ends first
};

}  // namespace dnvme::daemon
