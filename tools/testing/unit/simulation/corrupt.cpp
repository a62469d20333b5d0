// SPDX-License-Identifier: Apache-2.0
#include "corrupt.h"

#include <memory>

#include <fmt/format.h>
#include <google/protobuf/text_format.h>

namespace dnvme::lives {
namespace {

using google::protobuf::Message;
using Field = google::protobuf::FieldDescriptor;
using Words = std::vector<std::string>;
using Use = std::function<void(const std::string&)>;

/// Returns the boundary values of the field's type, in the text format of protobuf.
Words edges_of(const Field& field, const Words& words) {
    Words edges;
    switch (field.cpp_type()) {
        case Field::CPPTYPE_BOOL:
            return {"false", "true"};
        case Field::CPPTYPE_UINT32:
            return {"0", "1", "3", "65", "0x80000000", "0xffffffff"};
        case Field::CPPTYPE_UINT64:
            return {"0", "1", "0x40000000", "0x8000000000000000", "0xffffffffffffffff"};
        case Field::CPPTYPE_INT32:
            return {"0", "-0x80000000", "0x7fffffff"};
        case Field::CPPTYPE_INT64:
            return {"0", "-0x8000000000000000", "0x7fffffffffffffff"};
        case Field::CPPTYPE_ENUM:
            for (int number = -1; number <= field.enum_type()->value_count(); number++)
                edges.push_back(std::to_string(number));
            return edges;
        case Field::CPPTYPE_STRING:
            edges = {"''", R"('../a b\n\0')", fmt::format("'{:x<5000}'", "")};
            for (const std::string& word : words)
                edges.push_back(fmt::format("'{}'", word));
            return edges;
        case Field::CPPTYPE_MESSAGE:
            return {"{}"};
        default:
            throw std::logic_error(field.full_name() + " has a type without edges");
    }
}

/// Corrupts one field of one message.
class Corrupter {
  public:
    Corrupter(Message& message, const Field& field, const Use& use)
        : message_(message), field_(field), use_(use), before_(message.New()) {
        before_->CopyFrom(message);
    }

    /// Sets the field to @p value, or appends the value if the field is repeated.
    void set(const std::string& value) {
        if (!field_.is_repeated())
            reflection().ClearField(&message_, &field_);
        google::protobuf::TextFormat::ParseFieldValueFromString(value, &field_, &message_);
        report(fmt::format(" {}= {:.40}", field_.is_repeated() ? "+" : "", value));
    }

    void shorten() {
        reflection().ClearField(&message_, &field_);
        report(" is missing");
        if (length() < 2)
            return;
        reflection().RemoveLast(&message_, &field_);
        report(" lacks its last");
    }

    /// repeat() and descend() need a message field. For a repeated field they use the last element.
    void repeat() {
        if (length() == 0)
            return;
        const Message& last = inner();
        reflection().AddMessage(&message_, &field_)->CopyFrom(last);
        report(" has its last twice");
    }
    void descend(const Words& words) {
        if (field_.message_type() == message_.GetDescriptor() && !field_.is_repeated() &&
            !reflection().HasField(message_, &field_))
            return;  // the recursion would not terminate
        corrupt(inner(), words, [&](const std::string& how) { use_(field_.name() + "." + how); });
        message_.CopyFrom(*before_);
    }

  private:
    [[nodiscard]] const google::protobuf::Reflection& reflection() const {
        return *message_.GetReflection();
    }
    [[nodiscard]] int length() const {
        return field_.is_repeated() ? reflection().FieldSize(message_, &field_) : 0;
    }
    Message& inner() {
        if (!field_.is_repeated())
            return *reflection().MutableMessage(&message_, &field_);
        return length() == 0
                   ? *reflection().AddMessage(&message_, &field_)
                   : *reflection().MutableRepeatedMessage(&message_, &field_, length() - 1);
    }
    void report(const std::string& how) {
        if (message_.SerializeAsString() != before_->SerializeAsString())
            use_(field_.name() + how);
        message_.CopyFrom(*before_);
    }

    Message& message_;
    const Field& field_;
    const Use& use_;
    const std::unique_ptr<Message> before_;
};

}  // namespace

void corrupt(Message& message, const Words& words, const Use& use) {
    for (int i = 0; i < message.GetDescriptor()->field_count(); i++) {
        const Field& field = *message.GetDescriptor()->field(i);
        Corrupter corrupter(message, field, use);
        for (const std::string& edge : edges_of(field, words))
            corrupter.set(edge);
        if (field.is_repeated() || field.has_presence())
            corrupter.shorten();
        if (field.cpp_type() == Field::CPPTYPE_MESSAGE) {
            corrupter.repeat();
            corrupter.descend(words);
        }
    }
}

}  // namespace dnvme::lives
