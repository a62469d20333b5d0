// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "dnvme/v1/transfer.pb.h"
#include "operations/intent.h"

/// The requests of which an export or import consists. See Documentation/internals/transfer.md.
namespace dnvme::daemon {

/// The state of one call. The steps fill it in.
struct Transfer {
    v1::Host host;  ///< has the name of the transfer
    v1::StreamHeader header{};
    std::optional<v1::Snapshot> base{};
    std::string volume_uuid{};  ///< of the volume to which the snapshot belongs
    bool encrypt = false;       ///< see v1::ImportRequest::Begin
    keys::Secret secret{};      ///< of `host`, if the volume requires TLS
};

/// Returns a transfer with a new name and NQN.
Transfer make_transfer(const std::string& node);

/// Converts the uuid of a snapshot of the volume with this uuid to the snapshot's identity, and
/// back. The identity is the same for all imported copies.
std::string convert_identity(const std::string& uuid, const std::string& volume_uuid);

/// Creates the read-only volume of an export.
Result<Intent> begin_export(const Context& context, const v1::ExportRequest& request,
                            Transfer& transfer);

/// Checks the fields of a header that came from a stream. Errors: invalid.
Status check_header(const v1::StreamHeader& header);
/// Creates the volume @p name for a full stream. See v1::Volume::filled_by.
Result<Intent> create_import_target(const Context& context, const std::string& name,
                                    const Transfer& transfer);
/// Creates the writable volume of an import into the volume @p name.
Result<Intent> begin_import(const Context& context, const std::string& name, Transfer& transfer);
/// Turns the thin devices of the detached transfer volume into the snapshot. @p used is the space
/// in use in each of its leg sets.
Result<Intent> commit_import(const Context& context, const Transfer& transfer,
                             const std::vector<v1::PoolSpace>& used);

/// Returns the names of the transfers that have records, and which only this node can be serving:
/// its own, and those of deleted nodes.
std::vector<std::string> transfers_of(const model::Cluster& cluster, const std::string& node);
/// Takes the next step that ends a transfer, whether it has succeeded or not. Repeat this until
/// transfers_of() no longer lists it.
Result<Intent> end_transfer(const Context& context, const std::string& name);

/// Creates the volume that receives an image, attached to the host of @p transfer. Errors: those of
/// create_volume().
Result<Intent> begin_image(const Context& context, const v1::CreateVolumeRequest& request,
                           Transfer& transfer);
/// Releases that volume for use. Precondition: it is detached. Errors: precondition.
Result<Intent> commit_image(const Context& context, const Transfer& transfer);

}  // namespace dnvme::daemon
