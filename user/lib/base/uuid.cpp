// SPDX-License-Identifier: Apache-2.0
#include "base/uuid.h"

#include <array>

#include <uuid/uuid.h>

namespace dnvme {
namespace {

constexpr std::size_t kLength = UUID_STR_LEN - 1;

bool is_lower_hex(char letter) {
    return (letter >= '0' && letter <= '9') || (letter >= 'a' && letter <= 'f');
}

std::string text_of(const uuid_t bytes) {
    std::array<char, UUID_STR_LEN> text{};
    uuid_unparse_lower(bytes, text.data());
    return text.data();
}

}  // namespace

std::string make_uuid() {
    uuid_t bytes;
    uuid_generate_random(bytes);
    return text_of(bytes);
}

std::string derive_uuid(const std::string& space, std::string_view name) {
    uuid_t parent = {};
    uuid_t bytes;
    uuid_parse(space.c_str(), parent);
    uuid_generate_sha1(bytes, parent, name.data(), name.size());
    return text_of(bytes);
}

std::string xor_uuids(const std::string& uuid, std::string_view mask1, std::string_view mask2) {
    constexpr std::string_view kDigits = "0123456789abcdef";
    if (!is_uuid(uuid) || !is_uuid(mask1) || !is_uuid(mask2)) {
        return uuid;
    }
    std::string result = uuid;
    for (std::size_t i = 0; i < result.size(); i++) {
        if (result[i] != '-') {
            result[i] =
                kDigits[kDigits.find(uuid[i]) ^ kDigits.find(mask1[i]) ^ kDigits.find(mask2[i])];
        }
    }
    return result;
}

bool is_uuid(std::string_view text) {
    if (text.size() != kLength)
        return false;
    for (std::size_t i = 0; i < kLength; i++) {
        const bool hyphen = i == 8 || i == 13 || i == 18 || i == 23;
        if (hyphen ? text[i] != '-' : !is_lower_hex(text[i]))
            return false;
    }
    return true;
}

}  // namespace dnvme
