// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/mutex.h"
#include "base/result.h"
#include "plan/action.h"
#include "plan/kernel_state.h"
#include "sys/config_fs.h"
#include "sys/memory.h"
#include "sys/settling.h"
#include "sys/slow_steps.h"

namespace dnvme::sys {

/// What of nvmet is ours.
struct NvmetState {
    std::map<std::string, plan::NvmetSubsystem> subsystems;
    std::map<std::uint16_t, plan::NvmetPort> ports;
    std::set<std::string> hosts;
    std::map<std::uint16_t, plan::NvmetPort> foreign_ports{};  ///< all other ports
};

/// The one door to the NVMe target's configuration. What fails half-way is undone.
///
/// What is ours: subsystems by their model "dnvme". Ports by a mark, a referral called "dnvme"
/// which is never enabled and so never told to anybody: a port says nothing about its maker, and
/// one that a crash left without any subsystem must still be known. A port of somebody else to
/// which one of our subsystems is linked is shown too, so that the link can be cut, but never
/// removed. Hosts: all names. They are safe to share: an entry grants nothing by itself, and the
/// kernel refuses to remove one that any subsystem allows.
///
/// Subsystems and ports are remembered for a minute, many for some: what somebody else changes of
/// them is seen that much later.
class NvmetConfigfs {
  public:
    /// @p root: /sys/kernel/config/nvmet but in tests. @p memory: how long they are remembered.
    /// @p settling: as for Settling.
    NvmetConfigfs(ConfigFs& fs, Path root,
                  std::chrono::milliseconds memory = std::chrono::minutes(1),
                  std::chrono::milliseconds settling = std::chrono::seconds(1))
        : fs_(fs),
          root_(std::move(root)),
          settling_(settling),
          known_subsystems_(memory),
          known_ports_(memory) {}

    /// Nobody can list the ports while one is being removed. So the others are noted in @p file
    /// before, for a daemon that follows meanwhile (sys/orphans.h).
    void note_ports_in(Path file) { ports_note_ = std::move(file); }

    /// Makes the next probe() read the port again.
    void forget_port(std::uint16_t id) { change_port(id); }
    /// Empty if the module is not loaded.
    Result<NvmetState> probe();
    /// The dm uuid of what a subsystem exports; empty if that is nothing, or not ours.
    [[nodiscard]] Result<std::string> device_of(const std::string& nqn) const;

    Status create_host(const std::string& nqn);
    /// Success if a subsystem that is not ours still uses the entry.
    Status remove_host(const std::string& nqn);
    Status create_subsystem(const plan::CreateSubsystem& a);
    Status remove_subsystem(const std::string& nqn);
    Status create_namespace(const std::string& nqn, std::uint32_t nsid,
                            const plan::NvmetNamespace& ns);
    /// The kernel does not tell which size hosts were told: remembered here, not known of a
    /// namespace that was made before.
    Status announce_size(const plan::AnnounceSize& a);
    /// Waits for I/O in flight below. Several threads may do so at the same time.
    Status remove_namespace(const std::string& nqn, std::uint32_t nsid);
    Status allow_host(const std::string& nqn, const std::string& host_nqn);
    Status disallow_host(const std::string& nqn, const std::string& host_nqn);
    /// As plan::DisallowHost::evicts. Waits up to five seconds for a connected host to remove the
    /// namespace, and one second for its commands in flight; neither timeout is an error.
    Status evict_host(const std::string& nqn, const std::string& host_nqn);
    /// The hosts that are connected to @p subsystems. Not set if the kernel cannot report them.
    [[nodiscard]] std::optional<plan::HostsBySubsystem> connected_hosts(
        const std::map<std::string, plan::NvmetSubsystem>& subsystems) const;
    /// Error: unavailable while the removal of another one waits.
    Status create_port(const plan::NvmetPort& port);
    /// One without subsystems. The kernel waits until every connection that was cut, through
    /// whatever port, has ended, and so for I/O that only the daemon can let go: a removal that
    /// takes long goes on by itself, and counts as done. Error: unavailable while an earlier one
    /// does.
    Status remove_port(std::uint16_t id);
    /// Several threads may do so at the same time, also beside remove_namespace().
    Status set_access(std::uint16_t port, bool inaccessible);
    Status link(std::uint16_t port, const std::string& nqn);
    /// Ends every connection through the port, when hosts have settled: see sys/settling.h.
    Status unlink(std::uint16_t port, const std::string& nqn);

  private:
    static constexpr const char* kPorts = "ports";

    /// As in plan::NvmetNamespace.
    struct Announced {
        std::uint64_t size_bytes = 0;
        bool grows = false;
    };
    struct Attribute {
        std::string name;
        std::string value;
    };
    [[nodiscard]] Path host(const std::string& nqn) const { return root_ / "hosts" / nqn; }
    [[nodiscard]] Path subsystem(const std::string& nqn) const;
    [[nodiscard]] Path port_dir(std::uint16_t id) const;
    /// The same of what is going to be changed.
    Path change_subsystem(const std::string& nqn);
    Path change_port(std::uint16_t id);

    Status need_nvmet() const;
    Status write_all(const Path& dir, const std::vector<Attribute>& attributes);
    /// Makes @p dir or takes over one that a crash left bare.
    Status make_bare_dir(const Path& dir, const std::vector<std::string>& content);
    /// Takes @p dir away again after @p failed.
    Status undo_dir(const Path& dir, Status failed);
    Status have_hosts_rescan(const std::string& nqn, std::uint32_t nsid);
    Status remove_passing(const std::string& nqn);
    Status fill_port(const Path& dir, const plan::NvmetPort& port);
    Status can_change_ports();
    Connecting connecting_to(std::uint16_t service);
    /// Not at all if the kernel does not tell who is connected.
    void let_hosts_settle(std::uint16_t port);
    /// Names of their directories. The kernel lets nobody list them while one is being removed.
    Result<std::vector<std::string>> list_ports();

    [[nodiscard]] Result<bool> our_subsystem_allows(const std::string& host_nqn);
    Status probe_subsystems(NvmetState& state);
    void note_ports() const;
    Status probe_ports(NvmetState& state);
    /// Nothing if it is not ours.
    [[nodiscard]] Result<std::optional<plan::NvmetSubsystem>> read_subsystem(
        const std::string& nqn) const;
    [[nodiscard]] Result<plan::NvmetNamespace> read_namespace(const Path& dir) const;
    struct KnownPort {
        plan::NvmetPort port;
        bool is_ours = false;  ///< it has our mark
    };
    [[nodiscard]] Result<KnownPort> read_port(std::uint16_t id) const;

    ConfigFs& fs_;
    Path root_;
    Settling settling_;
    std::map<std::uint16_t, Connecting> connecting_;  ///< by TCP port, as of the last look
    Settling::Time next_look_{};                      ///< from when on that is too old
    Mutex in_batch_;  ///< for what its steps change of all that is remembered
    Memory<std::string, std::optional<plan::NvmetSubsystem>> known_subsystems_;
    Memory<std::uint16_t, KnownPort> known_ports_;
    std::map<Path, Announced> announced_;  ///< by directory of the namespace
    SlowSteps removals_;                   ///< of ports, all under one name: see list_ports()
    std::vector<std::string> ports_;       ///< that stay while one is being removed
    Path ports_note_;                      ///< has the same; empty: none
};

}  // namespace dnvme::sys
