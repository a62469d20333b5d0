// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>

#include "base/fd.h"
#include "base/result.h"
#include "plan/activation.h"

namespace dnvme::sys {

/// The door to nvmet-mpath-ext: commands Set Namespace Active come in, answers go out. While it is
/// open nobody else can have it; when it closes, what was not answered gets "no agent".
class CommandDevice {
  public:
    struct Received {
        std::uint64_t id = 0;
        plan::ActivationCommand command;
    };

    /// Whether the module is at work: it takes commands, and orders what hosts send again when they
    /// connect anew.
    static bool is_armed();
    /// Loads the module, which then is armed. Errors: those of load_module(), also where it does
    /// not fit this kernel; precondition (it was loaded before, and is not armed).
    static Status load();
    /// Errors: unavailable (the module is not loaded), precondition (another process has it).
    static Result<CommandDevice> open();
    /// @p fd speaks as the device does: one record a read or write, without blocking.
    explicit CommandDevice(Fd fd) : fd_(std::move(fd)) {}

    /// Readable when a command waits, or the device is lost.
    [[nodiscard]] int fd() const { return fd_.get(); }
    /// The next command; nothing if none waits. Errors: precondition (a record of another version
    /// or size), internal (the device is lost). It is of no use any more then.
    Result<std::optional<Received>> read();
    /// Whether another one comes within so long.
    [[nodiscard]] bool has_more(std::chrono::milliseconds within) const;
    /// Errors: not_found (the command was given another answer meanwhile, since its time was over),
    /// internal.
    Status answer(std::uint64_t id, const plan::ActivationAnswer& answer);

  private:
    Fd fd_;
};

}  // namespace dnvme::sys
