#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# If a path breaks during a path change that the user requested, the change is no longer a planned
# one, and a request for the broken path is dropped.

# shellcheck source=tools/testing/selftests/nvme-mpath-ext/targets.sh
. "$(dirname "$(readlink -f "$0")")/targets.sh"

PLANNED=1

# is_left_alone SIDE: the path is ready at two consecutive probes.
is_left_alone() {
	path_is h "$1" ready && wait_for asked "$QUERY" "$1" $(($(commands "$QUERY" "$1") + 1)) &&
		path_is h "$1" ready
}

begin
check "two targets and their host" two_targets
echo 600000 >/sys/module/nvmet_mpath_ext/parameters/answer_ms
echo 600000 >/sys/module/nvme_mpath_ext/parameters/command_timeout_ms
check "the gates have a keeper that refuses b" keeper only=b status=0x4781 state=1
command_head h 1 failover_interval_ms=0 activation_timeout_ms=600000
check "the head is up" start_head h
check "b is ready" wait_for path_is h b ready

hold a
check "the user requests b" put h active_path=b
check "b refuses, and a is activated again" wait_for is_held a
same "the activation of b was planned" "$PLANNED" "$(last "$ACTIVATE" b 3)"
hold b
check "a is lost" cut_target a
check "b is activated again" wait_for is_held b
same "the second activation of b is unplanned" 0 "$(last "$ACTIVATE" b 3)"
end_agent KILL
end_hold a
end_hold b
link_target a
check "the keeper accepts activations" keeper
check "the head is up again" wait_for is_up h

first=$(of h active_path)
other=$(tr ab ba <<<"$first")
hold "$other"
check "the user requests the other path, whose activation waits" wait_for ask_for "$other"
check "the user requests the first path again" put h active_path="$first"
check "the first path is lost" cut_target "$first"
check "the head detects the loss" wait_for path_is h "$first" failed
hold "$first"
end_hold "$other"
check "the other path is active" wait_for is_active h "$other"
check "the first path is ready again, and is not activated" wait_for is_left_alone "$first"
same "the other path is still active" "$other" "$(of h active_path)"
end_hold "$first"
end
