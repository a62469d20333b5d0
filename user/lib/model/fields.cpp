// SPDX-License-Identifier: Apache-2.0
#include "model/fields.h"

#include <vector>

namespace dnvme::model {
namespace {

using google::protobuf::FieldDescriptor;
using google::protobuf::Message;
using google::protobuf::Reflection;

/// The field of @p message that is common with @p field, or null.
const FieldDescriptor* counterpart(const Message& message, const FieldDescriptor& field) {
    const FieldDescriptor* own = message.GetDescriptor()->FindFieldByName(field.name());
    return own != nullptr && own->type() == field.type() && own->label() == field.label() ? own
                                                                                          : nullptr;
}

// NOLINTNEXTLINE(misc-no-recursion): messages are nested
void assign_message(const Message& from, Message& to) {
    from.GetDescriptor() == to.GetDescriptor() ? to.CopyFrom(from) : merge_fields(from, to);
}

/// Precondition: @p target is clear.
// NOLINTNEXTLINE(misc-no-recursion): messages are nested
void copy_field(const Message& from, const FieldDescriptor* source, Message& to,
                const FieldDescriptor* target) {
    using R = Reflection;
    const R& reader = *from.GetReflection();
    const R& writer = *to.GetReflection();
    const int count = source->is_repeated() ? reader.FieldSize(from, source) : 0;
    const auto copy = [&](auto get, auto set, auto get_at, auto add) {
        if (!source->is_repeated())
            (writer.*set)(&to, target, (reader.*get)(from, source));
        for (int i = 0; i < count; i++)
            (writer.*add)(&to, target, (reader.*get_at)(from, source, i));
    };
    switch (source->cpp_type()) {
        case FieldDescriptor::CPPTYPE_INT32:
            return copy(&R::GetInt32, &R::SetInt32, &R::GetRepeatedInt32, &R::AddInt32);
        case FieldDescriptor::CPPTYPE_INT64:
            return copy(&R::GetInt64, &R::SetInt64, &R::GetRepeatedInt64, &R::AddInt64);
        case FieldDescriptor::CPPTYPE_UINT32:
            return copy(&R::GetUInt32, &R::SetUInt32, &R::GetRepeatedUInt32, &R::AddUInt32);
        case FieldDescriptor::CPPTYPE_UINT64:
            return copy(&R::GetUInt64, &R::SetUInt64, &R::GetRepeatedUInt64, &R::AddUInt64);
        case FieldDescriptor::CPPTYPE_DOUBLE:
            return copy(&R::GetDouble, &R::SetDouble, &R::GetRepeatedDouble, &R::AddDouble);
        case FieldDescriptor::CPPTYPE_FLOAT:
            return copy(&R::GetFloat, &R::SetFloat, &R::GetRepeatedFloat, &R::AddFloat);
        case FieldDescriptor::CPPTYPE_BOOL:
            return copy(&R::GetBool, &R::SetBool, &R::GetRepeatedBool, &R::AddBool);
        case FieldDescriptor::CPPTYPE_ENUM:
            return copy(&R::GetEnumValue, &R::SetEnumValue, &R::GetRepeatedEnumValue,
                        &R::AddEnumValue);
        case FieldDescriptor::CPPTYPE_STRING:
            return copy(&R::GetString, &R::SetString, &R::GetRepeatedString, &R::AddString);
        case FieldDescriptor::CPPTYPE_MESSAGE:
            if (!source->is_repeated())
                assign_message(reader.GetMessage(from, source),
                               *writer.MutableMessage(&to, target));
            for (int i = 0; i < count; i++)
                assign_message(reader.GetRepeatedMessage(from, source, i),
                               *writer.AddMessage(&to, target));
    }
}

}  // namespace

// NOLINTNEXTLINE(misc-no-recursion): messages are nested
void merge_fields(const Message& from, Message& to) {
    std::vector<const FieldDescriptor*> fields;
    from.GetReflection()->ListFields(from, &fields);
    for (const FieldDescriptor* source : fields) {
        if (const FieldDescriptor* target = counterpart(to, *source)) {
            to.GetReflection()->ClearField(&to, target);
            copy_field(from, source, to, target);
        }
    }
}

void clear_fields(Message& message, const Message& other) {
    for (int i = 0; i < other.GetDescriptor()->field_count(); i++) {
        if (const FieldDescriptor* own = counterpart(message, *other.GetDescriptor()->field(i)))
            message.GetReflection()->ClearField(&message, own);
    }
}

}  // namespace dnvme::model
