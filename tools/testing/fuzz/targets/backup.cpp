// SPDX-License-Identifier: Apache-2.0
// Backup files. The input is used as a whole file, and as the contents of a file whose checksum is
// correct.
#include "store/backup.h"

#include "example_cluster.h"
#include "store/codec.h"
#include "store/records.h"
#include "store/restore.h"

namespace dnvme::fuzz {

namespace {

void restore(const store::Backup& backup, store::Store& target, bool force) {
    const auto planned = store::plan_restore({.now = target.list(store::kRoot).value(), .seen = {}},
                                             backup, {.force = force});
    if (planned && store::write_steps(target, planned->steps, store::kEtcdLimits)) {
        require(store::load(target).has_value(), "the restored store cannot be loaded");
    }
}

void restore_file(std::string_view file) {
    const auto backup = store::decode_backup(file);
    if (!backup) {
        return;
    }
    const auto target = store::open_sqlite(":memory:").value();
    restore(*backup, *target, false);
    // A forced restore merges the backup with the records that are left.
    (void)target->transact({}, {{.key = backup->records.front().key, .value = std::nullopt}});
    restore(*backup, *target, true);
}

}  // namespace

std::vector<std::string> seeds() {
    return example_contents();
}

std::string mutate(std::string input, Random& random) {
    return mutate_contents(std::move(input), random);
}

void run(std::string_view input) {
    restore_file(input);
    v1::BackupContents contents;
    if (!contents.ParseFromString(std::string(input))) {
        return;
    }
    store::Backup backup{.header = contents.header(), .records = {}};
    for (const v1::BackupRecord& record : contents.records()) {
        if (!record.key().starts_with(store::kStatusPrefix)) {
            backup.records.push_back({.key = record.key(), .value = record.value()});
        }
    }
    std::ranges::stable_sort(backup.records, {},
                             [](const auto& one) { return one.key == store::kClusterKey; });
    const std::string file = store::encode(backup);
    restore_file(file);
    (void)store::decode_backup(std::string_view(file).substr(0, input.size()));
}

}  // namespace dnvme::fuzz
