// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "dnvmectl/support/bundle.h"

/// Collects the state of this machine. Each file and attribute is named in an allow list, because
/// the kernel shows secrets next to them, such as dhchap_key. /var/lib/dnvme is never read.
namespace dnvme::ctl {

/// Adds the configuration and the kernel's attributes. @p root is empty except in tests.
void add_machine_files(const std::string& root, Bundle& bundle);

/// Adds the logs, the addresses and the state of device-mapper, by running programs.
void add_machine_commands(Bundle& bundle);

}  // namespace dnvme::ctl
