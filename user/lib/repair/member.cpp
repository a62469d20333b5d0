// SPDX-License-Identifier: Apache-2.0
#include "repair/member.h"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <vector>

#include <endian.h>
#include <fcntl.h>
#include <isa-l/crc.h>
#include <unistd.h>

#include "base/fd.h"
#include "model/checksums.h"

namespace dnvme::repair {
namespace {

off_t window_position(std::uint64_t window, std::uint64_t offset) {
    return static_cast<off_t>(DNVME_MEMBER_WINDOWS_START +
                              (offset / kExtentBytes * DNVME_MEMBER_WINDOWS + window) *
                                  kExtentBytes +
                              offset % kExtentBytes);
}

class DeviceMember : public MemberIo {
  public:
    DeviceMember(std::string path, Fd reader)
        : path_(std::move(path)), reader_(std::move(reader)) {}

  protected:
    /// The result is valid until the next use of the buffer.
    Result<std::string_view> fill(off_t position, std::size_t size) {
        errno = ENXIO;  // for a read beyond the end
        if (::pread(reader_.get(), buffer(), size, position) != static_cast<ssize_t>(size))
            return fail_errno(errno, "read from " + path_);
        return std::string_view(buffer(), size);
    }
    [[nodiscard]] const std::string& path() const { return path_; }
    char* buffer() { return buffer_->bytes.data(); }

  private:
    struct alignas(kBlockBytes) Buffer {
        std::array<char, kExtentBytes> bytes;
    };

    const std::string path_;
    Fd reader_;
    const std::unique_ptr<Buffer> buffer_ = std::make_unique_for_overwrite<Buffer>();
};

/// A member that is not converted yet. Each readable block counts as good. It cannot be repaired,
/// because only a window orders a repair with the writes of hosts.
class PlainMember final : public DeviceMember {
  public:
    using DeviceMember::DeviceMember;

    Result<Report> inspect(std::uint64_t extent) override {
        std::vector<std::size_t> unreadable;
        return read_blocks(extent * kExtentBytes, kExtentBytes, unreadable)
            .map([&](std::string_view data) {
                Report report;
                report.verdicts.fill(Verdict::good);
                for (const std::size_t block : unreadable)
                    report.verdicts.at(block) = Verdict::lost;
                for (std::size_t i = 0; i < kExtentBlocks; i++)
                    report.crcs.at(i) = block_crc(data.substr(i * kBlockBytes, kBlockBytes));
                return report;
            });
    }

    Result<std::optional<std::uint64_t>> next_unchecked(std::uint64_t /*extent*/) override {
        return std::nullopt;
    }

    Result<std::string> read(std::uint64_t offset, std::size_t size) override {
        std::vector<std::size_t> unreadable;
        return read_blocks(offset, size, unreadable);
    }

    Status write(Window /*window*/, std::uint64_t /*offset*/, std::string_view /*data*/) override {
        return fail(Code::precondition, path() + " has no checksums");
    }

  private:
    /// Linux reports a medium error as ENODATA.
    Result<std::string> read_blocks(std::uint64_t offset, std::size_t size,
                                    std::vector<std::size_t>& unreadable) {
        if (const auto whole = fill(static_cast<off_t>(offset), size))
            return std::string(*whole);
        std::string data;
        while (data.size() < size) {
            const auto block = fill(static_cast<off_t>(offset + data.size()), kBlockBytes);
            if (!block && block.error().sys_errno() != ENODATA)
                return pass(block.error());
            if (!block)
                unreadable.push_back(data.size() / kBlockBytes);
            data += block ? std::string(*block) : std::string(kBlockBytes, '\0');
        }
        return data;
    }
};

class KernelMember final : public DeviceMember {
  public:
    using DeviceMember::DeviceMember;

    Result<Report> inspect(std::uint64_t extent) override {
        return ask<dnvme_member_report>(DNVME_WINDOW_INSPECT, extent).map([](const auto& reply) {
            Report report;
            for (std::size_t i = 0; i < kExtentBlocks; i++) {
                report.verdicts.at(i) = std::min(Verdict{reply.verdict[i]}, Verdict::lost);
                report.crcs.at(i) = le32toh(reply.crc[i]);
            }
            for (std::size_t i = 0; i < report.cells.size(); i++)
                report.cells.at(i) = le32toh(reply.cell[i]);
            return report;
        });
    }

