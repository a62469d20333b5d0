// SPDX-License-Identifier: Apache-2.0
#include "store/record_index.h"

#include <algorithm>

#include <absl/container/flat_hash_set.h>
#include <absl/hash/hash.h>

#include "model/controllers.h"
#include "model/leg_sets.h"
#include "model/moves.h"
#include "model/redundancy.h"
#include "model/slices.h"
#include "store/codec.h"
#include "store/notes.h"

namespace dnvme::store {

namespace {

using Term = RecordIndex::Term;

/// A reader that falls behind by more changes loads all of its records again.
constexpr std::size_t kLoggedChanges = 4096;

/// A volume is `unplaced` if a node of it is unknown. Every node then acts on it.
enum class TermKind { uuid, name, node, disk, host, anti_affinity, unplaced };

Term term(TermKind kind, std::string_view value = "") {
    return absl::Hash<std::pair<TermKind, std::string_view>>()({kind, value});
}

void add_term(std::vector<Term>& terms, TermKind kind, std::string_view value) {
    if (const Term one = term(kind, value); !value.empty() && std::ranges::count(terms, one) == 0) {
        terms.push_back(one);
    }
}

/// Snapshots, legs and retained volumes are found through the volume whose name they extend.
std::string_view stem_of(std::string_view name) {
    return name.substr(0, name.find_first_of("@/~"));
}

/// Whether a Scope decides if the key is selected.
bool is_scoped(std::string_view key) {
    return key.starts_with(kVolumePrefix) || key.starts_with(kLegSetPrefix) ||
           key.starts_with(kSnapshotPrefix);
}

void describe_snapshot(const v1::Snapshot& snapshot, RecordIndex::Item& item) {
    item.created_unix_ms = snapshot.created_unix_ms();
    item.uuids.push_back(snapshot.uuid());
    for (const std::string* uuid :
         {&snapshot.uuid(), &snapshot.volume_uuid(), &snapshot.group(), &snapshot.clone_uuid()}) {
        add_term(item.links, TermKind::uuid, *uuid);
    }
    for (const v1::Snapshot::Part& part : snapshot.parts()) {
        add_term(item.links, TermKind::uuid, part.leg_set());
    }
}

void describe_device(const model::Topology& topology, const v1::Volume& volume,
                     RecordIndex::Item& item) {
    if (volume.uuid() != item.uuids.front()) {
        item.uuids.push_back(volume.uuid());
    }
    for (const std::string* uuid :
         {&volume.uuid(), &volume.leg_set(), &volume.copy_of().volume_uuid(),
          &volume.flatten().attempt().destination()}) {
        add_term(item.links, TermKind::uuid, *uuid);
    }
    std::set<std::string> nodes = topology.nodes_of(volume);
    nodes.insert(volume.unreleased().begin(), volume.unreleased().end());
    for (const std::string& node : nodes) {
        add_term(item.tags, TermKind::node, node);
    }
    if (topology.controller_nodes(volume).contains("") || topology.node_of(volume).empty()) {
        add_term(item.tags, TermKind::unplaced, "*");
    }
    add_term(item.tags, TermKind::anti_affinity, volume.placement().anti_affinity());
    add_term(item.anti_affinity, TermKind::anti_affinity, volume.placement().anti_affinity());
    item.usage.add(topology, volume);
}

void add_to(Selection& selection, const RecordIndex::Item& item) {
    if (item.status) {
        selection.statuses.push_back(item.status);
    } else {
        selection.entries.push_back(item.entry);
    }
}

}  // namespace

const RecordIndex::Item* RecordIndex::find(const std::string& key) const {
    const auto found = items_.find(key);
    return found == items_.end() ? nullptr : found->second.get();
}

template <class Visit>
void RecordIndex::for_each_under(const std::string& prefix, const Visit& visit) const {
    for (auto item = items_.lower_bound(prefix);
         item != items_.end() && item->first.starts_with(prefix); ++item) {
        visit(*item->second);
    }
}

RecordIndex::Replaced RecordIndex::apply(const Delta& delta) {
    revision_ = delta.revision;
    Replaced replaced;
    if (delta.is_complete) {
        notes_.clear();
        revision_base_.reset();
        std::vector<std::string> gone;
        for (const auto& [key, item] : items_) {
            if (!delta.entries.contains(item->entry->key)) {
                gone.push_back(item->entry->key);
            }
        }
        for (const std::string& key : gone) {
            replace(key, nullptr, replaced);
        }
    }
    // Keys are sorted, so disks and leg sets precede the volumes that are described with them.
    for (const auto& [key, entry] : delta.entries) {
        replace(key, entry, replaced);
    }
    refresh_volumes(replaced);
    log_changes(replaced, delta.is_complete);
    return replaced;
}

void RecordIndex::log_changes(const Replaced& replaced, bool is_complete) {
    bool restarts = is_complete;
    for (const auto& [key, old] : replaced) {
        if (is_scoped(key)) {
            log_.push_back({.revision = revision_, .key = key, .old = old});
        } else if (is_record(key)) {
            restarts = true;
        } else {
            statuses_revision_ = revision_;
        }
        if (log_.size() > kLoggedChanges) {
            log_start_ = log_.front().revision;
            log_.pop_front();
        }
    }
    if (restarts) {
        log_.clear();
        log_start_ = revision_;
    }
}

void RecordIndex::replace(const std::string& key, const SharedEntry& entry, Replaced& replaced) {
    if (key == kRevisionBaseKey) {
        revision_base_ = entry;
    }
    if (is_note(key)) {
        entry ? (void)notes_.insert(key) : (void)notes_.erase(key);
        return;
    }
    const Item* old = find(key);
    if (key.starts_with(kRequestPrefix) || key.starts_with(kAnswerPrefix) ||
        (old == nullptr ? !entry : old->entry == entry)) {
        return;
    }
    replaced.emplace(key, remove(key));
    if (entry) {
        insert(std::make_shared<const Item>(describe(entry)));
    }
}

/// The description of a volume depends on its leg sets and its disks. The earlier description
/// counts as replaced, because it refers to the disks and nodes that the volume has left.
void RecordIndex::refresh_volumes(Replaced& replaced) {
    std::set<std::string> keys;
    for (const auto& [key, old] : replaced) {
        for (const Item* item : {old.get(), find(key)}) {
            if (item == nullptr ||
                !(key.starts_with(kLegSetPrefix) || key.starts_with(kDiskPrefix))) {
                continue;
            }
            for (const Term one : key.starts_with(kDiskPrefix) ? item->tags : item->links) {
                if (const auto found = postings_.find(one); found != postings_.end()) {
                    for (const Item* user : found->second) {
                        keys.insert(user->entry->key);
                    }
                }
            }
        }
    }
    for (const std::string& key : keys) {
        if (key.starts_with(kVolumePrefix) && !replaced.contains(key)) {
            const SharedItem& old = replaced[key] = remove(key);
            insert(std::make_shared<const Item>(describe(old->entry)));
        }
    }
}

RecordIndex::Item RecordIndex::describe(const SharedEntry& entry) {
    Item item{.entry = entry};
    if (entry->key.starts_with(kStatusPrefix)) {
        item.status = std::make_shared<const IndexedStatus>(*entry);
        add_term(item.tags, TermKind::node, item.status->summary().node());
    }
    if (!is_record(entry->key)) {
        return item;
    }
    auto record = decode(*entry);
    if (!record) {
        damaged_.emplace(entry->key, record.error());
    } else if (record->has_volume()) {
        describe_volume(record->volume(), item);
    } else if (record->has_leg_set()) {
        add_term(item.links, TermKind::uuid, record->leg_set().uuid());
        item.uuids.push_back(record->leg_set().uuid());
    } else if (record->has_snapshot()) {
        describe_snapshot(record->snapshot(), item);
    } else if (record->has_node()) {
        add_term(item.tags, TermKind::node, record->node().name());
    } else if (record->has_host()) {
        add_term(item.tags, TermKind::host, record->host().name());
        item.name = record->host().uuid();
        item.nqn = record->host().nqn();
    } else if (record->has_disk()) {
        add_term(item.tags, TermKind::disk, record->disk().uuid());
        item.name = record->disk().uuid();
        disks_[item.name] = record->disk();
    }
    return item;
}

void RecordIndex::describe_volume(const v1::VolumeRecord& record, Item& item) const {
    item.name = record.has_replica() ? record.replica().volume_name() : record.name();
    item.uuids.push_back(record.uuid());
    add_term(item.links, TermKind::uuid, record.uuid());
    add_term(item.links, TermKind::uuid, record.replica().volume_uuid());
    add_term(item.tags, TermKind::name, stem_of(record.name()));
    for (const std::string& host : record.hosts()) {
        add_term(item.tags, TermKind::host, host);
    }
    model::Cluster cluster;
    for (const v1::VolumeRecord::Device& device : record.devices()) {
        const Item* legs = find(kLegSetPrefix + device.leg_set());
        const v1::Record leg_set =
            legs == nullptr ? v1::Record() : decode(*legs->entry).value_or(v1::Record());
        for (const v1::Leg& leg : leg_set.leg_set().legs()) {
            for (const v1::LogicalDisk& member : model::LogicalDisks(leg)) {
                for (const std::string& uuid : model::disks_of(member)) {
                    add_term(item.tags, TermKind::disk, uuid);
                    if (const auto disk = disks_.find(uuid); disk != disks_.end()) {
                        cluster.disks.try_emplace(disk->second.name(), disk->second);
                    }
                }
            }
        }
        // Damaged records may have a name twice.
        cluster.volumes[std::to_string(cluster.volumes.size())] =
            model::join(record, device, leg_set.leg_set());
    }
    const model::Topology topology(cluster);
    for (const auto& [number, volume] : cluster.volumes) {
        describe_device(topology, volume, item);
    }
}

void RecordIndex::insert(SharedItem shared) {
    const Item& item = *shared;
    const std::string& key = item.entry->key;
    if (is_scoped(key)) {
        for (const auto* terms : {&item.links, &item.tags}) {
            for (const Term one : *terms) {
                postings_[one].push_back(&item);
            }
        }
    } else if (is_record(key) && !item.tags.empty()) {
        referred_[item.tags.front()] = key;
    }
    if (key.starts_with(kVolumePrefix)) {
        volumes_.emplace(item.name, &item);
    } else if (key.starts_with(kSnapshotPrefix)) {
        snapshots_.emplace(item.created_unix_ms, &item);
    }
    usage_.add(item.usage);
    items_.emplace(key, std::move(shared));
}

RecordIndex::SharedItem RecordIndex::remove(const std::string& key) {
    auto node = items_.extract(key);
    if (!node) {
        return nullptr;
    }
    const Item& item = *node.mapped();
    if (is_scoped(key)) {
        for (const auto* terms : {&item.links, &item.tags}) {
            for (const Term one : *terms) {
                auto& users = postings_[one];
                users.erase(std::find(users.begin(), users.end(), &item));
                if (users.empty()) {
                    postings_.erase(one);
                }
            }
        }
    } else if (is_record(key) && !item.tags.empty()) {
        referred_.erase(item.tags.front());
    }
    if (key.starts_with(kDiskPrefix)) {
        disks_.erase(item.name);
    }
    volumes_.erase({item.name, &item});
    snapshots_.erase({item.created_unix_ms, &item});
    damaged_.erase(key);
    usage_.remove(item.usage);
    return std::move(node.mapped());
}

bool RecordIndex::is_new() const {
    return notes_.empty() && !items_.contains(kClusterKey) &&
           std::ranges::none_of(items_,
                                [](const auto& one) { return is_record(one.second->entry->key); });
}

Status RecordIndex::check() const {
    if (!damaged_.empty()) {
        return pass(damaged_.begin()->second);
    }
    if (!items_.contains(kClusterKey)) {
        return fail(Code::precondition,
                    "store key '/dnvme/cluster' is missing although other keys exist: repeat the "
                    "interrupted restore or move, or restore the last backup");
    }
    return {};
}

void RecordIndex::collect(std::vector<Term> terms, Items& items) const {
    absl::flat_hash_set<Term> seen;
    while (!terms.empty()) {
        const Term one = terms.back();
        terms.pop_back();
        const auto found = seen.insert(one).second ? postings_.find(one) : postings_.end();
        if (found == postings_.end()) {
            continue;
        }
        for (const Item* item : found->second) {
            if (items.insert(item).second) {
                terms.insert(terms.end(), item->links.begin(), item->links.end());
            }
        }
    }
}

/// Returns the terms for Scope::names.
std::vector<Term> RecordIndex::terms_of(const Scope& scope) const {
    std::vector<Term> terms;
    for (const std::string& name : scope.names) {
        terms.push_back(term(TermKind::uuid, name));
        terms.push_back(term(TermKind::name, stem_of(name)));
        if (scope.places) {
            terms.push_back(term(TermKind::anti_affinity, name));
        }
    }
    return terms;
}

Selection RecordIndex::select(const Scope& scope) const {
    Selection selection{.revision = revision_, .entries = {}, .statuses = {}, .omitted = {}};
    if (revision_base_) {
        selection.entries.push_back(revision_base_);
    }
    if (scope.is_everything) {
        for (const auto& [key, item] : items_) {
            add_to(selection, *item);
        }
        selection.omitted = std::make_shared<const model::Omitted>();
        return selection;
    }
    Items items;
    collect(terms_of(scope), items);
    std::vector<Term> terms;
    for (const Item* item : scope.places ? items : Items()) {
        terms.insert(terms.end(), item->anti_affinity.begin(), item->anti_affinity.end());
    }
    for (const std::string& node : scope.nodes) {
        terms.insert(terms.end(), {term(TermKind::node, node), term(TermKind::unplaced, "*")});
    }
    for_each_under(kHostPrefix, [&](const Item& host) {
        if (!scope.hosts.empty() &&
            (scope.hosts.contains(host.name) || scope.hosts.contains(host.nqn) ||
             scope.hosts.contains(host.entry->key.substr(std::string_view(kHostPrefix).size())))) {
            terms.insert(terms.end(), host.tags.begin(), host.tags.end());
        }
    });
    collect(std::move(terms), items);

    std::vector<const Item*> sorted(items.begin(), items.end());
    std::ranges::sort(
        sorted, {}, [](const Item* item) -> const auto& { return item->entry->key; });
    std::vector<const Usage*> usages;
    for (const Item* item : sorted) {
        add_to(selection, *item);
        usages.push_back(&item->usage);
    }
    for (const char* prefix : {kClusterKey, kNodePrefix, kDiskPrefix, kHostPrefix, kHeadPrefix,
                               kStatusPrefix, kOfflineMarkerPrefix, kLeaderKey}) {
        for_each_under(prefix, [&](const Item& item) { add_to(selection, item); });
    }
    selection.omitted = std::make_shared<const model::Omitted>(usage_.without(usages));
    return selection;
}

std::optional<Scope> RecordIndex::scope_of_changes(const Loaded& known, const std::string& node,
                                                   std::set<std::string> uuids) const {
    if (known.revision < log_start_ || known.revision > revision_) {
        return std::nullopt;
    }
    Scope scope{.names = std::move(uuids)};
    const auto add_uuids = [&](const Items& items) {
        for (const Item* item : items) {
            scope.names.insert(item->uuids.begin(), item->uuids.end());
        }
    };
    const auto concerns_reader = [&](const Item* item) {
        return std::ranges::count(item->tags, term(TermKind::node, node)) != 0 ||
               std::ranges::count(item->tags, term(TermKind::unplaced, "*")) != 0 ||
               known.revisions.contains(item->entry->key);
    };
    for (auto change = log_.rbegin(); change != log_.rend() && change->revision > known.revision;
         ++change) {
        Items related;
        for (const Item* item : {change->old.get(), find(change->key)}) {
            if (item != nullptr) {
                collect(item->links, related);
                related.insert(item);
            }
        }
        if (std::ranges::any_of(related, concerns_reader)) {
            add_uuids(related);
        }
    }
    // A uuid may also be the name of another volume, so the scope can grow more than once.
    for (std::size_t count = 0; count != scope.names.size();) {
        count = scope.names.size();
        Items selected;
        collect(terms_of(scope), selected);
        add_uuids(selected);
    }
    return scope;
}

/// The links of the earlier items also reach everything that was related before the change.
std::set<std::string> RecordIndex::keys_of_change(const Replaced& replaced) const {
    std::set<std::string> keys{kClusterKey, kLeaderKey};
    std::vector<Term> terms;
    Items items;
    for (const auto& [key, old] : replaced) {
        keys.insert(key);
        const Item* now = find(key);
        for (const Item* item : {old.get(), now}) {
            if (item != nullptr) {
                const auto& own = key.starts_with(kHostPrefix) ? item->tags : item->links;
                terms.insert(terms.end(), own.begin(), own.end());
            }
        }
        if (now != nullptr && now->status) {
            for (const std::string& uuid :
                 now->status->changed_since(old ? old->status.get() : nullptr)) {
                terms.push_back(term(TermKind::uuid, uuid));
            }
        }
    }
    collect(std::move(terms), items);
    std::vector<const Item*> all(items.begin(), items.end());
    for (const auto& [key, old] : replaced) {
        all.insert(all.end(), {old.get(), find(key)});
    }
    std::erase(all, nullptr);
    const auto add_referred = [&](Term tag) {
        if (const auto found = referred_.find(tag); found != referred_.end()) {
            keys.insert(found->second);
        }
    };
    for (const Item* item : all) {
        keys.insert(item->entry->key);
        std::ranges::for_each(item->tags, add_referred);
        for (int i = 0; item->status && i < item->status->summary().disks_size(); ++i) {
            add_referred(term(TermKind::disk, item->status->summary().disks(i).uuid()));
        }
    }
    for (const std::string& key : std::set(keys)) {
        const Item* item = find(key);
        if (key.starts_with(kNodePrefix)) {
            keys.insert(status_key(key.substr(std::string_view(kNodePrefix).size())));
        } else if (key.starts_with(kDiskPrefix) && item != nullptr && disks_.contains(item->name)) {
            keys.insert(status_key(disks_.at(item->name).node()));
        }
    }
    return keys;
}

std::pair<Selection, Selection> RecordIndex::select_change(const Replaced& replaced) const {
    Selection before{.revision = revision_,
                     .entries = {},
                     .statuses = {},
                     .omitted = std::make_shared<const model::Omitted>()};
    Selection after = before;
    for (const std::string& key : keys_of_change(replaced)) {
        const Item* now = find(key);
        const auto old = replaced.find(key);
        if (const Item* earlier = old == replaced.end() ? now : old->second.get()) {
            add_to(before, *earlier);
        }
        if (now != nullptr) {
            add_to(after, *now);
        }
    }
    return {std::move(before), std::move(after)};
}

std::vector<std::string> RecordIndex::volume_names(
    const std::string& after, std::size_t count,
    const std::function<bool(const v1::VolumeRecord&)>& selects) const {
    std::vector<std::string> names;
    for (auto next = volumes_.lower_bound({after, nullptr});
         next != volumes_.end() && names.size() < count; ++next) {
        // The replicas of a volume share its name.
        if (next->first != (names.empty() ? after : names.back()) &&
            selects(decode(*next->second->entry).value_or(v1::Record()).volume())) {
            names.emplace_back(next->first);
        }
    }
    return names;
}

std::vector<std::string> RecordIndex::snapshot_uuids(
    std::int64_t from_unix_ms, std::size_t count,
    const std::function<bool(const v1::Snapshot&)>& selects) const {
    std::vector<std::string> uuids;
    std::int64_t last = from_unix_ms;
    for (auto next = snapshots_.lower_bound({from_unix_ms, nullptr});
         next != snapshots_.end() && (count != 0 || next->first == last); ++next) {
        const v1::Record record = decode(*next->second->entry).value_or(v1::Record());
        if (selects(record.snapshot())) {
            uuids.push_back(record.snapshot().uuid());
            count -= next->first != from_unix_ms && count != 0 ? 1 : 0;
            last = next->first;
        }
    }
    return uuids;
}

}  // namespace dnvme::store
