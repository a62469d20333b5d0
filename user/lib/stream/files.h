// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "base/fd.h"
#include "stream/format.h"

/// The files and devices between which a stream is copied. The path "-" stands for standard input
/// or output. A signal that interrupts a read or a write makes it fail.
namespace dnvme::stream {

/// Errors: invalid (it is a terminal), and those of open(2).
Result<Source> open_source(const std::string& path);

/// A regular file is written under a temporary name, and appears only with publish().
class Output {
  public:
    Output() = default;
    Output(const Output&) = delete;
    Output& operator=(const Output&) = delete;
    ~Output();

    /// Errors: invalid (it is a terminal), and those of open(2).
    Status open(const std::string& path);
    Status write(std::string_view bytes);
    /// Makes the file durable, and replaces an existing one.
    Status publish();

  private:
    Fd fd_;
    std::string path_;
    std::string temporary_;  ///< empty if there is none
};

/// A block device, accessed with direct I/O.
class Device {
  public:
    /// Errors: internal (also if the device has fewer than @p size_bytes).
    static Result<Device> open(const std::string& path, std::uint64_t size_bytes, bool is_writable);

    /// Reads at most kMaxPayload bytes. The result is valid until the next call.
    Result<std::string_view> read(std::uint64_t offset, std::size_t length);
    Status write(const Extent& extent);
    Status flush();

  private:
    struct alignas(4096) Buffer {
        std::array<char, kMaxPayload> bytes;
    };

    Device(Fd fd, std::string path) : fd_(std::move(fd)), path_(std::move(path)) {}
    [[nodiscard]] Status check(bool succeeded, const char* verb, std::uint64_t offset) const;

    Fd fd_;
    std::string path_;
    std::unique_ptr<Buffer> buffer_ = std::make_unique<Buffer>();
};

}  // namespace dnvme::stream
