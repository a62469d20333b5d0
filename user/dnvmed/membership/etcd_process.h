// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include <sys/types.h>

#include "base/result.h"
#include "dnvme/v1/membership.pb.h"
#include "membership/node_files.h"

namespace dnvme::daemon {

/// Returns the path of the etcd program. Errors: precondition (it is not installed).
Result<std::string> find_etcd();

/// The etcd member of this node, as a child process without capabilities. It writes to the log of
/// the daemon. Not thread-safe.
class EtcdProcess {
  public:
    EtcdProcess() = default;
    EtcdProcess(const EtcdProcess&) = delete;
    EtcdProcess& operator=(const EtcdProcess&) = delete;
    ~EtcdProcess() { stop(); }

    /// The process is killed when the calling thread ends. Errors: those of find_etcd(), internal.
    Status start(const v1::LocalMembership& state, const NodeFiles& files);
    /// Kills the process and waits for it. On SIGTERM, etcd would refuse clients for several
    /// seconds while their leases expire.
    void stop();
    bool is_running();
    /// The value of trusted_issuers() at the last start. etcd does not reload it.
    [[nodiscard]] const std::string& trust() const { return trust_; }

  private:
    pid_t pid_ = 0;
    std::string trust_;
};

}  // namespace dnvme::daemon
