// SPDX-License-Identifier: Apache-2.0
#include "plan/policy/preallocation.h"

#include <algorithm>

#include <linux/dm-dnvme.h>

#include "base/words.h"
#include "model/controllers.h"
#include "model/layout.h"
#include "plan/layers/frontend/frontend.h"
#include "plan/layers/thin/thin.h"
#include "plan/state/references.h"

namespace dnvme::plan {
namespace {

/// The first pass starts where a sequential one would be by now, which is exact after a resize. The
/// second pass finds what the first has skipped.
std::optional<Preallocate> step_for(const DmDevice& frontend, std::uint32_t leg,
                                    const DmDevice& thin) {
    const char state = frontend.preallocation.at(leg);
    if (state == DNVME_PREALLOCATION_COMPLETE || !thin.mapped_sectors ||
        thin.sectors() * frontend.preallocation.size() != frontend.sectors())
        return std::nullopt;
    if (*thin.mapped_sectors >= thin.sectors())
        return Preallocate{
            .uuid = frontend.uuid, .leg = leg, .sector = thin.sectors(), .is_complete = true};
    if (state == DNVME_PREALLOCATION_RUNNING)
        return std::nullopt;
    return Preallocate{.uuid = frontend.uuid,
                       .leg = leg,
                       .sector = state == DNVME_PREALLOCATION_IDLE ? *thin.mapped_sectors : 0};
}

}  // namespace

/// A leg is its thin device or the lease gate on it. Both have the uuid of the leg.
std::vector<std::string> preallocated_thins(const DmDevice& frontend) {
    if (frontend.table.empty() ||
        frontend.table[0].params.find(DNVME_OPT_PREALLOCATE) == std::string::npos)
        return {};
    std::vector<std::string> thins;
    for (const std::string& word : split_words(frontend.table[0].params)) {
        if (const auto leg = parse_dm_uuid(dm_uuid_in(word)))
            thins.push_back(kThinKind.dm_uuid(leg->uuid));
    }
    return thins;
}

std::vector<Preallocate> preallocation_steps(const KernelState& actual, const DmDevice& frontend) {
    if (frontend.preallocation.empty() || frontend.suspended || frontend.is_busy)
        return {};
    const std::vector<std::string> thins = preallocated_thins(frontend);
    if (thins.size() != frontend.preallocation.size())
        return {};
    std::vector<Preallocate> steps;
    for (std::uint32_t leg = 0; leg < thins.size(); leg++) {
        const auto thin = actual.dm.find(thins[leg]);
        if (auto step =
                thin == actual.dm.end() ? std::nullopt : step_for(frontend, leg, thin->second))
            steps.push_back(*std::move(step));
    }
    return steps;
}

bool needs_preallocation_steps(const KernelState& actual) {
    return std::ranges::any_of(actual.dm, [&](const auto& entry) {
        return !preallocation_steps(actual, entry.second).empty();
    });
}

/// A leg counts as finished only when the frontend reports it, because only then are its writes
/// fast.
std::optional<std::uint64_t> preallocation_left(const KernelState& actual,
                                                const v1::Volume& volume) {
    if (!model::has_controller(volume, volume.owner()))
        return std::nullopt;
    const DmDevice* frontend = kFrontendKind.find(actual, model::owner_of(volume).uuid());
    if (frontend == nullptr || frontend->preallocation.empty() ||
        std::ssize(frontend->preallocation) != volume.legs_size())
        return std::nullopt;
    const std::uint64_t exposed =
        frontend->sectors() * model::kSector / frontend->preallocation.size();
    std::uint64_t left = 0;
    auto state = frontend->preallocation.begin();
    for (const v1::Leg& leg : volume.legs()) {
        if (*state++ == DNVME_PREALLOCATION_COMPLETE) {
            left += leg.size_bytes() - std::min(leg.size_bytes(), exposed);
            continue;
        }
        const DmDevice* thin = kThinKind.find(actual, leg.uuid());
        if (thin == nullptr || !thin->mapped_sectors)
            return std::nullopt;
        left += leg.size_bytes() -
                std::min(leg.size_bytes() - model::kSector, *thin->mapped_sectors * model::kSector);
    }
    return left;
}

}  // namespace dnvme::plan
