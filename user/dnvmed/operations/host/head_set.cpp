// SPDX-License-Identifier: Apache-2.0
// Changes the settings of existing heads and paths, which may be in use.
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <google/protobuf/util/message_differencer.h>

#include "agent/failure_scopes.h"
#include "operations/completion.h"
#include "operations/host/heads.h"
#include "plan/actions/heads.h"

namespace dnvme::daemon {

namespace {

std::string path_names(const v1::Head& head) {
    std::vector<std::string> names;
    for (const auto& path : head.paths()) {
        names.push_back(path.name());
    }
    return fmt::format("{}", fmt::join(names, ", "));
}

/// The kernel would also refuse this, but only after part of the change was applied.
Status check_changes_live(const v1::Head& before, const v1::Head& after) {
    if (before.paths().empty()) {
        return {};
    }
    auto old = plan::head_attributes(before);
    for (const auto& [attribute, value] : plan::head_attributes(after)) {
        if (!plan::changes_live(attribute) && old[attribute] != value) {
            return fail(Code::precondition,
                        fmt::format("{} cannot change while head '{}' has paths: delete them ({}) "
                                    "with 'dnvmectl path delete', set it, and create them again",
                                    attribute, before.name(), path_names(before)));
        }
    }
    return {};
}

v1::Path* path_of(v1::Head& head, const std::string& name) {
    for (auto& path : *head.mutable_paths()) {
        if (path.name() == name) {
            return &path;
        }
    }
    return nullptr;
}

Status check_settable(const v1::Head& before, const v1::Head& after) {
    if (auto formed = check_settings(after.activation(), after.settings()); !formed) {
        return formed;
    }
    return check_changes_live(before, after);
}

Status check_new_priority(const v1::Head& head, const v1::SetPathRequest& request) {
    if (auto there = check_has_path(head, request.path()); !there) {
        return there;
    }
    if (!request.has_priority()) {
        return fail(Code::invalid, "nothing to set: specify a priority");
    }
    return check_priority(request.priority());
}

}  // namespace

/// The change is undone if the kernel refuses it, because the head could not be created from such a
/// record after a reboot. Settings that another request has changed since are kept.
Result<Intent> set_head(const Context& context, const v1::SetHeadRequest& request) {
    const auto before = find_head(context, request.name());
    if (!before) {
        return pass(before.error());
    }
    if (request.settings().ByteSizeLong() == 0) {
        return fail(Code::invalid, "nothing to set: specify at least one setting");
    }
    v1::Head head = *before;
    head.mutable_settings()->MergeFrom(request.settings());
    if (auto possible = check_settable(*before, head); !possible) {
        return pass(possible.error());
    }
    Intent intent;
    intent.what = fmt::format("set head '{}'", head.name());
    intent.edits = {head};
    intent.owners = {model::head_dir(head.uuid())};
    intent.undo = [head, old = before->settings()](const model::Cluster& cluster) {
        return edit_again(cluster.heads, head.uuid(), [&](v1::Head& h) {
            if (google::protobuf::util::MessageDifferencer::Equals(h.settings(), head.settings())) {
                *h.mutable_settings() = old;
            }
        });
    };
    intent.finish = show(head);
    return intent;
}

Result<Intent> set_path(const Context& context, const v1::SetPathRequest& request) {
    auto head = find_head(context, request.head());
    if (!head) {
        return pass(head.error());
    }
    const std::string name = head->name();
    const std::string& path = request.path();
    if (auto possible = check_new_priority(*head, request); !possible) {
        return pass(possible.error());
    }
    const std::uint32_t old = path_of(*head, path)->priority();
    path_of(*head, path)->set_priority(request.priority());
    Intent intent;
    intent.what = fmt::format("set path '{}' of head '{}'", path, name);
    intent.edits = {*head};
    intent.owners = {FailureScopes::of_path(model::head_dir(head->uuid()), path)};
    intent.undo = [uuid = head->uuid(), path, old,
                   own = request.priority()](const model::Cluster& cluster) {
        return edit_again(cluster.heads, uuid, [&](v1::Head& h) {
            if (v1::Path* now = path_of(h, path); now != nullptr && now->priority() == own) {
                now->set_priority(old);
            }
        });
    };
    intent.finish = show(*head);
    return intent;
}

}  // namespace dnvme::daemon
