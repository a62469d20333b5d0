// SPDX-License-Identifier: Apache-2.0
#include <tuple>

#include "base/word_reader.h"
#include "plan/layers/thin/thin.h"

namespace dnvme::plan {
namespace {

/// The status text of a failed pool or thin volume.
bool is_fault(std::string_view text) {
    return text == "Fail" || text == "Error";
}

}  // namespace

Result<PoolStatus> parse_pool_status(std::string_view params) {
    PoolStatus status;
    status.failed = is_fault(params);
    if (status.failed)
        return status;
    WordReader words(params);
    status.transaction = words.number<std::uint64_t>();
    std::tie(status.used_metadata_blocks, status.total_metadata_blocks) =
        words.ratio<std::uint64_t>();
    std::tie(status.used_data_blocks, status.total_data_blocks) = words.ratio<std::uint64_t>();
    words.word();  // held metadata root
    status.mode = words.word();
    while (!words.at_end())
        status.needs_check = words.word() == "needs_check" || status.needs_check;
    return words.result(std::move(status), "status of thin-pool");
}

Result<ThinStatus> parse_thin_status(std::string_view params) {
    ThinStatus status;
    status.failed = is_fault(params);
    if (status.failed)
        return status;
    WordReader words(params);
    status.mapped_sectors = words.number<std::uint64_t>();
    if (params.ends_with(" -"))
        words.word();
    else
        status.highest_sector = words.number<std::uint64_t>();
    return words.result(status, "status of thin");
}

Result<v1::PoolSpace> space_in_use(const DmTarget& status) {
    constexpr std::uint64_t kMetadataBlock = 4096;
    v1::PoolSpace space;
    if (status.type == "thin") {
        if (const auto thin = parse_thin_status(status.params); thin && !thin->failed) {
            space.set_data_bytes(thin->mapped_sectors * model::kSector);
            return space;
        }
    } else if (const auto pool = parse_pool_status(status.params);
               pool && !pool->failed && pool->total_data_blocks != 0) {
        const std::uint64_t block =
            status.length_sectors / pool->total_data_blocks * model::kSector;
        space.set_data_bytes(pool->used_data_blocks * block);
        space.set_metadata_bytes(pool->used_metadata_blocks * kMetadataBlock);
        return space;
    }
    return fail(Code::unavailable, "the pool has failed");
}

}  // namespace dnvme::plan
