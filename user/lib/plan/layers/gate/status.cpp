// SPDX-License-Identifier: Apache-2.0
#include "plan/layers/gate/status.h"

#include <fmt/format.h>
#include <linux/dm-dnvme.h>

#include "base/word_reader.h"

namespace dnvme::plan {

Result<DnvmeTable> parse_dnvme_table(std::string_view params) {
    WordReader words(params);
    DnvmeTable table;
    table.epoch = words.number<std::uint64_t>();
    table.chunk_sectors = words.number<std::uint64_t>();
    table.legs.resize(words.count(2));
    for (DnvmeLegTable& leg : table.legs) {
        leg.device = words.word();
        leg.offset_sectors = words.number<std::uint64_t>();
    }
    table.options.resize(words.count(1));
    for (std::string& option : table.options)
        option = words.word();
    return words.result(std::move(table), "table of dnvme");
}

Result<DnvmeStatus> parse_dnvme_status(std::string_view params) {
    constexpr std::size_t kLegWords = 4;
    WordReader words(params);
    DnvmeStatus status;
    status.epoch = words.number<std::uint64_t>();
    status.state = words.letter();
    status.receipt = words.word();
    status.in_flight = words.number<std::uint64_t>();
    status.held = words.number<std::uint64_t>();
    status.legs.resize(words.count(kLegWords));
    for (DnvmeLegStatus& leg : status.legs) {
        leg.state = words.letter();
        leg.in_flight = words.number<std::uint64_t>();
        leg.held = words.number<std::uint64_t>();
        leg.errors = words.number<std::uint64_t>();
    }
    while (!words.at_end()) {
        const std::string word = words.word();
        status.is_paused |= word == DNVME_STATUS_PAUSED;
        if (word == DNVME_STATUS_PREALLOCATION)
            status.preallocation = words.word();
    }
    return words.result(std::move(status), "status of dnvme");
}

Result<FenceReceipt> parse_fence_receipt(std::string_view answer) {
    WordReader words(answer);
    FenceReceipt receipt;
    receipt.epoch = words.number<std::uint64_t>();
    const std::string state = words.word();
    receipt.drained = state == "drained";
    receipt.in_flight = words.number<std::uint64_t>();
    receipt.held = words.number<std::uint64_t>();
    receipt.microseconds = words.number<std::uint64_t>();
    receipt.idle_ms = words.number<std::uint64_t>();
    if (!receipt.drained && state != "undrained")
        return fail(Code::internal,
                    fmt::format("receipt of dnvme is neither drained nor undrained: "
                                "'{}'",
                                answer));
    return words.result(receipt, "receipt of dnvme");
}

}  // namespace dnvme::plan
