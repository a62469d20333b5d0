// SPDX-License-Identifier: Apache-2.0
#include "mutator.h"

#include <algorithm>
#include <cstdint>

namespace dnvme::fuzz {

namespace {

using google::protobuf::FieldDescriptor;
using google::protobuf::Message;
using google::protobuf::Reflection;

/// Small numbers, and those next to a power of two.
std::uint64_t any_number(Random& random) {
    if (random() % 2 == 0) {
        return random() % 7;
    }
    const std::uint64_t power = random() % 16 == 0 ? 0 : 1ULL << (random() % 64);
    return power + random() % 3 - 1;
}

std::string any_string(std::string old, const Words& words, Random& random) {
    if (!words.empty() && random() % 4 != 0) {
        return words[random() % words.size()];
    }
    std::string text = mutate_bytes(std::move(old));
    // A string that is not UTF-8 would make the message unparsable.
    std::ranges::for_each(text, [](char& one) { one = static_cast<char>(one & 0x7f); });
    return text;
}

void set_scalar(Message& message, const FieldDescriptor* field, const Words& words,
                Random& random) {
    const Reflection& access = *message.GetReflection();
    const auto put = [&]<class T>(auto set, auto add, T value) {
        field->is_repeated() ? (access.*add)(&message, field, std::move(value))
                             : (access.*set)(&message, field, std::move(value));
    };
    const std::uint64_t number = any_number(random);
    switch (field->cpp_type()) {
        case FieldDescriptor::CPPTYPE_INT32:
            return put(&Reflection::SetInt32, &Reflection::AddInt32, std::int32_t(number));
        case FieldDescriptor::CPPTYPE_INT64:
            return put(&Reflection::SetInt64, &Reflection::AddInt64, std::int64_t(number));
        case FieldDescriptor::CPPTYPE_UINT32:
            return put(&Reflection::SetUInt32, &Reflection::AddUInt32, std::uint32_t(number));
        case FieldDescriptor::CPPTYPE_UINT64:
            return put(&Reflection::SetUInt64, &Reflection::AddUInt64, number);
        case FieldDescriptor::CPPTYPE_BOOL:
            return put(&Reflection::SetBool, &Reflection::AddBool, true);
        case FieldDescriptor::CPPTYPE_ENUM:
            return put(&Reflection::SetEnumValue, &Reflection::AddEnumValue, int(number));
        case FieldDescriptor::CPPTYPE_STRING:
            return put(&Reflection::SetString, &Reflection::AddString,
                       any_string(field->is_repeated() ? "" : access.GetString(message, field),
                                  words, random));
        default:
            return;
    }
}

Message& any_child(Message& message, const FieldDescriptor* field, Random& random) {
    const Reflection& access = *message.GetReflection();
    if (!field->is_repeated()) {
        return *access.MutableMessage(&message, field);
    }
    const int size = access.FieldSize(message, field);
    if (size == 0) {
        return *access.AddMessage(&message, field);
    }
    Message& child =
        *access.MutableRepeatedMessage(&message, field, static_cast<int>(random() % size));
    if (random() % 4 != 0) {
        return child;
    }
    Message& copy = *access.AddMessage(&message, field);
    copy.CopyFrom(child);
    return copy;
}

}  // namespace

// NOLINTNEXTLINE(misc-no-recursion): messages are nested
void collect_words(const Message& message, Words& words) {
    const Reflection& access = *message.GetReflection();
    std::vector<const FieldDescriptor*> fields;
    access.ListFields(message, &fields);
    for (const FieldDescriptor* field : fields) {
        const bool is_list = field->is_repeated();
        for (int i = 0; i < (is_list ? access.FieldSize(message, field) : 1); ++i) {
            if (field->type() == FieldDescriptor::TYPE_STRING) {
                words.push_back(is_list ? access.GetRepeatedString(message, field, i)
                                        : access.GetString(message, field));
            } else if (field->type() == FieldDescriptor::TYPE_MESSAGE) {
                collect_words(is_list ? access.GetRepeatedMessage(message, field, i)
                                      : access.GetMessage(message, field),
                              words);
            }
        }
    }
}

// NOLINTNEXTLINE(misc-no-recursion): messages are nested
void mutate_field(Message& message, const Words& words, Random& random) {
    const auto& type = *message.GetDescriptor();
    if (type.field_count() == 0) {
        return;
    }
    // Prefer the fields that are set, because they lead to the deeper levels.
    std::vector<const FieldDescriptor*> present;
    message.GetReflection()->ListFields(message, &present);
    const FieldDescriptor* field = present.empty() || random() % 2 == 0
                                       ? type.field(static_cast<int>(random() % type.field_count()))
                                       : present[random() % present.size()];
    if (random() % 8 == 0) {
        message.GetReflection()->ClearField(&message, field);
    } else if (field->cpp_type() == FieldDescriptor::CPPTYPE_MESSAGE) {
        mutate_field(any_child(message, field, random), words, random);
    } else {
        set_scalar(message, field, words, random);
    }
}

}  // namespace dnvme::fuzz
