// SPDX-License-Identifier: Apache-2.0
#include "stream/format.h"

#include <algorithm>
#include <array>
#include <cstring>
#include <stdexcept>
#include <utility>

#include <endian.h>
#include <fmt/format.h>
#include <openssl/evp.h>
#include <openssl/sha.h>
#include <zlib.h>

namespace dnvme::stream {
namespace {

constexpr std::string_view kMagic = "DNVMSNAP";
constexpr std::uint32_t kVersion = 1;
/// Zeroes are detected in units of this size.
constexpr std::size_t kZeroBlock = 4096;

enum RecordType : std::uint32_t { kHeaderRecord = 1, kDataRecord, kZeroesRecord, kEndRecord };

/// All fields are little-endian.
struct RecordHead {
    std::uint32_t crc;  ///< of the other fields and the payload
    std::uint32_t type;
    std::uint64_t offset;
    std::uint64_t length;
};
static_assert(sizeof(RecordHead) == 24);

template <class T>
std::string_view bytes_of(const T& value) {
    return {reinterpret_cast<const char*>(&value), sizeof(value)};
}

std::uint32_t crc_of(const RecordHead& head, std::string_view payload) {
    uLong crc = 0;
    for (const std::string_view part : {bytes_of(head).substr(sizeof(head.crc)), payload}) {
        if (!part.empty())  // zlib restarts for a null pointer
            crc = crc32_z(crc, reinterpret_cast<const Bytef*>(part.data()), part.size());
    }
    return static_cast<std::uint32_t>(crc);
}

bool starts_with_zero_block(std::string_view data) {
    static constexpr std::array<char, kZeroBlock> kZeroes{};
    return std::memcmp(data.data(), kZeroes.data(), std::min(data.size(), kZeroBlock)) == 0;
}

/// OpenSSL fails here only if it is out of memory or broken.
void require_digest(bool succeeded) {
    if (!succeeded)
        throw std::runtime_error("OpenSSL cannot compute SHA-256");
}

}  // namespace

Digest::Digest() : context_(EVP_MD_CTX_new(), &EVP_MD_CTX_free) {
    require_digest(context_ && EVP_DigestInit_ex(context_.get(), EVP_sha256(), nullptr) == 1);
}

void Digest::add(std::string_view bytes) {
    require_digest(EVP_DigestUpdate(context_.get(), bytes.data(), bytes.size()) == 1);
}

std::string Digest::value() const {
    const Digest copy;
    std::string value(SHA256_DIGEST_LENGTH, '\0');
    require_digest(EVP_MD_CTX_copy_ex(copy.context_.get(), context_.get()) == 1 &&
                   EVP_DigestFinal_ex(copy.context_.get(),
                                      reinterpret_cast<unsigned char*>(value.data()),
                                      nullptr) == 1);
    return value;
}

Status Writer::begin(const v1::StreamHeader& header) {
    is_incremental_ = !header.base_identity().empty();
    const std::string payload = header.SerializeAsString();
    const std::uint32_t version = htole32(kVersion);
    return put(kMagic).and_then([&] { return put(bytes_of(version)); }).and_then([&] {
        return put_record(kHeaderRecord, 0, payload.size(), payload);
    });
}

Status Writer::add_data(std::uint64_t offset, std::string_view data) {
    while (!data.empty()) {
        const bool is_zero = starts_with_zero_block(data);
        std::size_t run = kZeroBlock;
        while (run < std::min(data.size(), kMaxPayload) &&
               starts_with_zero_block(data.substr(run)) == is_zero)
            run += kZeroBlock;
        run = std::min(run, data.size());
        const Status added = is_zero ? add_zeroes(offset, run) : flush_zeroes().and_then([&] {
            return put_record(kDataRecord, offset, run, data.substr(0, run));
        });
        if (!added)
            return added;
        offset += run;
        data.remove_prefix(run);
    }
    return {};
}

Status Writer::add_zeroes(std::uint64_t offset, std::uint64_t length) {
    if (offset != zeroes_offset_ + zeroes_length_) {
        if (Status flushed = flush_zeroes(); !flushed)
            return flushed;
        zeroes_offset_ = offset;
    }
    zeroes_length_ += length;
    return {};
}

Status Writer::flush_zeroes() {
    const std::uint64_t length = std::exchange(zeroes_length_, 0);
    return length == 0 || !is_incremental_ ? Status()
                                           : put_record(kZeroesRecord, zeroes_offset_, length, {});
}

Status Writer::finish() {
    return flush_zeroes().and_then([&] {
        const std::string digest = digest_.value();
        return put_record(kEndRecord, 0, digest.size(), digest);
    });
}

Status Writer::put_record(std::uint32_t type, std::uint64_t offset, std::uint64_t length,
                          std::string_view payload) {
    RecordHead head{
        .crc = 0, .type = htole32(type), .offset = htole64(offset), .length = htole64(length)};
    head.crc = htole32(crc_of(head, payload));
    return put(bytes_of(head)).and_then([&] { return put(payload); });
}

Status Writer::put(std::string_view bytes) {
    digest_.add(bytes);
    written_ += bytes.size();
    return sink_(bytes);
}

Result<v1::StreamHeader> Reader::begin() {
    std::uint32_t version = 0;
    if (Status got = get(payload_, kMagic.size() + sizeof(version)); !got)
        return pass(got.error());
    if (!payload_.starts_with(kMagic))
        return fail(Code::invalid, "the input is not a stream from 'dnvmectl snapshot export'");
    std::memcpy(&version, payload_.data() + kMagic.size(), sizeof(version));
    if (le32toh(version) != kVersion)
        return fail(Code::invalid,
                    fmt::format("the stream has version {}, but only {} is supported: update dnvme",
                                le32toh(version), kVersion));
    digest_.add(payload_);
    const auto record = get_record();
    if (!record)
        return pass(record.error());
    if (record->type != kHeaderRecord || !header_.ParseFromString(payload_) ||
        header_.sector_bytes() == 0)
        return damaged("is not a valid header");
    return header_;
}

Result<std::optional<Extent>> Reader::next() {
    const auto record = get_record();
    if (!record)
        return pass(record.error());
    if (record->type == kEndRecord)
        return check_end().map([] { return std::optional<Extent>(); });
    if (record->type != kDataRecord && record->type != kZeroesRecord)
        return damaged("has an unknown type");
    const std::uint64_t size = header_.size_bytes();
    if (record->offset < covered_ || record->offset > size || record->length == 0 ||
        record->length > size - record->offset || record->offset % header_.sector_bytes() != 0 ||
        record->length % header_.sector_bytes() != 0)
        return damaged("is out of order or out of range");
    covered_ = record->offset + record->length;
    return Extent{.offset = record->offset, .length = record->length, .data = payload_};
}

Result<Reader::Record> Reader::get_record() {
    record_position_ = position_;
    RecordHead head{};
    if (Status got = get(payload_, sizeof(head)); !got)
        return pass(got.error());
    std::memcpy(&head, payload_.data(), sizeof(head));
    const Record record{
        .type = le32toh(head.type), .offset = le64toh(head.offset), .length = le64toh(head.length)};
    const std::uint64_t payload_bytes = record.type == kZeroesRecord ? 0 : record.length;
    if (payload_bytes > kMaxPayload)
        return damaged("is too long");
    if (Status got = get(payload_, payload_bytes); !got)
        return pass(got.error());
    if (le32toh(head.crc) != crc_of(head, payload_))
        return damaged("has a wrong checksum");
    if (record.type != kEndRecord) {
        digest_.add(bytes_of(head));
        digest_.add(payload_);
    }
    return record;
}

Status Reader::check_end() {
    if (payload_ != digest_.value())
        return damaged("shows that earlier records are missing or altered");
    char extra = 0;
    return source_({&extra, 1}).and_then([&](std::size_t got) {
        return got == 0 ? Status() : damaged("ends the stream, but more data follows");
    });
}

Status Reader::get(std::string& bytes, std::size_t count) {
    bytes.resize(count);
    return source_(bytes).and_then([&](std::size_t got) {
        position_ += got;
        return got == count
                   ? Status()
                   : fail(Code::invalid,
                          fmt::format("the stream is truncated after {} bytes: export it again",
                                      position_));
    });
}

tl::unexpected<Error> Reader::damaged(std::string_view why) const {
    return fail(Code::invalid,
                fmt::format("the stream is damaged: the record at byte {} {}: export it again",
                            record_position_, why));
}

}  // namespace dnvme::stream
