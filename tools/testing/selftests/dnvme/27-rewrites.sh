#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# With thin_block, a rewrite bypasses dm-thin's worker. Every acknowledged write still survives a
# power cut, also after a discard, zeroing or a snapshot has taken its block away.

# shellcheck source=tools/testing/selftests/dnvme/lib.sh
. "$(dirname "$(readlink -f "$0")")/lib.sh"

WRITES=32 BLOCK=128
LEN=$((WRITES * BLOCK))
DATA=/dev/nullb0 META=/dev/nullb1 DATA_LOG=/dev/nullb2 META_LOG=/dev/nullb3
DATA_AFTER=/dev/nullb4 META_AFTER=/dev/nullb5
GATE=/dev/mapper/g
TRIAL=0

# stamps write|count DEV [LOG...]
stamps() {
	"$SELF/stamps.py" "$1" "$2" "$TRIAL" "$WRITES" $((BLOCK * 512)) "${@:3}"
}

# pool META DATA
pool() {
	create pool "0 $((4 * LEN)) thin-pool $1 $2 $BLOCK 0 1 no_discard_passdown"
}

thin() {
	create thin "0 $LEN thin /dev/mapper/pool 0"
}

# As in a volume, a gate at the disk writes through.
new_stack() {
	dd if=/dev/zero of="$META" bs=4096 count=1 oflag=direct conv=nocreat status=none &&
		create data "0 $(sectors "$DATA") log-writes $DATA $DATA_LOG" &&
		create meta "0 $(sectors "$META") log-writes $META $META_LOG" &&
		gate disk /dev/mapper/data write_through &&
		pool /dev/mapper/meta /dev/mapper/disk && msg pool create_thin 0 && thin &&
		gate g /dev/mapper/thin write_through unmap_zeroes thin_block "$BLOCK"
}

remove_stack() {
	dmsetup remove --retry g thin pool disk data meta
}

# Prints the task that sends a write to the pool's data device, and the flags that dm-thin saw.
traced_write() {
	local task
	trace_start /dev/mapper/thin /dev/mapper/disk
	write_block "$GATE" 1 w
	task=$(awk '/block_bio_queue.* W/ { task = $1 } END { sub(/[-\/].*/, "", task); print task }' \
		"$TRACING/trace")
	echo "$task $(trace_stop | awk '$2 ~ /^W/ { print $2; exit }')"
}

nothing() { :; }
discard() { blkdiscard -f "$GATE" 2>/dev/null; }
zero() { blkdiscard -f -z "$GATE" 2>/dev/null; }
snapshot() {
	dmsetup suspend g thin && msg pool create_snap 1 0 && dmsetup resume thin g
}

# survivors EVENT: writes each block, runs EVENT, writes each block again and cuts the power.
survivors() {
	TRIAL=$((TRIAL + 1))
	new_stack && stamps write "$GATE" && "$1" || return 1
	TRIAL=$((TRIAL + 1))
	stamps write "$GATE" data meta && remove_stack &&
		"$SELF/logwrites.py" replay "$DATA_LOG" "$DATA_AFTER" acknowledged &&
		"$SELF/logwrites.py" replay "$META_LOG" "$META_AFTER" acknowledged &&
		pool "$META_AFTER" "$DATA_AFTER" && thin || return 1
	FOUND=$(stamps count /dev/mapper/thin)
	dmsetup remove --retry thin pool
}

# all_survive EVENT [TRIALS]. The pool also commits once a second, which can hide a loss.
all_survive() {
	local trial
	for ((trial = 0; trial < ${2:-1}; trial++)); do
		survivors "$1" || return 1
		echo "$FOUND of $WRITES writes have survived"
		[ "$FOUND" = "$WRITES" ] || return 1
	done
}

begin
modprobe dm-log-writes || skip "the kernel has no dm-log-writes"
modprobe dm-thin-pool || skip "the kernel has no dm-thin"
for i in 0 1 2 3 4 5; do leg "$i" 32; done

refused "thin_block without write_through" gate bad "$DATA" thin_block 128
refused "thin_block with a block that dm-thin cannot have" gate bad "$DATA" write_through thin_block 64

check "a gate over a thin device" new_stack
like "a first write has FUA and is sent by the worker" "^kworker WF" "$(traced_write)"
like "a rewrite has none and is sent by its task" "^dd WS?$" "$(traced_write)"
check "discard the block" discard
like "the next write has FUA" " WF" "$(traced_write)"
like "the one after it has none" " WS?$" "$(traced_write)"
check "remove the devices" remove_stack

check "a rewrite survives a power cut" all_survive nothing
check "a write after a discard survives" all_survive discard 3
check "a write after zeroing survives" all_survive zero
check "a write after a snapshot survives" all_survive snapshot

# dm-thin has a separate path for a write that fills a whole block.
export STAMP_BYTES=$((BLOCK * 512))
check "a whole block after a discard survives" all_survive discard 3
check "a whole block after a snapshot survives" all_survive snapshot 3
finish
