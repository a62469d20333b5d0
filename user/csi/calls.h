// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <initializer_list>
#include <set>
#include <string>
#include <utility>

#include "base/mutex.h"
#include "base/result.h"
#include "csi/csi.grpc.pb.h"

/// What all services of the driver share.
namespace dnvme::csi {

namespace spec = ::csi::v1;
using Call = grpc::ServerContext;

inline constexpr auto kDriverName = "csi.dnvme.io";
/// The only topology key. Its values are those of the label `site` of dnvme's nodes.
inline constexpr auto kSiteKey = "topology.csi.dnvme.io/site";

/// The code that becomes OUT_OF_RANGE, as in the API of dnvmed.
inline constexpr Code kOutOfRange = Code::compacted;

/// Checks that required fields are set. Each pair has the name of one, and whether it is set.
/// Errors: invalid.
Status require(std::initializer_list<std::pair<const char*, bool>> fields);

/// Treats the error not_found as success, as deletions must.
inline Status unless_gone(Status status) {
    return status || status.error().code() == Code::not_found ? Status() : status;
}

/// Adds every value of the enum `Type` of a capability list to @p response.
template <class Response>
grpc::Status list_capabilities(Response& response) {
    for (int type = 1; type <= Response::Type_MAX; ++type) {
        if (Response::Type_IsValid(type)) {
            response.add_capabilities()->mutable_rpc()->set_type(
                static_cast<typename Response::Type>(type));
        }
    }
    return grpc::Status::OK;
}

/// Runs calls, logs them and converts their errors. Thread-safe.
class Calls {
  public:
    /// Fails with ABORTED while another change of @p object is in progress.
    grpc::Status change(const char* method, const std::string& object,
                        const std::function<Status()>& run);
    static grpc::Status query(const char* method, const std::function<Status()>& run);

  private:
    Mutex mutex_;
    std::set<std::string> busy_ DNVME_GUARDED_BY(mutex_);
};

}  // namespace dnvme::csi
