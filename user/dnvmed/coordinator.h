// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <cstdint>
#include <set>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "auto_rebuild.h"
#include "base/mutex.h"
#include "base/result.h"
#include "clocks.h"
#include "drain.h"
#include "failover.h"
#include "front_choice.h"
#include "owner_choice.h"
#include "presence.h"
#include "store/election.h"
#include "store/records.h"
#include "store/statuses.h"

namespace dnvme::daemon {

/// What the leader writes so that every node without a status is noted as absent, and no other.
/// Pure. @p nodes: names of all nodes that have a record.
std::vector<store::Write> note_absences(const std::set<std::string>& nodes,
                                        const store::Statuses& statuses, std::int64_t now_unix_s);

/// Takes part in the election of the one daemon that does what only one should do, in a thread of
/// its own: it notes since when nodes are offline and whose clocks are wrong, and gives volumes
/// another owner whose node is lost (failover.h), takes its leave (drain.h) or is not the best one
/// any more (owner_choice.h). It gives new nodes their share (fill.h), and lets fronts serve again
/// that were shut (front_choice.h). It replaces lost members (auto_rebuild.h).
class Coordinator {
  public:
    /// @p presence holds the lease under which this leads. @p replaces_owners: by itself. @p
    /// offline: after how long a node is lost for that alone; 0: never.
    Coordinator(store::Store& store, Presence& presence, std::string node, bool replaces_owners,
                OwnerChoice choice, std::chrono::seconds offline, AutoRebuild auto_rebuild)
        : store_(store),
          presence_(presence),
          node_(std::move(node)),
          replaces_owners_(replaces_owners),
          offline_(offline),
          choice_(std::move(choice)),
          auto_rebuild_(std::move(auto_rebuild)) {}
    Coordinator(const Coordinator&) = delete;
    Coordinator& operator=(const Coordinator&) = delete;
    /// Gives up leading.
    ~Coordinator();

    void start();
    /// Something has changed that the leader should judge at once. Any thread.
    void look();

  private:
    void run();
    void campaign(store::LeaseId lease);
    Status lead(store::Election& election, Clocks& clocks);
    Status judge(const store::Election& election, Clocks& clocks, bool has_changed);
    Status change_volumes(const store::Election& election, bool has_changed);
    Status replace_lost(const store::Election& election, std::vector<Takeover> found);
    Status move_parts(const store::Election& election, std::vector<Step> steps);
    Status end_filling(const store::Election& election, const std::vector<v1::Node>& nodes);
    Status move_volumes(const store::Election& election);
    Status erase_fronts(const store::Election& election, std::vector<v1::Volume> fronts);
    Status reopen_fronts(const store::Election& election);
    Status record(const store::Election& election, const std::vector<v1::Volume>& volumes);
    bool wait(std::chrono::milliseconds at_most);

    store::Store& store_;
    Presence& presence_;
    const std::string node_;
    const bool replaces_owners_;
    const std::chrono::seconds offline_;
    /// Of the thread. The store answers, and this daemon cannot take its records: they are too new
    /// for it, say, or its own disk is full. Another one has to lead.
    bool is_blind_ = false;
    // Of the thread, while it leads.
    std::int64_t read_ = 0;  ///< revision of the store at which all records were read
    store::Loaded records_;
    OwnerChoice choice_;
    AutoRebuild auto_rebuild_;
    FrontChoice fronts_;
    Mutex mutex_;
    CondVar wake_;
    bool stop_ DNVME_GUARDED_BY(mutex_) = false;
    bool looks_ DNVME_GUARDED_BY(mutex_) = false;
    std::thread thread_;
};

}  // namespace dnvme::daemon
