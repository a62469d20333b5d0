// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/fd.h"
#include "base/result.h"

namespace dnvme::sys {

/// A filter that extracts the message from one /dev/kmsg record. It returns nullopt for records
/// from other sources. Pure.
using KernelWords = std::optional<std::string> (*)(std::string_view record);

/// Extracts device-mapper and md messages, without the parts that do not explain the failure.
std::optional<std::string> device_mapper_words(std::string_view record);
/// Extracts nvme-mpath-ext messages.
std::optional<std::string> mpath_ext_words(std::string_view record);
/// Extracts error messages of the NVMe target.
std::optional<std::string> nvmet_words(std::string_view record);
/// Extracts error messages of the NVMe host, without the controller name, which differs per
/// attempt.
std::optional<std::string> initiator_words(std::string_view record);

/// Collects the kernel log messages that match a filter. The kernel reports only there why it
/// rejected a table, an export or a path. Collection starts at construction, and restarts when the
/// same thread constructs another KernelLog. Only the constructing thread may use the object.
class KernelLog {
  public:
    /// If the log cannot be opened, no messages are collected.
    explicit KernelLog(KernelWords filter = device_mapper_words);
    /// Returns @p done. If it is an error, appends the first few messages logged so far.
    Status explain(Status done);

  private:
    std::string words();

    KernelWords filter_;
    const Fd& fd_;
};

}  // namespace dnvme::sys
