// SPDX-License-Identifier: Apache-2.0
#include "concerns.h"

#include <algorithm>
#include <string>
#include <string_view>

#include <google/protobuf/util/message_differencer.h>

#include "model/controllers.h"
#include "model/handover.h"
#include "model/places.h"
#include "model/redundancy.h"
#include "store/codec.h"

namespace dnvme::daemon {

namespace {

/// One that takes longer waits for something, and the leader may have to hear of that.
constexpr std::int64_t kUsualHandoverMs = 3000;

/// Whoever has to do with the other parts has no part in this one, maybe.
bool is_part_of_more(const v1::Volume& volume) {
    return model::is_spread(volume) || model::is_active_active(volume) ||
           !volume.leg_of().empty() || !volume.front_of().empty();
}

/// What only the node acts on that has the legs.
v1::Volume without_notes(v1::Volume volume) {
    volume.clear_boot();
    volume.clear_scrub();
    if (volume.has_handover()) {
        volume.mutable_handover()->clear_receipts();
    }
    for (v1::Leg& leg : *volume.mutable_legs()) {
        leg.clear_formatted();
    }
    return volume;
}

/// What the records say at one of the two moments.
class Moment {
  public:
    Moment(const std::string& node, const model::Cluster& cluster)
        : node_(node), cluster_(cluster), places_(cluster) {}

    [[nodiscard]] const v1::Volume* volume(const std::string& key) const {
        const auto found =
            cluster_.volumes.find(key.substr(std::string_view(store::kVolumePrefix).size()));
        return found == cluster_.volumes.end() ? nullptr : &found->second;
    }
    [[nodiscard]] bool is_for_node(const v1::Volume* volume) const {
        return volume != nullptr &&
               (is_part_of_more(*volume) || places_.takes_part(*volume, node_));
    }
    [[nodiscard]] bool has_legs(const v1::Volume& volume) const {
        return places_.has_legs_on(volume, node_);
    }
    [[nodiscard]] bool only_has_members(const v1::Volume* volume) const {
        return volume == nullptr ||
               (!is_part_of_more(*volume) && !places_.has_controller_on(*volume, node_) &&
                !places_.is_served_by(*volume, node_) && !has_legs(*volume));
    }

  private:
    const std::string& node_;
    const model::Cluster& cluster_;
    const model::Places places_;
};

/// One that is the same again was another one in between, maybe, and somebody waits for that.
bool is_note(const v1::Volume& old, const v1::Volume& current) {
    using google::protobuf::util::MessageDifferencer;
    return !MessageDifferencer::Equals(old, current) &&
           MessageDifferencer::Equals(without_notes(old), without_notes(current));
}

Concern concern_at(const std::string& key, const Moment& before, const Moment& now) {
    if (!key.starts_with(store::kVolumePrefix)) {
        return Concern::change;
    }
    const v1::Volume* old = before.volume(key);
    const v1::Volume* current = now.volume(key);
    if (!before.is_for_node(old) && !now.is_for_node(current)) {
        return Concern::none;
    }
    const bool others = old != nullptr && current != nullptr && !is_part_of_more(*current) &&
                        !now.has_legs(*current);
    if (others && is_note(*old, *current)) {
        return Concern::note;
    }
    return before.only_has_members(old) && now.only_has_members(current) ? Concern::part
                                                                         : Concern::change;
}

}  // namespace

Concern concern_of(const std::string& node, const store::Loaded& before, const store::Loaded& now,
                   const std::set<std::int64_t>& own) {
    const auto written = store::written_between(before, now);
    const auto is_own = [&](const std::string& key) {
        const auto there = now.revisions.find(key);
        return there != now.revisions.end() && own.contains(there->second);
    };
    Concern greatest = Concern::none;
    if (written.empty()) {
        return greatest;
    }
    const Moment earlier(node, before.cluster);
    const Moment later(node, now.cluster);
    for (const std::string& key : written) {
        const Concern concern = concern_at(key, earlier, later);
        greatest = std::max(greatest, is_own(key) ? std::min(concern, Concern::note) : concern);
    }
    return greatest;
}

bool is_in_handover(const std::string& node, const model::Cluster& cluster,
                    std::int64_t now_unix_ms) {
    return std::ranges::any_of(cluster.volumes, [&](const auto& entry) {
        const v1::Volume& volume = entry.second;
        const std::int64_t decided = volume.handover().decided_unix_ms();
        return decided > now_unix_ms - kUsualHandoverMs &&
               decided < now_unix_ms + kUsualHandoverMs && !volume.handover().forced() &&
               !volume.shut() && !model::has_served(volume) &&
               model::Places(cluster).takes_part(volume, node);
    });
}

}  // namespace dnvme::daemon
