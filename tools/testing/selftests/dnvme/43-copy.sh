#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# dnvme-copy makes two devices identical while they are in use, and acknowledges no write that one lacks.

# shellcheck source=tools/testing/selftests/dnvme/lib.sh
. "$(dirname "$(readlink -f "$0")")/lib.sh"

# The length is a multiple of neither a batch nor a page.
BLOCK=128 BATCH=2048 LEN=$((4 * 2048 + 3))
SOURCE=/dev/nullb0 DEST=/dev/nullb1 META=/dev/nullb2
SRC=/dev/mapper/src DST=/dev/mapper/dst COPY=/dev/mapper/c THIN=/dev/mapper/thin

copy_status() { dmsetup status --noflush c | cut -d ' ' -f 4-; }
copy_is() { [[ $(copy_status) == "$1"* ]]; }
events() { dmsetup info -c --noheadings -o events "$1"; }
inside() { awk '{ print $1 + $2 }' "/sys/dev/block/$(major_minor "/dev/mapper/$1")/inflight"; }
mapped() { dmsetup status --noflush thin | awk -v block="$BLOCK" '{ print $4 / block }'; }
contents() { dd if="$1" bs=1M count=5 iflag=direct status=none | head -c $((LEN * 512)) | md5sum; }
identical() { same "$1" "$(contents "$SOURCE")" "$(contents "${2:-$DEST}")"; }
letters() { echo "$(read_letter "$SOURCE" "$1") $(read_letter "$DEST" "$1")"; }
sync_copy() { msg c start && wait_for copy_is S; }
remove_copy() { dmsetup remove --retry c src dst; }

# fill DEV FROM SECTOR COUNT
fill() {
	dd if="$2" of="$1" bs=1M seek=$(($3 * 512)) count=$(($4 * 512)) status=none conv=nocreat \
		iflag=fullblock,count_bytes oflag=direct,seek_bytes
}

# new_copy SOURCE DESTINATION [RATE [OPTION OF THE GATES]...]
new_copy() {
	gate src "$1" "${@:4}" && gate dst "$2" "${@:4}" &&
		create c "0 $LEN dnvme-copy $SRC $DST ${3:-0}"
}

# fresh_copy [RATE]
fresh_copy() {
	fill "$DEST" /dev/zero 0 "$LEN" && new_copy "$SOURCE" "$DEST" "$@"
}

# start_write DEV BLOCK LETTER
start_write() {
	write_block "$@" 2>/dev/null &
	WRITERS+=($!)
}

bad_table() {
	refused "$1" create bad "0 $2 dnvme-copy $3"
}

frontend_table() {
	echo "0 $LEN dnvme 1 8 1 $1 0 3 write_through hold_on_error pass_medium_errors"
}

begin
modprobe dm-thin-pool || skip "the kernel has no dm-thin"
modprobe dm-delay || skip "the kernel has no dm-delay"
leg 0 8
leg 1 8 cache_size=1
leg 2 16
leg 3 8 blocksize=4096

bad_table "no rate" "$LEN" "$SOURCE $DEST"
bad_table "an unknown option" "$LEN" "$SOURCE $DEST 0 0"
bad_table "a negative rate" "$LEN" "$SOURCE $DEST -1"
bad_table "a missing source" "$LEN" "/dev/none $DEST 0"
bad_table "a missing destination" "$LEN" "$SOURCE /dev/none 0"
bad_table "the same device twice" "$LEN" "$SOURCE $SOURCE 0"
bad_table "a small source" 20000 "$SOURCE $META 0"
bad_table "a small destination" 20000 "$META $DEST 0"

# Data in the thin blocks 0 (twice), 2, 15 and 16 (across two batches), and 64 (the partial page).
for range in "0 1" "120 8" "256 8" "2040 16" "$((LEN - 1)) 1"; do
	fill "$SOURCE" /dev/urandom "${range% *}" "${range#* }"
done
create pool "0 16384 thin-pool $META $DEST $BLOCK 0" && msg pool create_thin 0
create thin "0 16384 thin /dev/mapper/pool 0"
check "a copy to a thin device" new_copy "$SOURCE" "$THIN" 0 write_through unmap_zeroes
same "prints its table" "0 $LEN dnvme-copy $(major_minor "$SRC") $(major_minor "$DST") 0" \
	"$(dmsetup table c)"
