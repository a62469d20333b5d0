// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>

#include "dnvme/v1/backup.pb.h"
#include "keys/key_ring.h"
#include "mutator.h"
#include "sim/sim.h"
#include "store/store.h"

/// A cluster with objects of every kind, from which the targets start.
namespace dnvme::fuzz {

/// The cluster key of the examples. It is the same in every run, so that saved inputs stay valid.
std::shared_ptr<const keys::KeyRing> example_keys(const std::string& cluster_uuid);

/// Adds the nodes n1 to n3, their disks and a host to @p store. Only n1 has a machine, @p n1. The
/// other nodes consist of records and a status.
void add_nodes(store::Store& store, sys::Simulator& n1);

inline constexpr int kExamples = 6;
/// Adds the volumes, snapshots or heads of example @p number, which is below kExamples.
void add_example(store::Store& store, sys::Simulator& n1, int number);

/// A machine whose first disks have the labels that the records in @p store expect on n1.
std::unique_ptr<sys::Simulator> machine_for(store::Store& store);

/// The records and statuses in @p store, sorted by key.
v1::BackupContents contents_of(store::Store& store);
/// The serialized contents_of() a store with each example.
std::vector<std::string> example_contents();
/// The strings in the records and statuses of @p contents.
Words words_of(const v1::BackupContents& contents);
/// Changes or removes one record or status in a serialized v1::BackupContents.
std::string mutate_contents(std::string input, Random& random);

}  // namespace dnvme::fuzz
