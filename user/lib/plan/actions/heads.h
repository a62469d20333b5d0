// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "model/cluster.h"
#include "plan/actions/action.h"

/// Desired state and planning for the heads of nvme-mpath-ext. Pure.
namespace dnvme::plan {

/// Maps (head uuid, path name) to the current device of the path. Paths without a device are
/// omitted.
using PathDevices = std::map<std::pair<std::string, std::string>, std::string>;

/// Returns the configfs attributes of a head. Unset settings are omitted.
std::map<std::string, std::string> head_attributes(const v1::Head& head);

/// Whether the kernel allows this attribute to change while the head has paths.
bool changes_live(const std::string& attribute);

/// Returns the heads of @p node that are not being deleted, keyed by directory name.
std::map<std::string, Head> wanted_heads(const model::Cluster& cluster, const std::string& node,
                                         const PathDevices& devices);

/// Plans removals first, then creations. Each head is enabled after its paths. A path whose device
/// was not found is left unchanged, because the kernel releases a vanished device by itself.
std::vector<Action> plan_heads(const std::map<std::string, Head>& wanted,
                               const std::map<std::string, Head>& actual);

}  // namespace dnvme::plan
