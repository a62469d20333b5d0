// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

/// Translates the devices in dm table parameters between references (plan/state/references.h) and
/// the kernel's "major:minor". Pure.
namespace dnvme::sys {

/// Returns the references in @p params in order, including duplicates.
std::vector<std::string> references_in(std::string_view params);

/// Returns the uuids in the references of one @p kind: "dm", "disk", "nvme" or "head".
std::vector<std::string> uuids_in(std::string_view params, std::string_view kind);

/// A snapshot of the mapping between references and device numbers.
class DeviceMap {
  public:
    void add(const std::string& reference, const std::string& number);
    /// The lookups return null for anything that was not passed to add().
    [[nodiscard]] const std::string* number_of(const std::string& reference) const;
    [[nodiscard]] const std::string* reference_of(const std::string& number) const;

  private:
    std::map<std::string, std::string> numbers_;
    std::map<std::string, std::string> references_;
};

/// Replaces references by numbers. Errors: not_found (names the reference that has no device).
Result<std::string> to_numbers(std::string_view params, const DeviceMap& devices);
/// Replaces numbers by references. Numbers that are not in @p devices are kept.
std::string to_references(std::string_view params, const DeviceMap& devices);

}  // namespace dnvme::sys