same "is idle" "- 0 $LEN 0 -" "$(copy_status)"
refused "an unknown message" msg c stop
check "the pass ends" sync_copy
check "with an event" wait_for is events c 1
check "a second start succeeds" msg c start
same "and has no effect" "S $LEN $LEN 0 -" "$(copy_status)"
identical "the sides are identical" "$THIN"
same "zeroes stay unallocated" 5 "$(mapped)"
same "a short gap does not split a write" 5 "$(leg_counter dst 4)"
check "a discard succeeds" blkdiscard -f -l 1M "$COPY"
same "and has no effect" 5 "$(mapped)"
check "zero a block" blkdiscard -f -z -l 64K "$COPY"
same "that unmaps it" 4 "$(mapped)"
identical "the sides are still identical" "$THIN"
check "remove the devices" dmsetup remove --retry c src dst thin pool

fill "$SOURCE" /dev/urandom 0 "$LEN"
check "a copy with a rate limit" fresh_copy 4096
load "$COPY" --bsrange=512-128k --numjobs=2 --size=4M
check "has writers" wait_for at_least inside c 1
check "the pass ends" sync_copy
check "the writers end" end_load src
identical "concurrent writers leave the sides identical"
trace_start "$DEST"
dd if=/dev/zero of="$COPY" bs=4096 count=1 oflag=direct,dsync conv=nocreat,fsync status=none
like "FUA and flushes reach the destination" "WF.* FW" "$(trace_stop | xargs)"

write_block "$COPY" 1 a
msg dst hold
read_letter "$COPY" 1 >"$TMP/letter" &
check "a read of a synced target reaches the destination" wait_for is held dst 1
check "the source has answered" wait_for is in_flight src 0
same "the read waits" 1 "$(inside c)"
msg dst release
wait $!
same "and completes after the release" a "$(cat "$TMP/letter")"
msg dst leg 0 fail
same "a read fails with the destination" "" "$(read_letter "$COPY" 1 2>/dev/null)"
same "and so does the copy" "F $LEN $LEN 5 destination" "$(copy_status)"
msg dst leg 0 release
same "reads keep failing" "" "$(read_letter "$COPY" 1 2>/dev/null)"
check "remove the devices" remove_copy

# Reads bypass the gate "below", so a batch would copy old data while a write waits there.
gate below "$SOURCE"
create split "0 $LEN delay $SOURCE 0 0 /dev/mapper/below 0 0"
fill "$DEST" /dev/zero 0 "$LEN"
check "a source that holds only writes" new_copy /dev/mapper/split "$DEST"
msg below hold
WRITERS=()
start_write "$COPY" 300 b
check "a write is in flight" wait_for is held below 1
msg c start
check "the pass reaches its batch" wait_for not copy_is "R 0 "
sleep 1 # gives a pass that fails to wait the time to copy old data
same "and waits" "R $BATCH $LEN 0 -" "$(copy_status)"
msg below release
check "the write completes" writes_end_well
check "the pass ends" wait_for copy_is S
same "the write was not overwritten" "b b" "$(letters 300)"
msg below hold
WRITERS=()
start_write "$COPY" 300 c
wait_for is held below 1
start_write "$COPY" 300 d
check "two writes overlap" wait_for is inside c 2
same "the second waits for the first" 1 "$(held below)"
msg below release
check "both complete" writes_end_well
same "in the same order on both sides" "d d" "$(letters 300)"
check "remove the devices" dmsetup remove --retry c src dst split below

check "a new copy" fresh_copy
msg dst hold && msg c start
check "a batch is in flight" wait_for is held dst 1
WRITERS=()
start_write "$COPY" 1 e
check "a write to it arrives" wait_for is inside c 1
same "and waits" "a 0" "$(letters 1)"
dmsetup suspend --nolockfs c &
check "a suspend waits for both" wait_for grep -qs dm_wait_for_completion "/proc/$!/wchan"
msg dst release
check "and ends after the release" wait $!
check "the write has completed" writes_end_well
same "the pass has stopped after the batch" "R $BATCH $LEN 0 -" "$(copy_status)"
trace_start "$DEST"
dmsetup resume c
check "it continues after the resume" wait_for copy_is S
same "and writes with FUA" WFS "$(trace_stop | cut -d ' ' -f 2 | sort -u)"
identical "the sides are identical"
dmsetup reload c --table "0 $LEN dnvme-copy $SRC $DST 1" && dmsetup resume c
same "a new table is idle" "- 0 $LEN 0 -" "$(copy_status)"
msg c start
check "the rate limit stops it after one batch" wait_for copy_is "R $BATCH "
check "remove it during that delay" dmsetup remove --retry c
create c "0 $LEN dnvme-copy $SRC $DST 0"
msg dst hold && msg c start
check "a batch is in flight" wait_for is held dst 1
dmsetup remove --retry c &
check "a removal begins" wait_for not dmsetup info c
msg dst release
check "and ends after the batch" wait $!
dmsetup remove --retry src dst

