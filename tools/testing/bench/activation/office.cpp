// SPDX-License-Identifier: Apache-2.0
#include "office.h"

#include <algorithm>
#include <cerrno>

#include <linux/nvme-mpath-ext.h>
#include <poll.h>

#include "sys/os/kernel_error.h"

namespace dnvme::bench {
namespace {

/// In units of 100 ms.
constexpr std::uint8_t kAskAgain = 1;

plan::ActivationAnswer state_of(const Targets::Owner& owner, char side) {
    return {.status = 0,
            .state = owner.side == side ? std::uint8_t{NVME_MPATH_EXT_STATE_ACTIVE}
                                        : std::uint8_t{NVME_MPATH_EXT_STATE_STANDBY},
            .epoch = owner.epoch};
}

}  // namespace

Status Office::serve() {
    while (true) {
        pollfd waits{.fd = device_.fd(), .events = POLLIN, .revents = 0};
        if (::poll(&waits, 1, until_next()) < 0 && errno != EINTR) {
            return sys::refused(errno, "wait for commands");
        }
        Status done = finish_due();
        if (done) {
            done = answer_waiting();
        }
        if (!done) {
            return done;
        }
    }
}

/// Milliseconds; -1 if no change is in progress.
int Office::until_next() const {
    int least = -1;
    for (const auto& [nsid, change] : changes_) {
        const auto left = std::chrono::ceil<std::chrono::milliseconds>(change.due - Clock::now());
        const int wait = std::max(0, static_cast<int>(left.count()));
        least = least < 0 ? wait : std::min(least, wait);
    }
    return least;
}

Status Office::finish_due() {
    for (auto next = changes_.begin(); next != changes_.end();) {
        const auto& [nsid, change] = *next;
        if (change.due > Clock::now()) {
            ++next;
            continue;
        }
        if (Status moved = targets_.move(nsid, change.side); !moved) {
            return moved;
        }
        next = changes_.erase(next);
    }
    return {};
}

Status Office::answer_waiting() {
    while (true) {
        const auto received = device_.read();
        if (!received) {
            return pass(received.error());
        }
        if (!*received) {
            return {};
        }
        const auto said = answer((*received)->command);
        if (!said) {
            return pass(said.error());
        }
        Status sent = device_.answer((*received)->id, *said);
        // One that came too late is asked for again.
        if (!sent && sent.error().code() != Code::not_found) {
            return sent;
        }
    }
}

/// The names of the subsystems end with the side.
Result<plan::ActivationAnswer> Office::answer(const plan::ActivationCommand& command) {
    const char side = command.subsystem_nqn.back();
    if (command.action == NVME_MPATH_EXT_ACTIVATE) {
        return activate(command.nsid, side);
    }
    return targets_.owner(command.nsid).map([side](auto owner) { return state_of(owner, side); });
}

Result<plan::ActivationAnswer> Office::activate(std::uint32_t nsid, char side) {
    const auto owner = targets_.owner(nsid);
    if (!owner) {
        return pass(owner.error());
    }
    Status done;
    if (owner->side == side) {
        done = targets_.set_access(nsid, side, "optimized");
    } else if (busy_.count() > 0) {
        changes_.try_emplace(nsid, Change{.side = side, .due = Clock::now() + busy_});
        return plan::ActivationAnswer{.status = NVME_MPATH_EXT_SC_IN_PROGRESS,
                                      .state = NVME_MPATH_EXT_STATE_ACTIVATING,
                                      .epoch = owner->epoch,
                                      .retry_100ms = kAskAgain};
    } else {
        done = targets_.move(nsid, side);
    }
    if (!done) {
        return pass(done.error());
    }
    return targets_.owner(nsid).map([side](auto now) { return state_of(now, side); });
}

}  // namespace dnvme::bench
