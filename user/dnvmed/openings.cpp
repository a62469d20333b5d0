// SPDX-License-Identifier: Apache-2.0
#include "openings.h"

#include <set>

#include "base/unix_time.h"

namespace dnvme::daemon {

namespace {

/// A host that sends nothing for so long was not waiting.
constexpr std::chrono::minutes kFirstIo{1};
/// Looks in a run take the time of volumes that have yet to be built.
constexpr std::chrono::milliseconds kLookInRun{500};

}  // namespace

void Openings::note(const v1::Volume& volume, const std::string& front, std::int64_t offset_ms) {
    v1::Opening opening;
    opening.set_assembled_unix_ms(unix_now_ms() + offset_ms);
    openings_[volume.uuid()] = opening;
    waiting_.erase(volume.uuid());
    if (!volume.hosts().empty()) {
        waiting_[volume.uuid()] = {.front = front,
                                   .ios = kernel_.ios_done(front),
                                   .since = clock_(),
                                   .offset_ms = offset_ms};
    }
}

void Openings::note_optimized(const std::string& front) {
    for (const auto& [volume, waiting] : waiting_) {
        if (waiting.front == front) {
            openings_[volume].set_optimized_unix_ms(unix_now_ms() + waiting.offset_ms);
        }
    }
    if (waiting_.size() > 1 && clock_() >= looked_ + kLookInRun) {
        look();
    }
}

bool Openings::look() {
    looked_ = clock_();
    std::erase_if(waiting_, [&](const auto& entry) {
        const auto& [volume, waiting] = entry;
        const bool done = kernel_.ios_done(waiting.front) > waiting.ios;
        if (done) {
            openings_[volume].set_first_io_unix_ms(unix_now_ms() + waiting.offset_ms);
        }
        return done || clock_() - waiting.since > kFirstIo;
    });
    return !waiting_.empty();
}

void Openings::keep(const model::Cluster& cluster) {
    std::set<std::string> there;
    for (const auto& [name, volume] : cluster.volumes) {
        there.insert(volume.uuid());
    }
    const auto is_gone = [&](const auto& entry) { return !there.contains(entry.first); };
    std::erase_if(openings_, is_gone);
    std::erase_if(waiting_, is_gone);
}

}  // namespace dnvme::daemon
