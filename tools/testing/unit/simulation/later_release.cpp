// SPDX-License-Identifier: Apache-2.0
#include "later_release.h"

#include <set>

#include "model/unknown_fields.h"
#include "store/codec.h"
#include "store/notes.h"
#include "unknown_fields.h"

namespace dnvme::lives {
namespace {

/// Each of these describes one event or one value. The next one replaces it as a whole. An Entry
/// is one attachment of a host.
bool is_replaced_whole(const Message& message) {
    static const std::set<std::string> names{
        "OwnerChange",     "ScrubPass",  "WrappedKey", "PendingThin",
        "SnapshotFailure", "Evacuation", "Entry",      "Held"};
    return names.contains(message.GetDescriptor()->name());
}

/// Distinguishes the elements of a list: by their uuid, name or key, or else by all known fields.
std::string identity_of(const Message& message) {
    for (const char* name : {"uuid", "name", "key", "leg_set"}) {
        const FieldDescriptor* field = message.GetDescriptor()->FindFieldByName(name);
        if (field != nullptr && field->type() == FieldDescriptor::TYPE_STRING)
            return message.GetReflection()->GetString(message, field);
    }
    const std::unique_ptr<Message> known(message.New());
    known->CopyFrom(message);
    known->DiscardUnknownFields();
    return known->ShortDebugString();
}

void compare(const Message& before, const Message& after, const LaterReleaseStore::Report& report) {
    if (is_replaced_whole(before))
        return;
    if (model::unknown_fields(before) != model::unknown_fields(after))
        report("a write has dropped the unknown fields of a " + before.GetDescriptor()->name());
    const auto& reflection = *before.GetReflection();
    std::vector<const FieldDescriptor*> fields;
    reflection.ListFields(before, &fields);
    for (const FieldDescriptor* field : fields) {
        if (field->message_type() == nullptr)
            continue;
        if (!field->is_repeated()) {
            const Message& one = reflection.GetMessage(before, field);
            const Message& other = reflection.GetMessage(after, field);
            const bool has_uuid = field->message_type()->FindFieldByName("uuid") != nullptr;
            if (reflection.HasField(after, field) &&
                (!has_uuid || identity_of(one) == identity_of(other)))
                compare(one, other, report);
            continue;
        }
        for (int index = 0; index < reflection.FieldSize(before, field); index++) {
            const Message& one = reflection.GetRepeatedMessage(before, field, index);
            for (int i = 0; i < reflection.FieldSize(after, field); i++) {
                const Message& other = reflection.GetRepeatedMessage(after, field, i);
                if (identity_of(one) == identity_of(other))
                    compare(one, other, report);
            }
        }
    }
}

}  // namespace

Result<std::int64_t> LaterReleaseStore::transact(const std::vector<store::Compare>& compares,
                                                 const std::vector<store::Write>& writes) {
    std::vector<store::Write> extended = writes;
    std::vector<std::pair<v1::Record, v1::Record>> rewritten;
    for (store::Write& write : extended) {
        const store::Entry entry{.key = write.key, .value = write.value.value_or("")};
        if (!write.value || !store::is_lasting_record(entry))
            continue;
        v1::Record record = store::decode(entry).value();
        const store::Snapshot present = list(write.key).value();
        if (const store::Entry* before = store::find_entry(present, write.key))
            rewritten.emplace_back(store::decode(*before).value(), record);
        add_unknown_fields(record, random_);
        write.value = record.SerializeAsString();
    }
    return ForwardingStore::transact(compares, extended).map([&](std::int64_t revision) {
        for (const auto& [before, after] : rewritten)
            compare(before, after, report_);
        return revision;
    });
}

}  // namespace dnvme::lives
