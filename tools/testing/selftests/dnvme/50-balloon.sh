#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# dnvme-balloon takes blocks of a pool and gives them back, and a sparse member stores none of them.

# shellcheck source=tools/testing/selftests/dnvme/lib.sh
. "$(dirname "$(readlink -f "$0")")/lib.sh"

BLOCK=128 BLOCKS=256
LEN=$((BLOCK * BLOCKS))
META=/dev/nullb1 MEMBER=/dev/mapper/m THIN=/dev/mapper/thin
OTHER_UUID=7d1f0c52-3a69-4e0b-8a41-5c2e9b6d7f30

field() { dmsetup status --noflush "$1" | cut -d ' ' -f "$2"; }
letter() { field "$1" 4; }
mapped() { echo $(($(field "$1" 4) / BLOCK)); }
is_exhausted() { [[ $(dmsetup status --noflush pool) == *out_of_data_space* ]]; }
contents() { dd if="$1" bs=1M count="$2" iflag=direct status=none | md5sum; }

# fill DEV FIRST COUNT: writes random data to these blocks.
fill() {
	dd if=/dev/urandom of="$1" bs=64K seek="$2" count="$3" iflag=fullblock oflag=direct \
		conv=nocreat,fsync status=none
}

# balloon KEPT SIZE END: the table, with positions in blocks.
balloon() {
	echo "0 $LEN dnvme-balloon /dev/mapper/bthin $BLOCK $(($1 * BLOCK)) $(($2 * BLOCK)) $(($3 * BLOCK))"
}
change() { dmsetup load b --table "$(balloon "$@")" && dmsetup resume --nolockfs --noflush b; }
resize() { change "$@" && wait_for is letter b S; }

# new_pool DATA
new_pool() {
	dd if=/dev/zero of="$META" bs=4096 count=1 oflag=direct conv=nocreat status=none &&
		create pool "0 $LEN thin-pool $META $1 $BLOCK 0 1 no_discard_passdown" &&
		msg pool create_thin 0 && msg pool create_thin 1 &&
		create thin "0 $((2 * LEN)) thin /dev/mapper/pool 0" &&
		create bthin "0 $LEN thin /dev/mapper/pool 1" && create b "$(balloon 0 0 0)"
}

# The data in the member, in pieces of 64 KiB.
pieces() {
	dd if="$MEMBER" bs=1M count=16 iflag=direct status=none |
		python3 -c 'import sys; print(sum(any(sys.stdin.buffer.read(65536)) for _ in range(256)))'
}

begin
modprobe dm-thin-pool || skip "the kernel has no dm-thin"
modprobe dm-crypt || skip "the kernel has no dm-crypt"
for i in 0 1 2; do leg "$i" 40; done
check "a sparse member" create m "$(member_table 4096 "/dev/nullb0 0 $MEMBER_UUID sparse 32 32 1 format")"
check "a pool on it" new_pool "$MEMBER"

refused "a size beyond the end" create bad "$(balloon 0 2 1)"
refused "more kept than the size" create bad "$(balloon 2 1 2)"
refused "a part of a block" create bad "0 $LEN dnvme-balloon /dev/mapper/bthin $BLOCK 0 8 8"
refused "a write to the balloon" write_block /dev/mapper/b 0 w

check "a volume fills the pool" fill "$THIN" 0 "$BLOCKS"
check "and discards three quarters" blkdiscard -f -o 4M -l 12M "$THIN"
before=$(contents "$THIN" 4)
check "the balloon takes them" resize 0 192 192
same "all of them" 192 "$(mapped bthin)"
same "the member holds only the data" 64 "$(pieces)"
same "which is unchanged" "$before" "$(contents "$THIN" 4)"
check "the balloon gives some back" resize 128 128 192
same "exactly those" 128 "$(mapped bthin)"
check "the volume can use them" fill "$THIN" 64 64

check "a larger balloon" change 128 192 192
check "waits in the full pool" wait_for is_exhausted
fill "$THIN" 128 200 &
writer=$!
check "a reload does not wait for it" change 0 0 192
check "the volume gets the blocks" wait_for at_least mapped thin 192
check "with more space" blkdiscard -f -l 8M "$THIN"
check "the balloon finishes" wait_for is letter b S
check "and so does the volume" wait "$writer"
same "no late write stays in the balloon" 0 "$(mapped bthin)"
dmsetup remove --retry b bthin thin pool

check "an encrypted device" create crypt \
	"0 $LEN crypt aes-xts-plain64 $(head -c 32 /dev/urandom | od -An -v -tx1 | tr -d ' \n') 0 $MEMBER 0"
check "with a bypass" create bypass "0 $LEN dnvme-bypass /dev/mapper/crypt 0 $MEMBER"
check "a pool on it" new_pool /dev/mapper/bypass
check "a volume writes zeroes" dd if=/dev/zero of="$THIN" bs=1M count=1 oflag=direct conv=nocreat
check "the balloon takes the rest" resize 0 240 240
same "only the zeroes of the volume are encrypted" 16 "$(pieces)"
dmsetup remove --retry b bthin thin pool bypass crypt

check "a second member" create d "$(member_table 4096 "/dev/nullb2 0 $OTHER_UUID sparse 32 32 0 format")"
check "data far out in the first" fill "$MEMBER" 40000 3
check "and old data in the second" fill /dev/mapper/d 20000 1
check "a copy" create c "0 $((4096 * 2048)) dnvme-copy $MEMBER /dev/mapper/d 0"
msg c start allocated
check "of what is allocated" wait_for is letter c S
for mib in 0 1250 2500; do
	check "makes MiB $mib the same" cmp -n 1M -i "${mib}M" "$MEMBER" /dev/mapper/d
done
check "and skips the rest" \
	test "$(awk '{ print $7 }' "/sys/dev/block/$(major_minor /dev/mapper/d)/stat")" -lt $((64 * 2048))
dmsetup remove --retry c d m

check "a table from before a growth" create m "$(member_table 4096 "/dev/nullb0 0 $MEMBER_UUID sparse 32 32 0")"
check "does not load" wait_for is letter m F
finish
