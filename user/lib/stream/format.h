// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "base/result.h"
#include "dnvme/v1/transfer.pb.h"

struct evp_md_ctx_st;

/// Writes and reads streams. The format is described in Documentation/internals/transfer.md.
namespace dnvme::stream {

/// The most data in one record.
inline constexpr std::size_t kMaxPayload = 1U << 20U;

/// Writes all bytes.
using Sink = std::function<Status(std::string_view)>;
/// Fills the buffer, and returns its size. Returns less only at the end of the input.
using Source = std::function<Result<std::size_t>(std::span<char>)>;

/// SHA-256.
class Digest {
  public:
    Digest();
    void add(std::string_view bytes);
    /// Returns the digest of all bytes so far.
    [[nodiscard]] std::string value() const;

  private:
    std::unique_ptr<evp_md_ctx_st, void (*)(evp_md_ctx_st*)> context_;
};

/// Call begin(), then add ranges in ascending order, then finish(). Errors: those of the sink.
class Writer {
  public:
    explicit Writer(Sink sink) : sink_(std::move(sink)) {}

    Status begin(const v1::StreamHeader& header);
    /// Blocks of zeroes in @p data are treated as by add_zeroes().
    Status add_data(std::uint64_t offset, std::string_view data);
    /// A full stream omits the range.
    Status add_zeroes(std::uint64_t offset, std::uint64_t length);
    Status finish();

    [[nodiscard]] std::uint64_t bytes_written() const { return written_; }

  private:
    Status flush_zeroes();
    Status put_record(std::uint32_t type, std::uint64_t offset, std::uint64_t length,
                      std::string_view payload);
    Status put(std::string_view bytes);

    Sink sink_;
    Digest digest_;
    std::uint64_t written_ = 0;
    bool is_incremental_ = false;
    std::uint64_t zeroes_offset_ = 0;
    std::uint64_t zeroes_length_ = 0;
};

/// A part of the snapshot. It is within its size, and aligned to its sectors.
struct Extent {
    std::uint64_t offset = 0;
    std::uint64_t length = 0;
    std::string_view data;  ///< empty for zeroes; valid until the next call of the Reader
};

/// Call begin(), then next() until it returns nullopt. Only then has the stream been verified.
/// Errors: invalid (the stream is truncated, damaged or of another format), and those of the
/// source.
class Reader {
  public:
    explicit Reader(Source source) : source_(std::move(source)) {}

    Result<v1::StreamHeader> begin();
    Result<std::optional<Extent>> next();

  private:
    struct Record {
        std::uint32_t type;
        std::uint64_t offset;
        std::uint64_t length;
    };

    /// Leaves the payload in payload_.
    Result<Record> get_record();
    Status get(std::string& bytes, std::size_t count);
    Status check_end();
    [[nodiscard]] tl::unexpected<Error> damaged(std::string_view why) const;

    Source source_;
    Digest digest_;
    v1::StreamHeader header_;
    std::string payload_;
    std::uint64_t position_ = 0;         ///< in the stream
    std::uint64_t record_position_ = 0;  ///< of the current record
    std::uint64_t covered_ = 0;          ///< the end of the previous extent
};

}  // namespace dnvme::stream