check "a copy whose source fails" fresh_copy
msg src leg 0 fail
same "a read fails" "" "$(read_letter "$COPY" 1 2>/dev/null)"
same "but the copy does not" "- 0 $LEN 0 -" "$(copy_status)"
msg c start
check "a read of the pass fails the copy" wait_for copy_is "F 0 $LEN 5"
dmsetup reload c --table "0 $LEN dnvme-copy $SRC $DST 0" && dmsetup resume c
refused "a write fails" write_block "$COPY" 1 f
same "and so does the copy" "F 0 $LEN 5 source" "$(copy_status)"
check "remove the devices" remove_copy

tracked_copy() {
	gate src "$SOURCE" && gate dst "$DEST" && create c "0 $LEN dnvme-copy $SRC $DST 0 tracked"
}

fill "$DEST" /dev/urandom 0 "$LEN"
check "a copy to a used device" new_copy "$SOURCE" "$DEST"
refused "it does not know the changes" msg c start changes
refused "and cannot detach" msg c detach
fill "$SOURCE" /dev/zero "$BATCH" "$BATCH"
msg c start overwrite
check "the pass ends" wait_for copy_is S
identical "zeroes are copied too"
check "remove the devices" remove_copy

fill "$DEST" /dev/urandom $((BATCH + 8)) 8
check "an interrupted copy" new_copy "$SOURCE" "$DEST"
msg c start compare
check "the pass ends" wait_for copy_is S
identical "data where the source has zeroes is removed"
same "nothing else was written" 1 "$(leg_counter dst 4)"
check "remove the devices" remove_copy

fill "$DEST" /dev/urandom $((BATCH + 8)) 8
check "a tracked copy" tracked_copy
check "starts detached" copy_is D
write_block "$COPY" 1 j
same "a write reaches only the source" j "$(read_letter "$SOURCE" 1)"
same "and not the destination" 0 "$(leg_counter dst 4)"
msg c start compare
check "the pass ends" wait_for copy_is S
identical "the sides are identical"
same "only the differences were written" 2 "$(leg_counter dst 4)"
msg dst leg 0 fail
refused "a write fails with the destination" write_block "$COPY" 300 k
check "and so does the copy" copy_is F
check "detach it" msg c detach
check "another write succeeds" write_block "$COPY" 600 l
msg dst leg 0 release
fill "$DEST" /dev/urandom $((3 * BATCH)) 8
msg c start compare
check "the copy continues" wait_for copy_is S
same "the failed write was repaired" "k k" "$(letters 300)"
same "and so was the missed one" "l l" "$(letters 600)"
check "other regions were not compared" not cmp -s -n 4096 -i $((3 * BATCH * 512)) \
	<(dd if="$SOURCE" bs=1M iflag=direct status=none) <(dd if="$DEST" bs=1M iflag=direct status=none)
check "remove the devices" remove_copy

check "another tracked copy" tracked_copy
write_block "$COPY" 1 m
msg c start changes
check "the pass ends" wait_for copy_is S
same "it has written only the change" "m m 1" "$(letters 1) $(leg_counter dst 4)"
check "remove the devices" remove_copy

check "a destination with larger blocks" create c "0 $((LEN + 5)) dnvme-copy $SOURCE /dev/nullb3 0"
check "is synced" sync_copy
identical "and can be read through the target" "$COPY"
identical "the sides are identical" /dev/nullb3
dmsetup remove --retry c

fill "$META" /dev/zero 0 8
create pool "0 $BLOCK thin-pool $META $DEST $BLOCK 0 1 error_if_no_space" && msg pool create_thin 0
create thin "0 16384 thin /dev/mapper/pool 0"
check "a copy whose destination has space for one block" new_copy "$SOURCE" "$THIN"
check "with a frontend" create front "$(frontend_table "$COPY")"
check "a write succeeds" write_block /dev/mapper/front 2 g
same "on both sides" "g g" "$(read_letter "$SOURCE" 2) $(read_letter "$THIN" 2)"
WRITERS=()
start_write /dev/mapper/front 100 h
check "the frontend holds a write to a second block" wait_for is held front 1
same "the copy has failed with ENOSPC" "F 0 $LEN 28 destination" "$(copy_status)"
check "with an event" wait_for is events c 1
refused "it cannot be started" msg c start
refused "a new write fails" write_block "$COPY" 2 i
same "and reaches neither side" "g g" "$(read_letter "$COPY" 2) $(read_letter "$THIN" 2)"
dmsetup reload front --table "$(frontend_table "$SRC")" && dmsetup resume --noflush front
check "the held write completes after a reload onto the source" writes_end_well
same "with its data" h "$(read_letter "$SOURCE" 100)"
finish
