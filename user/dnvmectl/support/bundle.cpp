// SPDX-License-Identifier: Apache-2.0
#include "dnvmectl/support/bundle.h"

#include <memory>

#include <archive.h>
#include <archive_entry.h>
#include <fmt/format.h>

#include "base/unix_time.h"
#include "dnvmectl/support/redact.h"

namespace dnvme::ctl {

namespace {

constexpr mode_t kOwnerOnly = 0600;

la_ssize_t append_to_string(archive* /*writer*/, void* target, const void* data, std::size_t size) {
    static_cast<std::string*>(target)->append(static_cast<const char*>(data), size);
    return static_cast<la_ssize_t>(size);
}

bool write_entry(archive* writer, const std::string& name, const std::string& text) {
    const std::unique_ptr<archive_entry, decltype(&archive_entry_free)> entry(archive_entry_new(),
                                                                              archive_entry_free);
    if (!entry) {
        return false;
    }
    const auto size = static_cast<la_ssize_t>(text.size());
    archive_entry_set_pathname(entry.get(), ("dnvme-support/" + name).c_str());
    archive_entry_set_filetype(entry.get(), AE_IFREG);
    archive_entry_set_perm(entry.get(), kOwnerOnly);
    archive_entry_set_mtime(entry.get(), unix_now(), 0);
    archive_entry_set_size(entry.get(), size);
    return archive_write_header(writer, entry.get()) == ARCHIVE_OK &&
           archive_write_data(writer, text.data(), text.size()) == size;
}

}  // namespace

void Bundle::add(const std::string& name, const Result<std::string>& text) {
    if (text) {
        files_[name] = redact(*text);
    } else {
        omitted_.push_back(redact(fmt::format("{}: {}", name, text.error().message())));
    }
}

Result<std::string> Bundle::pack() const {
    std::string bytes;
    const std::unique_ptr<archive, decltype(&archive_write_free)> owner(archive_write_new(),
                                                                        archive_write_free);
    archive* writer = owner.get();
    bool is_ok =
        writer != nullptr && archive_write_add_filter_gzip(writer) == ARCHIVE_OK &&
        archive_write_set_format_ustar(writer) == ARCHIVE_OK &&
        archive_write_set_bytes_in_last_block(writer, 1) == ARCHIVE_OK &&
        archive_write_open(writer, &bytes, nullptr, append_to_string, nullptr) == ARCHIVE_OK;
    for (const auto& [name, text] : files_) {
        is_ok = is_ok && write_entry(writer, name, text);
    }
    std::string omissions;
    for (const std::string& line : omitted_) {
        omissions += line + '\n';
    }
    if (!is_ok || !write_entry(writer, "omitted.txt", omissions) ||
        archive_write_close(writer) != ARCHIVE_OK) {
        const char* why = writer == nullptr ? nullptr : archive_error_string(writer);
        return fail(Code::internal, fmt::format("cannot create the archive: {}",
                                                why == nullptr ? "out of memory" : why));
    }
    return bytes;
}

}  // namespace dnvme::ctl
