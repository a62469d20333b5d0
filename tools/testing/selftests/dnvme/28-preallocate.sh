#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# Preallocation maps every block of a thin leg and never changes its data.

# shellcheck source=tools/testing/selftests/dnvme/lib.sh
. "$(dirname "$(readlink -f "$0")")/lib.sh"

BLOCK=128 BLOCKS=150
LEN=$((BLOCK * BLOCKS))
DATA=/dev/nullb0 META=/dev/nullb1
GATE=/dev/mapper/g

# The gate "below" lets the test stop a batch.
new_stack() {
	dd if=/dev/zero of="$META" bs=4096 count=1 oflag=direct conv=nocreat status=none &&
		create pool "0 $LEN thin-pool $META $DATA $BLOCK 0" && msg pool create_thin 0 &&
		create thin "0 $LEN thin /dev/mapper/pool 0" && gate below /dev/mapper/thin &&
		gate g /dev/mapper/below write_through thin_block "$BLOCK" preallocate
}

remove_stack() { dmsetup remove --retry g below thin pool; }
mapped() { dmsetup status --noflush "$1" | awk -v block="$BLOCK" '{ print $4 / block }'; }
preallocation() { status "$1" 12; }
contents() { dd if="$GATE" bs=1M iflag=direct status=none | md5sum; }
writes_inside() { awk '{ print $2 }' "/sys/dev/block/$(major_minor "/dev/mapper/$1")/inflight"; }
has_met_write() { (($(probes g) > 1 || $(held below) > 2)); }

# pass START
pass() {
	msg g preallocate 0 "$1" && wait_for is preallocation g E
}

# flags_of_write PAGE
flags_of_write() {
	trace_start /dev/mapper/thin
	write_block "$GATE" "$1" w
	trace_stop | awk '$2 ~ /^W/ { print $2 }'
}

begin
modprobe dm-thin-pool || skip "the kernel has no dm-thin"
modprobe dm-delay || skip "the kernel has no dm-delay"
for i in 0 1; do leg "$i" 16; done
dd if=/dev/urandom of="$DATA" bs=1M count=16 oflag=direct conv=nocreat status=none

refused "preallocate without thin_block" gate bad "$DATA" write_through preallocate
refused "preallocate with unmap_zeroes" \
	gate bad "$DATA" write_through thin_block 128 preallocate unmap_zeroes
check "a plain gate" gate plain "$DATA"
refused "does not preallocate" msg plain preallocate 0 0
dmsetup remove --retry plain

check "a gate over a thin device" new_stack
same "is idle" - "$(preallocation g)"
refused "a start beyond the leg" msg g preallocate 0 "$LEN"
refused "a leg that does not exist" msg g preallocate 1 0
refused "a claim for less than the leg" msg g preallocated 0 $((LEN - 8))
check "write the first page of a block" write_block "$GATE" 16 a
check "and the second page of another" write_block "$GATE" 33 b
dmsetup suspend g && dmsetup resume g
before=$(contents)
check "a pass from block 100" pass $((100 * BLOCK))
same "maps the end" 52 "$(mapped thin)"
check "a pass from the start" pass 0
same "maps all blocks" "$BLOCKS" "$(mapped thin)"
same "the data is unchanged" "$before" "$(contents)"
like "a first write needs no FUA" "^WS?$" "$(flags_of_write 160)"
before=$(contents)
check "a discard succeeds" blkdiscard -f "$GATE"
same "and has no effect" "$BLOCKS $before" "$(mapped thin) $(contents)"
dmsetup suspend g && dmsetup resume g
same "a suspend resets the state" - "$(preallocation g)"
like "so a write has FUA" "^WF" "$(flags_of_write 176)"
check "declare the leg mapped" msg g preallocated 0 "$LEN"
check "that is committed" wait_for is preallocation g C
like "and no write needs FUA" "^WS?$" "$(flags_of_write 192)"
check "remove the devices" remove_stack

check "a new stack" new_stack
msg below hold && msg g preallocate 0 0
check "a batch has sent its reads" wait_for is held below 64
write_block "$GATE" 16 h &
WRITERS=($!)
check "a write to one of its blocks arrives" wait_for is writes_inside g 1
msg below release
check "and completes" writes_end_well
check "the pass ends" wait_for is preallocation g E
same "its data is intact" h "$(read_letter "$GATE" 16)"
check "remove the devices" remove_stack

# Reads bypass the gate "below", so a batch would see zeroes while an earlier write waits there.
# The block is mapped and all writes have FUA, so dm-thin keeps their order.
check "a stack that holds only writes" new_stack
dd if=/dev/zero of=/dev/mapper/thin bs=4096 seek=16 count=1 oflag=direct status=none
dmsetup remove --retry g below
gate below /dev/mapper/thin write_through
create split "0 $LEN delay /dev/mapper/thin 0 0 /dev/mapper/below 0 0"
gate g /dev/mapper/split write_through thin_block "$BLOCK" preallocate
msg below hold
write_block "$GATE" 16 h &
WRITERS=($!)
check "a write is in flight" wait_for is held below 1
msg g preallocate 0 0
check "a batch has given way, or has sent its writes" wait_for has_met_write
msg below release
check "the write completes" writes_end_well
check "the pass ends" wait_for is preallocation g E
same "the write was not overwritten" h "$(read_letter "$GATE" 16)"
check "remove the devices" dmsetup remove --retry g split below thin pool

check "a new stack" new_stack
msg below hold && msg g preallocate 0 0
check "a batch has sent its reads" wait_for is held below 64
write_block "$GATE" 16 h 2>/dev/null &
WRITERS=($!)
check "a write waits for it" wait_for is writes_inside g 1
like "a fence waits for the batch" "^2 undrained 1 " "$(msg g fence 2 0)"
msg below release
check "and then has drained" wait_for is receipt g drained
same "the write is held" 1 "$(held g)"
msg g fail_held
check "and fails" writes_end_badly
same "no further batch has run" 64 "$(mapped thin)"
check "the pass continues in the next epoch" msg g open 3
check "and ends" wait_for is preallocation g E
same "with all blocks" "$BLOCKS" "$(mapped thin)"
finish
