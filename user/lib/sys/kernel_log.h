// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/fd.h"
#include "base/result.h"

namespace dnvme::sys {

/// What somebody says in one record of /dev/kmsg; nothing if the record is not his. Pure.
using KernelWords = std::optional<std::string> (*)(std::string_view record);

/// What device-mapper or md says, without the parts that say nothing about the reason.
std::optional<std::string> device_mapper_words(std::string_view record);
/// What nvme-mpath-ext says.
std::optional<std::string> mpath_ext_words(std::string_view record);
/// What the NVMe target complains of.
std::optional<std::string> nvmet_words(std::string_view record);
/// What the NVMe host complains of, without the name of the controller: each attempt has another.
std::optional<std::string> initiator_words(std::string_view record);

/// What @p filter finds in the kernel log from the construction on, or from that of a later one in
/// the same thread. The reason why a table, an export or a path was refused goes there and nowhere
/// else. For the thread that made it.
class KernelLog {
  public:
    /// Where the log cannot be opened there will be no words.
    explicit KernelLog(KernelWords filter = device_mapper_words);
    /// @p done; if it has failed, with the first few sentences that were logged so far.
    Status explain(Status done);

  private:
    std::string words();

    KernelWords filter_;
    const Fd& fd_;
};

}  // namespace dnvme::sys
