// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "base/mutex.h"
#include "base/result.h"
#include "plan/actions/action.h"
#include "plan/state/kernel_state.h"
#include "sys/os/config_fs.h"
#include "sys/os/slow_steps.h"
#include "sys/os/sysfs_cache.h"

namespace dnvme::sys {

/// The kernel's delay before each reconnect attempt. stalls.h may lengthen it.
inline constexpr std::chrono::seconds kReconnectDelay{2};
/// How long I/O waits for a reconnect before it fails.
inline constexpr std::chrono::seconds kFastIoFail{4};

/// Breaks the live @p connection and makes its I/O fail without waiting for kFastIoFail. The kernel
/// keeps reconnecting, and stalls.h restores the timeout. @p sys is /sys except in tests. Errors:
/// not_found (the connection is not live), and errors from the kernel.
Status fail_connection(const Path& sys, const plan::Connection& connection);

/// Returns the option string for /dev/nvme-fabrics. With these options the kernel reconnects
/// indefinitely, and in-flight I/O fails a few seconds after the connection breaks. The result
/// contains the secret. Pure.
std::string connect_options(const plan::Connection& connection);

/// A function that makes the kernel connect. Replaceable in tests.
using Fabrics = std::function<Status(const plan::Connection& connection,
                                     std::chrono::milliseconds probe_reachability)>;
/// The default Fabrics. Unless @p probe_reachability is 0, it first checks that the peer responds
/// within that time. Otherwise the kernel could wait for minutes and block all other connects.
/// Errors: unavailable (module nvme-tcp is missing), ETIMEDOUT (the peer does not respond), and
/// errors from the kernel.
Status connect_by_fabrics(const plan::Connection& connection,
                          std::chrono::milliseconds probe_reachability);

/// The only interface to the NVMe/TCP host driver, which connects to remote logical disks. It works
/// with either value of nvme_core.multipath.
class Initiator {
  public:
    /// @p sys is /sys except in tests. @p timeout_s limits the wait for a connect or disconnect.
    explicit Initiator(Path sys, Fabrics fabrics = connect_by_fabrics, int timeout_s = 10)
        : sys_(std::move(sys)), fabrics_(std::move(fabrics)), timeout_s_(timeout_s) {}

    /// Returns all connections whose NQN has the form of a logical disk's, or whose host NQN has
    /// the form of a node's, keyed by NQN. If a subsystem has several, the live one is returned.
    [[nodiscard]] Result<std::map<std::string, plan::Connection>> probe() const;
    /// Maps logical disk uuids to device paths, such as "/dev/nvme1n1". A namespace is included
    /// only if its identity matches the uuid in its subsystem NQN.
    [[nodiscard]] Result<std::map<std::string, std::string>> devices() const;
    /// Returns the device path of one logical disk. Thread-safe. Errors: not_found.
    [[nodiscard]] Result<std::string> device_of(const std::string& logical_disk) const;
    /// Calls @p use with the device path of a logical disk that may have just been connected.
    /// Retries until the timeout while the device is missing or @p use returns not_found.
    /// Thread-safe.
    Status with_device(const std::string& logical_disk,
                       const std::function<Status(const std::string& path)>& use) const;

    /// Connects. The kernel scans for namespaces in the background; see settle(). A node that did
    /// not respond is not tried again before settle(). A node that refuses is retried for one
    /// second. Errors: unavailable (this or an earlier attempt is slow and continues in the
    /// background).
    Status connect(const plan::Connection& connection);
    /// Connects to a subsystem that gets its namespace later. Its node may be dead and about to
    /// lose its volumes, so the timeout is short. After any failure, pre-connects to that node are
    /// suspended for 30 seconds.
    Status preconnect(const plan::Connection& connection);
    /// See plan::Reauthenticate. Does not wait for the result. Succeeds if the connection is gone.
    Status reauthenticate(const plan::Connection& connection);
    /// Waits up to two seconds for the devices of all connections made since the last call.
    void settle();
    /// Disconnects. The kernel notifies the remote node and waits up to a minute for its response.
    /// Errors: precondition (the device is in use), unavailable (as for connect()).
    Status disconnect(const plan::Disconnect& a);

  private:
    [[nodiscard]] std::string logical_disk_at(const Path& block) const;
    [[nodiscard]] plan::Connection connection_at(const Path& controller) const;
    [[nodiscard]] Result<std::string> find_device(const std::string& logical_disk) const;
    [[nodiscard]] std::uint64_t size_of(const Path& device) const;
    Status try_to_connect(const plan::Connection& connection,
                          std::chrono::milliseconds probe_reachability);
    /// Runs @p step and waits for at most the timeout.
    Status run(const std::string& nqn, SlowSteps::Step step);
    [[nodiscard]] Status check_free(const std::string& nqn) const;

    Path sys_;
    mutable Constants<std::string> disks_;             ///< device -> logical disk uuid, or empty
    mutable Constants<plan::Connection> connections_;  ///< the immutable fields only
    mutable Mutex mutex_;
    /// Last known device names by logical disk uuid. See device_of().
    mutable std::map<std::string, std::string> names_ DNVME_GUARDED_BY(mutex_);
    Fabrics fabrics_;
    const int timeout_s_;
    std::vector<std::string> connected_;  ///< uuids of logical disks whose devices are pending
    std::set<std::string> silent_;        ///< addresses that did not respond
    std::string stalled_;  ///< NQN of the last attempt, if it continued in the background
    /// Address -> end time of the last attempt, if that attempt succeeded.
    std::map<std::string, std::chrono::steady_clock::time_point> answered_;
    /// Address -> time until which preconnect() skips the address.
    std::map<std::string, std::chrono::steady_clock::time_point> shunned_;
    std::chrono::milliseconds refused_for_{0};
    SlowSteps steps_;  ///< by NQN
};

}  // namespace dnvme::sys
