// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "machine.h"

namespace dnvme::lives {

/// One I/O at a time on its way through the devices of all machines, down to the disks. Gates hold
/// what comes back with an error, leases run out, arrays fail members; the ledger hears of all
/// that lands. Devices are named by their dm uuids.
class DataPath {
  public:
    explicit DataPath(Network& network) : network_(network) {}

    /// Of a host, to all legs of a frontend, and a read before it. All late writes follow it.
    /// Returns whether it is acknowledged.
    bool write(Machine& machine, const std::string& frontend);
    /// Of the kernel itself, such as that of a superblock. Returns whether it is done.
    bool touch(Machine& machine, const std::string& uuid);
    /// A pool gets its thin volume.
    void format(Machine& machine, const std::string& pool);
    /// What gates with a lease do by themselves.
    void probe_members(Machine& machine);
    /// Those that have run out, and whose members all answer again.
    void renew_leases(Machine& machine);
    /// All arrays and copy devices have done what they can.
    void finish_rebuilds(Machine& machine);

  private:
    /// From the best to the worst.
    enum class Fate { done, fails, waits };

    void land_late_writes(Machine& machine);
    Fate enter(Machine& machine, const std::string& exported);
    Fate send(Machine& machine, const std::string& uuid);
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
    Write sent_;                 ///< by the last gate of a member that it went through
    bool may_fail_ = false;      ///< the only disk of a leg that has no other controller is gone
    Ledger::Members took_;       ///< of the leg that it is in
    Ledger::Members rebuilt_;    ///< those of them that are not read from
    std::map<std::string, Ledger::Members> done_;  ///< by leg
};

}  // namespace dnvme::lives
