#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# Many failovers under load, each for one of several reasons: no write reaches a target before that
# target has acknowledged its activation, and each block holds what was acknowledged last.

# shellcheck source=tools/testing/selftests/nvme-mpath-ext/targets.sh
. "$(dirname "$(readlink -f "$0")")/targets.sh"

FAILOVERS=${DNVME_FAILOVERS:-14}
SEED=${DNVME_SEED:-1}

begin
check "two targets and their host" two_targets
check "the gates have a keeper" keeper
command_head h
check "the head is up" start_head h
end_agent
stamped_load 8 "$SEED"

echo "# DNVME_SEED=$SEED"
check "$FAILOVERS failovers: no write comes before the acknowledgement" \
	"$HERE/failover_rounds.py" h "$FAILOVERS" "$SEED"
remark
check "the gates have a keeper" keeper
check "each block holds what was acknowledged last, and no I/O failed" stamps_are_right
remark
same "the head failed nothing" 0 "$(of h failed)"
end
