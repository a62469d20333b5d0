// SPDX-License-Identifier: Apache-2.0
#include "model/migration.h"

#include <algorithm>

#include <google/protobuf/util/message_differencer.h>

#include "base/uuid.h"

namespace dnvme::model {
namespace {

std::uint64_t last_request(const v1::Migration& migration) {
    return (migration.is_source() ? migration.own() : migration.peer()).request();
}

bool has_same_content(v1::MigrationSide known, const v1::MigrationSide& received) {
    known.set_revision(received.revision());
    return google::protobuf::util::MessageDifferencer::Equals(known, received);
}

}  // namespace

bool has_open_request(const v1::Migration& migration) {
    return last_request(migration) >
           std::max(migration.own().answered(), migration.peer().answered());
}

bool is_switching(const v1::Migration& migration) {
    return has_open_request(migration) || migration.own().term() != migration.peer().term();
}

bool must_release_term(const v1::Migration& migration) {
    return has_term(migration) && !has_ended(migration) && has_open_request(migration) &&
           migration.own().in_sync();
}

/// Also after a commit: the writes of the destination would wait for a link that disappears.
std::string link_to_export(const v1::Migration& migration) {
    const bool receives = !has_term(migration) && migration.own().term() == migration.peer().term();
    return receives ? migration.peer().link() : "";
}

bool authenticates_links(const v1::Migration& migration) {
    return migration.own().can_authenticate() && migration.peer().can_authenticate();
}

void renew_mirror(v1::Migration& migration, v1::Migration::Basis basis) {
    migration.set_mirror(make_uuid());
    migration.clear_mirror_epoch();
    migration.set_basis(basis);
}

void close_link(v1::Migration& migration, const std::string& reason) {
    v1::MigrationSide& own = *migration.mutable_own();
    own.set_answered(last_request(migration));
    own.clear_in_sync();
    own.clear_link();
    own.set_failure(reason);
}

void release_term(v1::Migration& migration, bool is_identical) {
    close_link(migration, "");
    migration.mutable_own()->set_term(migration.own().term() + 1);
    migration.mutable_own()->set_left_identical(is_identical);
}

/// A cluster that has the term learns of a later one only if its store was restored.
bool receive(v1::Migration& migration, const v1::MigrationSide& peer) {
    if (migration.has_peer() && (peer.revision() <= migration.peer().revision() ||
                                 has_same_content(migration.peer(), peer)))
        return false;
    *migration.mutable_peer() = peer;
    if (v1::MigrationSide& own = *migration.mutable_own(); peer.term() > own.term()) {
        const bool is_identical = peer.left_identical() && peer.term() == own.term() + 1;
        own.set_term(peer.term());
        own.set_answered(peer.answered());
        own.clear_in_sync();
        own.clear_link();
        renew_mirror(migration, is_identical ? v1::Migration::IDENTICAL : v1::Migration::UNKNOWN);
    }
    if (migration.aborts() && has_term(migration))
        migration.mutable_own()->set_end(v1::MigrationSide::ABORTED);
    if (!has_open_request(migration))
        migration.clear_aborts();
    return true;
}

}  // namespace dnvme::model
