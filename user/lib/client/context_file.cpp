// SPDX-License-Identifier: Apache-2.0
#include "client/context_file.h"

#include <fmt/format.h>
#include <google/protobuf/util/json_util.h>

#include "base/whole_file.h"

namespace dnvme::api {

Result<v1::ClientContext> read_context(const std::string& path) {
    const auto text = read_whole(path);
    if (!text) {
        return fail(Code::invalid,
                    fmt::format("cannot use the context file: {}", text.error().message()));
    }
    google::protobuf::util::JsonParseOptions options;
    options.ignore_unknown_fields = true;
    v1::ClientContext context;
    // The parser's message is omitted, because it may quote the private key.
    if (!google::protobuf::util::JsonStringToMessage(*text, &context, options).ok()) {
        return fail(Code::invalid,
                    fmt::format("{} is not a valid context file: create one with 'dnvmectl "
                                "credential create'",
                                path));
    }
    return context;
}

Status write_context(const std::string& path, const v1::ClientContext& context, IfThere if_there) {
    google::protobuf::util::JsonPrintOptions options;
    options.add_whitespace = true;
    options.preserve_proto_field_names = true;
    std::string text;
    if (!google::protobuf::util::MessageToJsonString(context, &text, options).ok()) {
        return fail(Code::internal, fmt::format("cannot encode the context for {}", path));
    }
    return write_whole(path, text, if_there);
}

}  // namespace dnvme::api
