#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# Each failback attempt stops I/O briefly, so a path that has refused is not retried for as long as
# a broken one.

# shellcheck source=tools/testing/selftests/nvme-mpath-ext/targets.sh
. "$(dirname "$(readlink -f "$0")")/targets.sh"

begin
check "two targets and their host" two_targets
check "the gates have a keeper that refuses b" keeper only=b status=0x4781 state=1
command_head h 1 failover_interval_ms=2000 failback_delay_ms=10000 failback=automatic
check "the head is up" start_head h
check "b is well" wait_for reads path_state h/paths/b ready
check "a load" stamped_load 2

started=$SECONDS
check "b is preferred from now on" put h/paths/b priority=20
for count in 1 2 3; do
	check "it is asked: $count" wait_for asked "$ACTIVATE" b "$count"
done
check "ten seconds apart at least" test $((SECONDS - started)) -ge 19
check "a serves meanwhile" wait_for is_active h a

end_agent
check "the keeper accepts activations" keeper
check "b takes over" wait_for is_active h b
check "each block holds what was acknowledged last, and no I/O failed" stamps_are_right
end
