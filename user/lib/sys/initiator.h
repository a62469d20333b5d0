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
#include "plan/action.h"
#include "plan/kernel_state.h"
#include "sys/config_fs.h"
#include "sys/constants.h"
#include "sys/slow_steps.h"

namespace dnvme::sys {

/// Before each attempt of the kernel to mend a connection; but see stalls.h.
inline constexpr std::chrono::seconds kReconnectDelay{2};

/// What /dev/nvme-fabrics is asked to connect to. A broken connection is mended by the kernel for
/// as long as it takes; what is on its way fails a few seconds after it broke. Pure.
std::string connect_options(const plan::Connection& connection);

/// Has the kernel connect.
using Fabrics =
    std::function<Status(const plan::Connection& connection, std::chrono::milliseconds knock_for)>;
/// The real one. It looks first whether anybody is there, unless @p knock_for is 0: the kernel
/// would wait for minutes, and make no other connection meanwhile. Errors: unavailable (module
/// nvme-tcp is missing), and whatever the kernel says; ETIMEDOUT if nobody answers.
Status connect_by_fabrics(const plan::Connection& connection, std::chrono::milliseconds knock_for);

/// The one door to this machine as an NVMe/TCP host of logical disks. Works with either value of
/// nvme_core.multipath.
class Initiator {
  public:
    /// @p sys: /sys but in tests. @p patience_s: how long it waits for the kernel to connect or
    /// disconnect.
    explicit Initiator(Path sys, Fabrics fabrics = connect_by_fabrics, int patience_s = 10)
        : sys_(std::move(sys)), fabrics_(std::move(fabrics)), patience_s_(patience_s) {}

    /// All connections whose NQN can be that of a logical disk, by NQN; of several to one subsystem
    /// the one that is live.
    [[nodiscard]] Result<std::map<std::string, plan::Connection>> probe() const;
    /// Uuid of the logical disk -> path of its device, such as "/dev/nvme1n1". A namespace counts
    /// only if its identity is the one in the NQN of its subsystem.
    [[nodiscard]] Result<std::map<std::string, std::string>> devices() const;
    /// The path of one of them. For any thread. Error: not_found.
    [[nodiscard]] Result<std::string> device_of(const std::string& logical_disk) const;
    /// Calls @p use with that path, where the connection may just have been made: again and again
    /// while the device is not there, or @p use says not_found, as long as its patience lasts. For
    /// any thread.
    Status with_device(const std::string& logical_disk,
                       const std::function<Status(const std::string& path)>& use) const;

    /// The kernel looks for namespaces in the background: see settle(). A node that has not
    /// answered is not asked again before that; one that refuses is for a second. Error:
    /// unavailable (it takes long, and goes on; or an earlier one does).
    Status connect(const plan::Connection& connection);
    /// The same to a subsystem that gets its namespace later, of a node that may be about to lose
    /// its volumes because it is dead. So that is given little time to answer, and after any
    /// failure it is not asked in this way for half a minute.
    Status connect_invited(const plan::Connection& connection);
    /// Waits for the devices of all that was connected since the last time, up to two seconds.
    void settle();
    /// The kernel tells the other node, and waits for its answer for up to a minute. Errors:
    /// precondition (something stands on the device), unavailable (as above).
    Status disconnect(const plan::Disconnect& a);

  private:
    [[nodiscard]] std::string logical_disk_at(const Path& block) const;
    [[nodiscard]] plan::Connection connection_at(const Path& controller) const;
    [[nodiscard]] Result<std::string> find_device(const std::string& logical_disk) const;
    [[nodiscard]] std::uint64_t size_of(const Path& device) const;
    Status try_to_connect(const plan::Connection& connection, std::chrono::milliseconds knock_for);
    /// For no longer than its patience.
    Status run(const std::string& nqn, SlowSteps::Step step);
    [[nodiscard]] Status check_free(const std::string& nqn) const;

    Path sys_;
    mutable Constants<std::string> disks_;             ///< logical disk of a device; empty: none
    mutable Constants<plan::Connection> connections_;  ///< but for what changes
    mutable Mutex mutex_;
    /// Names of devices, by logical disk, as last seen: see device_of().
    mutable std::map<std::string, std::string> names_ DNVME_GUARDED_BY(mutex_);
    Fabrics fabrics_;
    const int patience_s_;
    std::vector<std::string> connected_;  ///< uuids of logical disks whose devices are to appear
    std::set<std::string> silent_;        ///< addresses where nobody has answered
    std::string stalled_;  ///< NQN of the last attempt, if that was left to the kernel
    /// By address: when the last attempt ended, if it succeeded.
    std::map<std::string, std::chrono::steady_clock::time_point> answered_;
    /// By address: until when connect_invited() does not ask there.
    std::map<std::string, std::chrono::steady_clock::time_point> shunned_;
    std::chrono::milliseconds refused_for_{0};
    SlowSteps steps_;  ///< by NQN
};

}  // namespace dnvme::sys
