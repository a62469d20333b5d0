// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "core/daemon.h"
#include "dnvme/v1/transfer.grpc.pb.h"

namespace dnvme::daemon {

/// The gRPC service for export and import. Each call occupies one of gRPC's threads until it ends.
class TransferService final : public v1::Transfers::Service {
  public:
    explicit TransferService(Daemon& daemon) : daemon_(daemon) {}

    grpc::Status ExportSnapshot(
        grpc::ServerContext* context,
        grpc::ServerReaderWriter<v1::TransferEvent, v1::ExportRequest>* stream) override;
    grpc::Status ImportImage(
        grpc::ServerContext* context,
        grpc::ServerReaderWriter<v1::TransferEvent, v1::ImportRequest>* stream) override;
    grpc::Status ImportSnapshot(
        grpc::ServerContext* context,
        grpc::ServerReaderWriter<v1::TransferEvent, v1::ImportRequest>* stream) override;
    grpc::Status ReportTransfer(grpc::ServerContext* context,
                                const v1::ReportTransferRequest* request,
                                v1::ReportTransferResponse* response) override;

  private:
    Daemon& daemon_;
};

}  // namespace dnvme::daemon
