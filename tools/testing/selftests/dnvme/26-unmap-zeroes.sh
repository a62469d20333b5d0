#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# With unmap_zeroes, zeroing whole blocks of a thin device frees them, and the zeroes are as safe
# as written ones. A plain discard fails the same checks, which shows that they can fail.

# shellcheck source=tools/testing/selftests/dnvme/lib.sh
. "$(dirname "$(readlink -f "$0")")/lib.sh"

BLOCK=65536 BLOCKS=64
BYTES=$((BLOCK * BLOCKS)) LEN=$((BLOCK * BLOCKS / 512))
DATA=/dev/nullb0 META=/dev/nullb1 META_LOG=/dev/nullb2 META_AFTER=/dev/nullb3
GATE=/dev/mapper/g

# pool_table META [FEATURE]
pool_table() {
	echo "0 $LEN thin-pool $1 $DATA $((BLOCK / 512)) 0 $# no_discard_passdown ${2:-}"
}

thin_and_gate() {
	create thin "0 $LEN thin /dev/mapper/pool 0" &&
		gate g /dev/mapper/thin write_through unmap_zeroes
}

# new_stack META
new_stack() {
	dd if=/dev/zero of="$1" bs=4096 count=1 oflag=direct conv=nocreat status=none &&
		create pool "$(pool_table "$1")" && msg pool create_thin 0 && thin_and_gate
}

# open_stack META [FEATURE]
open_stack() {
	create pool "$(pool_table "$@")" && thin_and_gate
}

remove_stack() {
	dmsetup remove --retry g thin pool
}

fill() {
	head -c "$BYTES" /dev/urandom >"$TMP/expected" &&
		dd if="$TMP/expected" of="$GATE" bs=1M oflag=direct conv=nocreat status=none
}

fill_and_make_read_only() {
	fill && remove_stack && open_stack "$META" read_only
}

# zero OFFSET BYTES
zero() {
	fallocate --punch-hole -o "$1" -l "$2" "$TMP/expected" &&
		blkdiscard -f -z -o "$1" -l "$2" "$GATE"
}

reads_as_expected() {
	dd if="$GATE" bs=1M iflag=direct status=none | cmp - "$TMP/expected"
}

mapped_blocks() {
	dmsetup status --noflush thin | awk -v block="$BLOCK" '{ print $4 * 512 / block }'
}

# mapped_after_power_cut zero|discard: the power is cut right after the last operation. A new
# mapping comes just before that, so that no periodic commit is due.
mapped_after_power_cut() {
	create meta "0 $(sectors "$META") log-writes $META $META_LOG" &&
		new_stack /dev/mapper/meta && fill || return 1
	PYTHONPATH=$SELF python3 -c '
import dmctl, fcntl, os, struct, sys
from stripe_model import direct_io
DISCARD, ZERO = 0x1277, 0x127f
log, gate = dmctl.Device("meta"), os.open(sys.argv[1], os.O_RDWR)
fcntl.ioctl(gate, DISCARD, struct.pack("QQ", 0, 65536))
direct_io(sys.argv[1], 0, b"x" * 4096, 4096)
fcntl.ioctl(gate, ZERO if sys.argv[2] == "zero" else DISCARD, struct.pack("QQ", 0, int(sys.argv[3])))
log.message("mark acknowledged")
' "$GATE" "$1" "$BYTES" || return 1
	remove_stack && dmsetup remove --retry meta &&
		"$SELF/logwrites.py" replay "$META_LOG" "$META_AFTER" acknowledged >&2 &&
		open_stack "$META_AFTER" && mapped_blocks && remove_stack
}

# The pool commits once a second, perhaps just before the mark.
discard_is_undone() {
	local trial
	for trial in 1 2 3 4 5 6 7 8 9 10; do
		[ "$(mapped_after_power_cut discard)" != "$BLOCKS" ] || return 0
		echo "trial $trial: the discard was committed"
	done
	return 1
}

begin
modprobe dm-log-writes || skip "the kernel has no dm-log-writes"
modprobe dm-thin-pool || skip "the kernel has no dm-thin"
for i in 0 1 2 3; do leg "$i" 16; done

refused "unmap_zeroes without write_through" gate bad "$DATA" unmap_zeroes

check "a gate over a thin device" new_stack "$META"
truncate -s "$BYTES" "$TMP/expected"
check "zero the unmapped device" zero 0 "$BYTES"
same "nothing is allocated" 0 "$(mapped_blocks)"

check "fill it" fill
check "zero blocks 2 to 9 and a sector on each side" zero $((2 * BLOCK - 512)) $((8 * BLOCK + 1024))
check "zero part of block 20" zero $((20 * BLOCK + 512)) 4096
check "exactly those sectors are zero" reads_as_expected
same "the whole blocks are free" $((BLOCKS - 8)) "$(mapped_blocks)"
check "write a block of zeroes as data" \
	dd if=/dev/zero of="$GATE" bs="$BLOCK" seek=2 count=1 oflag=direct conv=nocreat status=none
same "that allocates" $((BLOCKS - 7)) "$(mapped_blocks)"

msg g hold
zero $((30 * BLOCK)) "$BLOCK" &
WRITERS=($!)
check "a closed gate holds zeroes" wait_for at_least held g 1
same "and unmaps nothing" $((BLOCKS - 7)) "$(mapped_blocks)"
msg g release
check "they complete after the release" writes_end_well
check "and are there" reads_as_expected

check "make the pool read-only" fill_and_make_read_only
check "it accepts a discard" blkdiscard -f "$GATE"
check "and ignores it" reads_as_expected
check "zero some blocks there" zero "$BLOCK" $((4 * BLOCK))
check "they are zero all the same" reads_as_expected
check "remove the devices" remove_stack

same "zeroes survive a power cut" 0 "$(mapped_after_power_cut zero)"
check "a plain discard does not" discard_is_undone
finish
