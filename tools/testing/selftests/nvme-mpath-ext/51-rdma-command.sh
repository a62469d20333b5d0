#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# Set Namespace Active at nvmet-rdma: it is completed from each of the module's contexts, also after
# its connection has ended, and the module can be replaced under a connected host.

# shellcheck source=tools/testing/selftests/nvme-mpath-ext/rdma.sh
. "$(dirname "$(readlink -f "$0")")/rdma.sh"

SIDES=a
PARAMETERS=/sys/module/nvmet_mpath_ext/parameters
INVALID_OPCODE="0x4001 0 0"

sna() { "$HERE/sna.py" "/dev/$(controller a)" "$@"; }
controllers() { wc -l </dev/nvmet-mpath-ext-hosts; }

# leave_pending: a command waits at an agent that does not answer. The process ASKED has sent it.
leave_pending() {
	agent serve delay=600
	sna 1 1 >"$TMP/answer" 2>&1 &
	ASKED=$!
	wait_for asked "$ACTIVATE" a
}

begin
modinfo rdma_rxe >/dev/null 2>&1 || skip "this kernel has no soft-RoCE"
check "an RDMA network" rdma_network || end
check "a target and its host" two_targets || end

same "without an agent the command is completed at once" "0x783 0 0" "$(sna 1 1)"
agent serve status=0x4782 state=4 epoch=0x89abcdef
same "the agent's answer returns" "0x4782 4 $((0x89abcdef))" "$(sna 1 1 1 5 1)"
like "the agent got all fields" "^1 1 1 $((1 << 32 | 5)) [0-9]+ $(nqn a) " "$(tail -n 1 "$TMP/agent")"
same "a command with data is refused" "$INVALID_OPCODE" "$(sna 1 1 data_len=4096)"
same "so is one with a reserved bit" "0x4002 0 0" "$(sna 1 0x10)"
same "neither has reached the agent" 1 "$(commands '[0-9]*' a)"
end_agent

echo 500 >"$PARAMETERS/answer_ms"
agent open
same "an unread command expires" "0x783 80 0" "$(sna 1 1)"
end_agent

echo 600000 >"$PARAMETERS/answer_ms"
check "a command waits" leave_pending
end_agent KILL
wait "$ASKED"
same "it is completed when the agent dies" "0x783 80 0" "$(cat "$TMP/answer")"

# The list of controllers needs one read of attr_model.
cat "$NVMET/subsystems/$(nqn a)/attr_model" >/dev/null
check "a command waits" leave_pending
check "the host disconnects" nvme disconnect -n "$(nqn a)"
wait "$ASKED"
check "and connects again" host_connects a
same "the command keeps the old controller" 2 "$(controllers)"
end_agent KILL
check "which ends with the command" wait_for reads controllers 1

check "a command waits" leave_pending
check "the port is closed" cut_target a
wait "$ASKED"
end_agent KILL
check "the controller ends" wait_for reads controllers 0
link_target a
check "the host reconnects" wait_for reads sna 1 1 "0x783 0 0"

echo N >"$PARAMETERS/pinned"
check "the module is unloaded" rmmod nvmet-mpath-ext
same "nvmet does not know the command" "$INVALID_OPCODE" "$(sna 1 1)"
check "the module is loaded again" modprobe nvmet-mpath-ext
agent serve epoch=7
same "the same connection reaches the agent" "0x0 3 7" "$(sna 1 1)"
end
