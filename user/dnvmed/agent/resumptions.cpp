// SPDX-License-Identifier: Apache-2.0
#include "agent/resumptions.h"

#include <set>

#include "base/unix_time.h"

namespace dnvme::daemon {

namespace {

/// A host that sends no I/O for this long was not waiting for the failover.
constexpr std::chrono::minutes kFirstIo{1};
/// Limits polling during a run, where it delays the volumes that are still to be built.
constexpr std::chrono::milliseconds kPollInRun{500};

}  // namespace

void Resumptions::note(const v1::Volume& volume, const std::string& frontend,
                       std::int64_t offset_ms) {
    v1::Resumption resumption;
    resumption.set_assembled_unix_ms(unix_now_ms() + offset_ms);
    resumptions_[volume.uuid()] = resumption;
    waiting_.erase(volume.uuid());
    if (!volume.hosts().empty()) {
        waiting_[volume.uuid()] = {.frontend = frontend,
                                   .ios = kernel_.ios_done(frontend),
                                   .since = clock_(),
                                   .offset_ms = offset_ms};
    }
}

void Resumptions::note_optimized(const std::string& frontend) {
    for (const auto& [volume, waiting] : waiting_) {
        if (waiting.frontend == frontend) {
            resumptions_[volume].set_optimized_unix_ms(unix_now_ms() + waiting.offset_ms);
        }
    }
    if (waiting_.size() > 1 && clock_() >= polled_at_ + kPollInRun) {
        poll();
    }
}

bool Resumptions::poll() {
    polled_at_ = clock_();
    std::erase_if(waiting_, [&](const auto& entry) {
        const auto& [volume, waiting] = entry;
        const bool done = kernel_.ios_done(waiting.frontend) > waiting.ios;
        if (done) {
            resumptions_[volume].set_first_io_unix_ms(unix_now_ms() + waiting.offset_ms);
        }
        return done || clock_() - waiting.since > kFirstIo;
    });
    return !waiting_.empty();
}

void Resumptions::keep(const model::Cluster& cluster) {
    std::set<std::string> there;
    for (const auto& [name, volume] : cluster.volumes) {
        there.insert(volume.uuid());
    }
    const auto is_gone = [&](const auto& entry) { return !there.contains(entry.first); };
    std::erase_if(resumptions_, is_gone);
    std::erase_if(waiting_, is_gone);
}

}  // namespace dnvme::daemon
