// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "dnvme/v1/records.pb.h"

/// The records of a migration between two clusters (v1::Migration). Pure, except for generating
/// uuids. See Documentation/internals/migration.md.
///
/// The cluster that *has the term* is the only one that may serve hosts. It gives the term away
/// only after it has fenced its frontend, and only if the other copy has every acknowledged write.
namespace dnvme::model {

/// Whether this cluster has the term.
inline bool has_term(const v1::Migration& migration) {
    return (migration.own().term() % 2 == 0) == migration.is_source();
}

/// Whether this cluster may serve the hosts of @p volume, as far as a migration is concerned.
inline bool has_term(const v1::Volume& volume) {
    return !volume.has_migration() || has_term(volume.migration());
}

/// Whether the source has committed or aborted the migration. Only its own record says so.
inline bool has_ended(const v1::Migration& migration) {
    return migration.own().end() != v1::MigrationSide::END_UNSPECIFIED;
}

/// Whether the source has requested a switchover that, as far as this cluster knows, has been
/// neither carried out nor declined.
bool has_open_request(const v1::Migration& migration);
/// Whether that is so, or the other cluster has not confirmed the last switchover yet.
bool is_switching(const v1::Migration& migration);
/// Whether this cluster must remove its frontend and then call release_term().
bool must_release_term(const v1::Migration& migration);

/// The uuid of the link that this cluster must export; or empty.
std::string link_to_export(const v1::Migration& migration);
/// Whether the links use DH-HMAC-CHAP.
bool authenticates_links(const v1::Migration& migration);

/// Requests new copy devices. The other copy holds @p basis.
void renew_mirror(v1::Migration& migration, v1::Migration::Basis basis);
/// Records that the other copy misses writes from now on, and declines an open request.
void close_link(v1::Migration& migration, const std::string& reason);
/// Gives the term to the other cluster. Precondition: must_release_term().
void release_term(v1::Migration& migration, bool is_identical);

/// Stores the state of the other cluster, and takes the term if that has released it. Returns false
/// if @p peer is outdated or has nothing new.
bool receive(v1::Migration& migration, const v1::MigrationSide& peer);

}  // namespace dnvme::model
