#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# A gate with extents maps as a dm-linear table with the same pieces does.

# shellcheck source=tools/testing/selftests/dnvme/lib.sh
. "$(dirname "$(readlink -f "$0")")/lib.sh"

LEN=8192
EXTENTS="extents 3 1000 0 1008 20000 5000 2048"

# table DEV OPTION...
table() {
	echo "0 $LEN dnvme 1 8 1 $1 8192 $(($# - 1)) ${*:2}"
}

linear_table() {
	printf '%s linear /dev/nullb1 %s\n' "0 1000" 8192 "1000 8" 0 "1008 3992" 20000 "5000 3192" 2048
}

# on_both COMMAND...: the device is the last argument.
on_both() {
	"$@" /dev/mapper/g && "$@" /dev/mapper/linear
}

fill() { dd if="$TMP/data" of="$1" bs=1M oflag=direct conv=nocreat status=none; }
sum() { dd if="$1" bs=1M iflag=direct status=none | md5sum; }

begin
for i in 0 1; do leg "$i" 16 discard=1; done
head -c $((LEN * 512)) /dev/urandom >"$TMP/data"
DISK=$(major_minor /dev/nullb0)

refused "no extent" create bad "$(table "$DISK" extents 0)"
refused "a missing offset" create bad "$(table "$DISK" extents 1 8)"
refused "a start of 0" create bad "$(table "$DISK" extents 1 0 8)"
refused "descending starts" create bad "$(table "$DISK" extents 2 16 0 8 64)"
refused "a start beyond the target" create bad "$(table "$DISK" extents 1 "$LEN" 0)"
refused "an extent beyond the device" create bad "$(table "$DISK" extents 1 8 32000)"
refused "an offset that overflows" create bad "$(table "$DISK" extents 1 8 18446744073709551615)"
refused "a start within a block" create bad "$(table "$DISK" block_size 4096 extents 1 9 0)"

# shellcheck disable=SC2086 # several words
check "a gate over four extents" create g "$(table "$DISK" $EXTENTS)"
# shellcheck disable=SC2086
same "prints its table" "$(table "$DISK" $EXTENTS)" "$(dmsetup table g)"
linear_table | dmsetup create linear && DEVICES+=(linear)
check "write across all boundaries" on_both fill
same "the gate reads it back" "$(md5sum <"$TMP/data")" "$(sum /dev/mapper/g)"
same "the disks are equal" "$(sum /dev/nullb1)" "$(sum /dev/nullb0)"
check "discard across two boundaries" on_both blkdiscard -f -o $((992 * 512)) -l $((64 * 512))
check "zero across the third" on_both blkdiscard -f -z -o $((4800 * 512)) -l $((400 * 512))
refused "that has changed the data" test "$(md5sum <"$TMP/data")" = "$(sum /dev/mapper/g)"
same "the disks are still equal" "$(sum /dev/nullb1)" "$(sum /dev/nullb0)"
finish
