// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>

#include "base/fd.h"
#include "base/result.h"
#include "plan/policy/activation.h"

namespace dnvme::sys {

/// The interface to nvmet-mpath-ext, which delivers Set Namespace Active commands and accepts their
/// answers. Only one process can have the device open. When it is closed, unanswered commands
/// complete with "no agent".
class CommandDevice {
  public:
    struct Received {
        std::uint64_t id = 0;
        plan::ActivationCommand command;
    };

    /// Whether the module is active: it accepts commands and orders the retries of reconnecting
    /// hosts.
    static bool is_armed();
    /// Loads and thereby arms the module. Errors: those of load_module(), also if the module does
    /// not match this kernel; precondition (it is already loaded but not armed).
    static Status load();
    /// Errors: unavailable (the module is not loaded), precondition (another process has the device
    /// open).
    static Result<CommandDevice> open();
    /// @p fd must behave like the device: non-blocking, with one record per read or write.
    explicit CommandDevice(Fd fd) : fd_(std::move(fd)) {}

    /// Readable when a command is pending or the device is lost.
    [[nodiscard]] int fd() const { return fd_.get(); }
    /// Returns the next command, or nullopt if none is pending. Errors: precondition (a record has
    /// an unknown version or size), internal (the device is lost). The object is unusable after an
    /// error.
    Result<std::optional<Received>> read();
    /// Whether another command arrives within the given time.
    [[nodiscard]] bool has_more(std::chrono::milliseconds within) const;
    /// Answers a command. Errors: not_found (the command timed out and was already completed),
    /// internal.
    Status answer(std::uint64_t id, const plan::ActivationAnswer& answer);

  private:
    Fd fd_;
};

}  // namespace dnvme::sys
