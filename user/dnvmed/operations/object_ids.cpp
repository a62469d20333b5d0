// SPDX-License-Identifier: Apache-2.0
#include "operations/object_ids.h"

#include <algorithm>
#include <cctype>

#include <google/protobuf/reflection.h>

#include "model/find_uuid.h"
#include "model/replicas.h"

namespace dnvme::daemon {

namespace {

constexpr std::size_t kUuidLength = 36;

template <class Record>
const std::string* name_of_id(const std::map<std::string, Record>& records, const std::string& id) {
    const Record* record = model::find_uuid(records, id);
    return record == nullptr ? nullptr : &record->name();
}

/// Null if @p id is not the uuid of an object that the field can refer to.
const std::string* name_for_field(const model::Cluster& cluster, std::string_view method,
                                  std::string_view field, const std::string& id) {
    const bool is_subject = (field == "name" && !method.starts_with("Create")) || field == "names";
    const std::string_view noun = is_subject ? noun_of_method(method) : "";
    if (id.size() != kUuidLength) {
        return nullptr;
    }
    if (field == "host" || noun == "Host") {
        return name_of_id(cluster.hosts, id);
    }
    if (noun != "Volume" && noun != "Snapshot" && field != "volume" && field != "volumes" &&
        field != "source" && field != "snapshot") {
        return nullptr;
    }
    if (const v1::Volume* replica = model::find_replica_of(cluster, id)) {
        return &model::listed_name(*replica);
    }
    const std::string* snapshot = name_of_id(cluster.snapshots, id);
    return snapshot != nullptr ? snapshot : name_of_id(cluster.volumes, id);
}

// NOLINTNEXTLINE(misc-no-recursion): requests are nested
void add_strings(const google::protobuf::Message& message, std::set<std::string>& strings) {
    using google::protobuf::FieldDescriptor;
    const google::protobuf::Reflection& access = *message.GetReflection();
    std::vector<const FieldDescriptor*> fields;
    access.ListFields(message, &fields);
    for (const FieldDescriptor* field : fields) {
        if (field->type() == FieldDescriptor::TYPE_MESSAGE && !field->is_repeated()) {
            add_strings(access.GetMessage(message, field), strings);
        } else if (field->type() == FieldDescriptor::TYPE_STRING && !field->is_repeated()) {
            strings.insert(access.GetString(message, field));
        } else if (field->type() == FieldDescriptor::TYPE_STRING) {
            for (const std::string& value :
                 access.GetRepeatedFieldRef<std::string>(message, field)) {
                strings.insert(value);
            }
        }
    }
}

}  // namespace

store::Scope scope_of_request(std::string_view method, const google::protobuf::Message& request) {
    const std::string_view noun = noun_of_method(method);
    if (((noun == "Node" || noun == "Disk") && method != "CreateDisk") ||
        method == "ImportVolume") {
        return {.is_everything = true};
    }
    store::Scope scope{.places = method == "CreateVolume" || method == "SetVolume" ||
                                 method == "FlattenVolume"};
    add_strings(request, noun == "Host" ? scope.hosts : scope.names);
    return scope;
}

std::string_view noun_of_method(std::string_view method) {
    if (method == "SetMaintenance") {
        return "Node";
    }
    if (method == "CheckPools") {
        return "Volume";
    }
    if (method == "GetHostSecret") {
        return "Host";
    }
    if (method.starts_with("List")) {
        method.remove_suffix(1);
    }
    const auto capital = std::find_if(method.rbegin(), method.rend(),
                                      [](unsigned char c) { return std::isupper(c) != 0; });
    const std::string_view noun = method.substr(method.rend() - capital - 1);
    return noun == "Path" ? "Head" : noun;
}

void resolve_ids(const model::Cluster& cluster, std::string_view method,
                 google::protobuf::Message& request) {
    using google::protobuf::FieldDescriptor;
    const google::protobuf::Reflection& access = *request.GetReflection();
    std::vector<const FieldDescriptor*> fields;
    access.ListFields(request, &fields);
    for (const FieldDescriptor* field : fields) {
        if (field->type() != FieldDescriptor::TYPE_STRING) {
            continue;
        }
        const auto resolved = [&](const std::string& value) {
            const std::string* name = name_for_field(cluster, method, field->name(), value);
            return name == nullptr ? value : *name;
        };
        if (!field->is_repeated()) {
            access.SetString(&request, field, resolved(access.GetString(request, field)));
            continue;
        }
        for (int i = 0; i < access.FieldSize(request, field); i++) {
            access.SetRepeatedString(&request, field, i,
                                     resolved(access.GetRepeatedString(request, field, i)));
        }
    }
}

}  // namespace dnvme::daemon
