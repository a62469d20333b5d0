#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# A head over NVMe/RDMA paths. Its active path times out under a verifying load, in two ways. Each
# time the other path gets no write before it has acknowledged Set Namespace Active.

# shellcheck source=tools/testing/selftests/nvme-mpath-ext/rdma.sh
. "$(dirname "$(readlink -f "$0")")/rdma.sh"

block_of() { echo "/sys/block/$(basename "$(namespace "$1")")"; }

# writes_to SIDE: the number of writes that the host has submitted to that path.
writes_to() {
	local block
	block=$(block_of "$1")
	awk 'NR == 1 { done = $5 } NR == 2 { print done + $2 }' "$block/stat" "$block/inflight"
}

# fails_over FROM TO COMMAND...: the command makes the active path time out.
fails_over() {
	local from=$1 to=$2 writes
	check "$to is ready" wait_for path_is h "$to" ready
	writes=$(writes_to "$to")
	hold "$to"
	mark
	check "$from stops answering: ${*:3}" "${@:3}"
	check "$to is asked to activate" wait_for is_held "$to"
	check "the load is queued" wait_for queues h "$NR_WRITERS"
	same "$to gets no write before it acknowledges" "$writes" "$(writes_to "$to")"
	end_hold "$to"
	check "$to becomes active" wait_for is_active h "$to"
	same "because of an error" "error $from $to" "$(failover h 2-4)"
	check "and gets the writes" wait_for at_least writes_to "$to" $((writes + NR_WRITERS))
}

io_times_out() {
	echo 2000 >"$(block_of "$1")/queue/io_timeout" && drop_packets "$1"
}

heartbeat_times_out() {
	echo 3600000 >"$(block_of "$1")/queue/io_timeout" && put h heartbeat_timeout_ms=4000 &&
		drop_packets "$1"
}

# timed_out TEXT: the soft-RoCE of newer kernels can run out of retransmissions before a command times out.
timed_out() { logged "$1" || logged "SEND for CQE"; }

# Larger than a capsule, so the target transfers the data with RDMA reads and writes.
large_io_is_intact() {
	head -c 2M /dev/urandom >"$TMP/data" &&
		dd if="$TMP/data" of="$DISK" bs=2M seek=8 oflag=direct status=none &&
		dd if="$DISK" bs=2M skip=8 count=1 iflag=direct status=none | cmp - "$TMP/data" &&
		dd if=/dev/nullb0 bs=2M skip=8 count=1 iflag=direct status=none | cmp - "$TMP/data"
}

begin
modinfo rdma_rxe >/dev/null 2>&1 || skip "this kernel has no soft-RoCE"
check "an RDMA network" rdma_network || end
check "two targets and their host" two_targets || end
same "the paths use RDMA" "rdma rdma" "$(cat "$(block_of a)"/device/transport "$(block_of b)"/device/transport | xargs)"
check "the gates have a keeper" keeper
command_head h 1 activation_timeout_ms=600000 failover_interval_ms=0
echo 600000 >/sys/module/nvmet_mpath_ext/parameters/answer_ms
check "the head is up" start_head h
same "on a, with the epoch of its reply" "a 2" "$(of h active_path) $(get h epoch)"
check "large I/O is intact" large_io_is_intact
check "a verifying load" stamped_load 4

fails_over a b io_times_out a
check "after a timeout" timed_out timeout
check "the packets of a arrive again" end_silence

fails_over b a heartbeat_times_out b
check "after a timeout on the admin queue" timed_out "QID 0 timeout"
check "the packets of b arrive again" end_silence
check "b recovers" wait_for path_is h b ready

check "large I/O is intact on the recovered path" large_io_is_intact
check "each block holds what was acknowledged last, and no I/O failed" stamps_are_right
same "the head failed nothing" 0 "$(of h failed)"
end
