// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "machine.h"

namespace dnvme::lives {

/// Passes one I/O at a time through the devices of all machines, down to the disks. Gates hold
/// failed I/O, leases expire, and arrays fail members. The ledger records every write that reaches
/// a member. Devices are named by their dm uuids.
class DataPath {
  public:
    explicit DataPath(Network& network) : network_(network) {}

    /// Sends a host read and then a write to all legs of a frontend, followed by all late writes.
    /// Returns whether the write is acknowledged.
    bool write(Machine& machine, const std::string& frontend);
    /// Sends an I/O of the kernel itself, such as a superblock write. Returns whether it completes.
    bool touch(Machine& machine, const std::string& uuid);
    /// Records the creation of the first thin volume in a pool.
    void format(Machine& machine, const std::string& pool);
    /// Sends the periodic probes of the lease gates.
    void probe_members(Machine& machine);
    /// Renews the expired leases whose members all answer again.
    void renew_leases(Machine& machine);
    /// Completes all rebuilds and copy passes that can make progress.
    void finish_rebuilds(Machine& machine);

  private:
    /// From the best to the worst.
    enum class Fate { done, fails, waits };

    void land_late_writes(Machine& machine);
    Fate enter(Machine& machine, const std::string& exported);
    Fate send(Machine& machine, const std::string& uuid);
    void verify(const std::string& member);
    Fate send_below(Machine& machine, const plan::DmDevice& device);
    Fate to_disk(Machine& machine, const plan::DmDevice& gate);
    Fate to_remote(Machine& machine, const std::string& member);
    Fate through_head(Machine& machine, const std::string& member);
    static bool is_acknowledged(Machine& machine, const plan::Connection& path,
                                Machine::Choice& choice);
    Fate through_frontend(Machine& machine, plan::DmDevice& frontend);
    Fate through_copy(Machine& machine, plan::DmDevice& copy);
    Fate through_move(Machine& machine, plan::DmDevice& copy);
    void finish_copy(Machine& machine, plan::DmDevice& copy);
    Fate through_member_gate(Machine& machine, plan::DmDevice& gate);
    Fate through_array(Machine& machine, plan::DmDevice& array);
    Fate through_lease(Machine& machine, plan::DmDevice& gate);
    Fate through_thin(Machine& machine, const plan::DmDevice& thin);
    bool are_probes_answered(Machine& machine, const plan::DmDevice& gate);

    Network& network_;
    bool is_of_host_ = false;
    bool is_read_only_ = false;  ///< it is a read, and changes no thin device
    Write sent_;                 ///< set by the last member gate that the I/O passed
    const plan::DmDevice* member_gate_ = nullptr;  ///< that gate
    bool may_fail_ = false;    ///< the only disk of a leg that has no other controller is gone
    Ledger::Members took_;     ///< members of the current leg that the I/O reached
    Ledger::Members rebuilt_;  ///< those in took_ that serve no reads
    std::map<std::string, Ledger::Members> done_;  ///< by leg
};

}  // namespace dnvme::lives
