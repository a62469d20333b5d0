// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <future>
#include <map>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "base/mutex.h"
#include "runtime/wakeup.h"
#include "store/catalog.h"
#include "sys/backend/backend.h"

namespace dnvme::daemon {

/// Keeps the copies of the records on the disks of this node up to date (recovery/record_copy.h).
/// It has its own thread, and a disk that hangs delays only its own copy. Thread-safe.
class RecordCopier {
  public:
    /// By uuid.
    using Disks = std::map<std::string, std::shared_ptr<sys::RawDisk>>;

    /// @p catalog must outlive this object.
    RecordCopier(const store::Catalog& catalog, std::string node);

    /// Sets the disks that are written, and checks their copies soon.
    void use(Disks disks);
    /// Checks the copies soon.
    void records_changed() { wakeup_.notify(); }
    /// Why the last write of a copy has failed, by the uuid of the disk.
    [[nodiscard]] std::map<std::string, std::string> failures() const;

  private:
    /// The last write to one disk.
    struct Write {
        std::size_t digest = 0;      ///< of the records; 0 if the write has failed
        std::future<Status> result;  ///< valid until it is collected
    };

    void run(const std::stop_token& stop);
    /// Returns whether a slow write makes another update necessary.
    bool update_copies();
    /// Takes the results of the writes. Returns false if one is still in flight at @p deadline.
    bool collect(std::chrono::steady_clock::time_point deadline);

    const store::Catalog& catalog_;
    const std::string node_;
    mutable Mutex mutex_;
    Disks disks_ DNVME_GUARDED_BY(mutex_);
    std::map<std::string, std::string> failures_ DNVME_GUARDED_BY(mutex_);
    std::map<std::string, Write> writes_;  ///< by the uuid of the disk; only for thread_
    Wakeup wakeup_;
    std::jthread thread_;
};

}  // namespace dnvme::daemon
