// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "agent.h"
#include "store/statuses.h"

/// What a daemon says of its node, and what its words mean to the others. Pure.
namespace dnvme::daemon {

/// "node 'n2' is offline since ...".
std::string offline_words(const std::string& node, const store::Statuses& statuses);

/// The status of the node that @p seen is of, but for who is silent (silence.h). @p before: the one
/// before, for since when things are as they are.
v1::NodeStatus make_status(const Observation& seen, const v1::NodeStatus& before,
                           std::int64_t now_unix_s);

/// That of @p node when it cannot be looked at: nobody shall go by what it said @p before.
v1::NodeStatus blind_status(v1::NodeStatus before, const std::string& node, const Error& why,
                            std::int64_t now_unix_s);

/// The oldest time on record of a member that is not in-sync; 0: all are.
std::int64_t degraded_since(const v1::Volume& volume);

/// What its node says of @p disk; null if that is offline or has yet to tell of it, and of null.
const v1::FoundDisk* find_disk(const store::Statuses& statuses, const v1::Disk* disk);
/// It is there, once, and answers.
bool is_sound(const v1::FoundDisk& disk);
/// It is there, but not sound.
bool is_in_trouble(const v1::FoundDisk& disk);
/// Whether its node says that @p disk is not sound.
bool is_unsound(const store::Statuses& statuses, const v1::Disk* disk);
/// Of the disk at @p where, which is not sound. @p trouble: what is wrong with it, if it is there.
std::string lack_words(const std::string& where, const std::string& trouble);

/// Whether the two differ in more than how far the node has come.
bool tells_news(const v1::NodeStatus& status, v1::NodeStatus before);

/// Whether @p status says that something is in want there, which others may wait to see mended.
bool tells_of_want(const v1::NodeStatus& status);
/// Whether some owner says that it does not reach a member.
bool tell_of_unreached(const store::Statuses& statuses);

/// Whether a node other than @p self has done more since it said what is in @p before.
bool has_gone_further(const store::Statuses& before, const store::Statuses& now,
                      const std::string& self);

/// What a node says of a volume; null if it says nothing.
const v1::VolumeStatus* find_volume(const v1::NodeStatus& status, const std::string& uuid);
/// The same of the node of this name; null also if that is offline.
const v1::VolumeStatus* find_volume(const store::Statuses& statuses, const std::string& node,
                                    const std::string& uuid);

/// Whether the daemon changes nothing because of identity_mismatch().
bool has_identity_mismatch(const v1::NodeStatus& status);

}  // namespace dnvme::daemon
