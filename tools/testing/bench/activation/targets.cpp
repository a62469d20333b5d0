// SPDX-License-Identifier: Apache-2.0
#include "targets.h"

#include <algorithm>
#include <cerrno>

#include <fmt/format.h>
#include <libdevmapper.h>
#include <linux/dm-dnvme.h>

#include "plan/layers/gate/status.h"
#include "sys/dm/dm_task.h"

namespace dnvme::bench {
namespace {

constexpr char kSides[] = {'a', 'b'};

char other(char side) {
    return side == 'a' ? 'b' : 'a';
}

std::string access_path(std::uint32_t nsid, char side) {
    return fmt::format("/sys/kernel/config/nvmet/ports/{}/ana_groups/{}/ana_state",
                       side == 'a' ? 4421 : 4422, nsid);
}

}  // namespace

Result<Targets::Owner> Targets::owner(std::uint32_t nsid) {
    if (const auto known = owners_.find(nsid); known != owners_.end()) {
        return known->second;
    }
    Owner owner;
    for (const char side : kSides) {
        sys::DmTask task(DM_DEVICE_STATUS, fmt::format("{}{}", side, nsid));
        if (Status asked = task.run(); !asked) {
            return pass(asked.error());
        }
        const auto targets = task.targets();
        const auto status = plan::parse_dnvme_status(targets.empty() ? "" : targets[0].params);
        if (!status) {
            return pass(status.error());
        }
        owner.epoch = std::max(owner.epoch, status->epoch);
        if (status->state == DNVME_STATE_LIVE) {
            owner.side = side;
        }
    }
    return owners_[nsid] = owner;
}

Status Targets::move(std::uint32_t nsid, char side) {
    auto before = owner(nsid);
    if (!before) {
        return pass(before.error());
    }
    const std::uint64_t epoch = before->epoch + 1;
    const Place lost(other(side), nsid);
    if (Status fenced = set_access(nsid, lost.first, "inaccessible"); !fenced) {
        return fenced;
    }
    const auto receipt = report(lost, fmt::format("{} {}", DNVME_MSG_FENCE, epoch))
                             .and_then(plan::parse_fence_receipt);
    if (!receipt) {
        return pass(receipt.error());
    }
    if (!receipt->drained) {
        return fail(Code::conflict, fmt::format("gate {}{} did not drain", lost.first, nsid));
    }
    if (auto failed = report(lost, DNVME_MSG_FAIL_HELD); !failed) {
        return pass(failed.error());
    }
    if (Status opened = open({side, nsid}, epoch); !opened) {
        return opened;
    }
    owners_[nsid] = {.side = side, .epoch = epoch};
    return set_access(nsid, side, "optimized");
}

/// It refuses as long as it holds anything.
Status Targets::open(const Place& gate, std::uint64_t epoch) {
    while (true) {
        const auto opened = report(gate, fmt::format("{} {}", DNVME_MSG_OPEN, epoch));
        if (opened) {
            return {};
        }
        if (opened.error().sys_errno() != EBUSY) {
            return pass(opened.error());
        }
        if (auto failed = report(gate, DNVME_MSG_FAIL_HELD); !failed) {
            return pass(failed.error());
        }
    }
}

Status Targets::set_access(std::uint32_t nsid, char side, const std::string& state) {
    return config_fs_.write(access_path(nsid, side), state);
}

Result<std::string> Targets::report(const Place& gate, const std::string& message) {
    sys::DmTask task(DM_DEVICE_TARGET_MSG, fmt::format("{}{}", gate.first, gate.second));
    if (Status sent = task.message(0, message).run(); !sent) {
        return pass(sent.error());
    }
    return task.answer();
}

}  // namespace dnvme::bench