    Result<std::vector<model::Piece>> allocated(std::uint64_t bytes) override {
        std::vector<model::Piece> ranges;
        for (std::uint64_t first = 0; first * kExtentBytes < bytes;
             first += DNVME_MEMBER_ALLOCATION_EXTENTS) {
            const auto reply = ask<dnvme_member_allocation>(DNVME_WINDOW_ALLOCATION, first);
            if (!reply)
                return pass(reply.error());
            for (std::size_t i = 0; i < DNVME_MEMBER_ALLOCATION_EXTENTS; i++) {
                const std::uint64_t offset = (first + i) * kExtentBytes;
                if (reply->pieces[i] == 0 || offset >= bytes)
                    continue;
                if (ranges.empty() || ranges.back().offset + ranges.back().size != offset)
                    ranges.push_back({.offset = offset, .size = 0});
                ranges.back().size += kExtentBytes;
            }
        }
        return ranges;
    }

    Result<std::optional<std::uint64_t>> next_unchecked(std::uint64_t extent) override {
        return ask<dnvme_member_summary>(DNVME_WINDOW_SUMMARY, extent).map([](const auto& reply) {
            const std::uint64_t next = le32toh(reply.next_unchecked);
            return next == DNVME_MEMBER_NO_EXTENT ? std::nullopt : std::optional(next);
        });
    }

    Result<std::string> read(std::uint64_t offset, std::size_t size) override {
        return fill(window_position(DNVME_WINDOW_RAW, offset), size).map([](std::string_view data) {
            return std::string(data);
        });
    }

    /// udev probes a device after a writer has closed it, so only a repair opens it for writing.
    /// The reader keeps the name from being reused.
    Status write(Window window, std::uint64_t offset, std::string_view data) override {
        if (!writer_.valid())
            writer_ = Fd(::open(path().c_str(), O_WRONLY | O_DIRECT | O_CLOEXEC));
        std::ranges::copy(data, buffer());
        if (!writer_.valid() || ::pwrite(writer_.get(), buffer(), data.size(),
                                         window_position(static_cast<std::uint64_t>(window),
                                                         offset)) != std::ssize(data))
            return fail_errno(errno, "write to " + path());
        return {};
    }

  private:
    template <class Reply>
    Result<Reply> ask(std::uint64_t window, std::uint64_t extent) {
        const auto block = fill(window_position(window, extent * kExtentBytes), kBlockBytes);
        if (!block)
            return pass(block.error());
        Reply reply{};
        std::memcpy(&reply, block->data(), sizeof(reply));
        if (le32toh(reply.magic) != DNVME_MEMBER_REPLY_MAGIC)
            return fail(Code::internal, path() + " has sent an invalid report");
        return reply;
    }

    Fd writer_;
};

}  // namespace

std::uint32_t block_crc(std::string_view block) {
    // NOLINTNEXTLINE(cppcoreguidelines-pro-type-const-cast): ISA-L only reads it
    return crc32_iscsi(reinterpret_cast<unsigned char*>(const_cast<char*>(block.data())),
                       static_cast<int>(block.size()), ~0U);
}

Result<std::unique_ptr<MemberIo>> open_member(const std::string& number) {
    std::error_code ignored;
    const std::string path =
        "/dev" / std::filesystem::read_symlink("/sys/dev/block/" + number, ignored).filename();
    Fd reader(::open(path.c_str(), O_RDONLY | O_DIRECT | O_CLOEXEC));
    if (!reader.valid())
        return fail(Code::not_found, "cannot open the block device " + number);
    const off_t size = ::lseek(reader.get(), 0, SEEK_END);
    if (size < 0)
        return fail_errno(errno, "get the size of " + path);
    if (!model::has_windows(static_cast<std::uint64_t>(size)))
        return std::make_unique<PlainMember>(path, std::move(reader));
    return std::make_unique<KernelMember>(path, std::move(reader));
}

}  // namespace dnvme::repair
