// SPDX-License-Identifier: Apache-2.0
#include "operations/labels.h"

#include <algorithm>

#include <fmt/format.h>

#include "base/size.h"
#include "model/disk_damage.h"
#include "model/feature_level.h"
#include "model/sectors.h"
#include "operations/completion.h"
#include "operations/request_limits.h"

namespace dnvme::daemon {

namespace {

bool is_word(const std::string& text) {
    return !text.empty() && text.find_first_of("=!, \t\n") == std::string::npos;
}

std::size_t bytes_in(const Labels& labels) {
    std::size_t bytes = 0;
    for (const auto& [key, value] : labels) {
        bytes += key.size() + value.size();
    }
    return bytes;
}

}  // namespace

Status check_labels(const Labels& labels) {
    for (const auto& [key, value] : labels) {
        if (!is_word(key) || !is_word(value)) {
            return fail(Code::invalid,
                        fmt::format("'{}={}' is not a valid label: key and value must be words "
                                    "without spaces, '=', '!' or ',', such as site=a",
                                    key, value));
        }
        if (key == "node") {
            return fail(Code::invalid, "label 'node' cannot be set: it is the name of the node");
        }
        if (key == model::kSectorLabel) {
            return fail(Code::invalid,
                        "label 'sector' cannot be set: it is set automatically on disks with "
                        "4096-byte sectors");
        }
    }
    return {};
}

Status change_labels(Labels& labels, const std::string& of, const Labels& set,
                     const google::protobuf::RepeatedPtrField<std::string>& remove) {
    if (auto valid = check_labels(set); !valid) {
        return valid;
    }
    const std::size_t limit = std::max(kMostListBytes, bytes_in(labels));
    for (const auto& key : remove) {
        if (set.contains(key)) {
            return fail(Code::invalid,
                        fmt::format("label '{}' cannot be both set and removed", key));
        }
        if (labels.erase(key) == 0) {
            return fail(Code::not_found, fmt::format("{} has no label '{}'", of, key));
        }
    }
    for (const auto& [key, value] : set) {
        labels[key] = value;
    }
    if (bytes_in(labels) > limit) {
        return fail(Code::invalid, fmt::format("the labels of {} would exceed {}: remove some", of,
                                               format_size(kMostListBytes)));
    }
    return {};
}

namespace {

Status accept_contents(const Context& context, v1::Disk& disk) {
    const auto status = context.statuses.online.find(disk.node());
    const auto is_outdated = [&](const v1::FoundDisk& found) {
        return found.uuid() == disk.uuid() && found.outdated();
    };
    if (status == context.statuses.online.end() ||
        std::ranges::none_of(status->second.disks(), is_outdated)) {
        return fail(Code::precondition,
                    fmt::format("node '{}' does not report that disk '{}' has old contents",
                                disk.node(), disk.name()));
    }
    if (model::feature_level(context.cluster.self) < model::kAcceptedDiskLevel) {
        return fail(Code::precondition,
                    "this needs feature level 2: see 'dnvmectl cluster feature-level'");
    }
    disk.set_acceptances(disk.acceptances() + 1);
    return {};
}

}  // namespace

Result<Intent> set_disk(const Context& context, const v1::SetLabelsRequest& request) {
    auto disk = find(context.cluster.disks, "disk", request.name());
    if (!disk) {
        return pass(disk.error());
    }
    if (request.labels().empty() && request.remove().empty() && !request.accept_old_contents() &&
        !request.clear_errors()) {
        return fail(Code::invalid, "nothing to change: specify labels to set or to remove");
    }
    if (auto accepted = request.accept_old_contents() ? accept_contents(context, *disk) : Status();
        !accepted) {
        return pass(accepted.error());
    }
    if (request.clear_errors()) {
        model::clear_damage(*disk);
    }
    const std::string of = fmt::format("disk '{}'", disk->name());
    if (auto changed =
            change_labels(*disk->mutable_labels(), of, request.labels(), request.remove());
        !changed) {
        return pass(changed.error());
    }
    Intent intent;
    intent.what =
        (request.accept_old_contents() ? "accept the old contents of " : "set labels of ") + of;
    if (request.clear_errors()) {
        intent.what = "clear the errors of " + of;
    }
    intent.edits = {*disk};
    intent.finish = show(*disk);
    return intent;
}

}  // namespace dnvme::daemon
