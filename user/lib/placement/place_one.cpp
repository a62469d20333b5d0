// SPDX-License-Identifier: Apache-2.0
#include "placement/place_one.h"

#include "placement/draft.h"
#include "placement/shortlist.h"
#include "placement/spread.h"

namespace dnvme::plan::placement {
namespace {

Result<Spread> spread_of(const Inventory& inventory, const Others& others) {
    Spread spread(inventory);
    for (const std::string& name : others.disks) {
        const auto disk = inventory.find_disk(name);
        if (!disk)
            return fail(Code::not_found, "disk '" + name + "' does not exist");
        spread.add(inventory.disks()[*disk].node, *disk);
    }
    return spread;
}

std::optional<Candidate> choose(const Draft& draft, const Spread& spread,
                                const Draft::Allowed& allowed) {
    const auto best = [&](Inventory::Id rack) { return draft.best_in(rack, spread, allowed); };
    return Shortlist(draft.inventory(), best).choose(spread);
}

}  // namespace

Result<Member> place_one(const Inventory& inventory, const Request& request, const Others& others) {
    if (Status possible = check(request); !possible)
        return pass(possible.error());
    const auto spread = spread_of(inventory, others);
    if (!spread)
        return pass(spread.error());
    Draft draft(inventory, request);
    const auto& disks = inventory.disks();
    const auto mirror = inventory.find_disk(others.mirror);
    const Draft::Allowed there = [&](Inventory::Id disk) {
        return !others.absent.contains(disks[disk].name);
    };
    const Draft::Allowed apart = [&](Inventory::Id disk) {
        return there(disk) && (!mirror || disks[disk].node != disks[*mirror].node);
    };
    auto chosen = choose(draft, *spread, apart);
    if (!chosen)
        chosen = choose(draft, *spread, there);
    if (!chosen)
        return fail(Code::no_space,
                    "there is no other disk" + draft.wanted() + ": add a disk, or free some space");
    return Member{.disk = disks[chosen->disk].name,
                  .node = inventory.nodes()[chosen->node].node.name,
                  .offset_bytes = draft.take(chosen->disk),
                  .sharing = spread->sharing(chosen->node, draft.wanted())};
}

}  // namespace dnvme::plan::placement
