#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# A pause holds I/O for a snapshot and cannot outlive its owner. A read_only gate rejects writes.

# shellcheck source=tools/testing/selftests/dnvme/lib.sh
. "$(dirname "$(readlink -f "$0")")/lib.sh"

BLOCKS="7 3 11 0"
BLOCK=128
LEN=$((32 * BLOCK))
DISK=/dev/nullb0 DATA=/dev/nullb1 META=/dev/nullb2
GATE=/dev/mapper/g

events() { dmsetup info -c --noheadings -o events "$1" | tr -d ' '; }
process_state() { awk '$1 == "State:" { print $2 }' "/proc/$1/status"; }
write_flags() { trace_stop | awk '$2 ~ /^W/ { print $2 ~ /F/ ? "fua" : "plain" }' | xargs; }

# fails_with TEXT COMMAND...
fails_with() {
	local output
	output=$(LC_ALL=C "${@:2}" 2>&1) && return 1
	echo "$output"
	[[ $output == *"$1"* ]]
}

pause_with_writes() {
	msg g pause "${1:-$$}" && held_writes g "$BLOCKS"
}

# Starts the process OWNER, whose parent PARENT never reaps it. The leader of OWNER exits at once.
# Its other thread exits when $TMP/keep is removed.
start_owner() {
	touch "$TMP/keep"
	python3 -c '
import ctypes, os, sys, threading, time
def wait_for_removal(path):
    while os.path.exists(path):
        time.sleep(0.1)
def run():
    wait_for_removal(sys.argv[1] + "/keep")
    os._exit(0)
owner = os.fork()
if owner:
    print(owner, flush=True)
    wait_for_removal(sys.argv[1] + "/owner")
else:
    threading.Thread(target=run).start()
    ctypes.CDLL(None).pthread_exit(None)' "$TMP" >"$TMP/owner" &
	PARENT=$!
	wait_for test -s "$TMP/owner" && OWNER=$(<"$TMP/owner") && wait_for is process_state "$OWNER" Z
}

# reload [SUSPEND OPTION]
reload() {
	dmsetup reload g --table "$(dmsetup table g)" && dmsetup suspend "$@" g && dmsetup resume g
}

new_thin_stack() {
	create pool "0 $((4 * LEN)) thin-pool $META $DATA $BLOCK 0" && msg pool create_thin 0 &&
		create thin "0 $LEN thin /dev/mapper/pool 0" &&
		gate t /dev/mapper/thin write_through thin_block "$BLOCK"
}

# flags_of_write PAGE LETTER
flags_of_write() {
	trace_start /dev/mapper/thin
	write_block /dev/mapper/t "$1" "$2"
	write_flags
}

snapshot() {
	[[ $(msg t drain 600000) == "1 drained "* ]] && msg pool create_snap 1 0 &&
		create snap "0 $LEN thin /dev/mapper/pool 1"
}

begin
modprobe dm-thin-pool || skip "the kernel has no dm-thin"
for i in 0 1 2; do leg "$i" 16 discard=1; done
gate g "$DISK"

check "unpause without a pause fails" fails_with "timed out" msg g unpause
check "pause for a missing process fails" fails_with "No such process" msg g pause 4194304
trace_start "$DISK"
check "a pause holds writes" pause_with_writes
same "the status shows the pause" "1 H - 0 4 1 H 0 4 0 paused" "$(status g)"
check "release is refused" fails_with busy msg g release
check "open is refused" fails_with busy msg g open 2
check "hold is refused" fails_with busy msg g hold
check "a second pause is refused" fails_with busy msg g pause $$
same "nothing has reached the leg" "" "$(trace_stop)"
trace_start "$DISK"
check "unpause" msg g unpause
check "the writes succeed" writes_end_well
same "in order of arrival" "$(as_sectors "$BLOCKS")" "$(written_sectors)"
same "the gate is live" "1 L - 0 0 1 L 0 0 0" "$(status g)"

check "start an owner with a zombie leader and a running thread" start_owner
check "pause for that owner" pause_with_writes "$OWNER"
# Gives the kernel the opportunity to end the pause wrongly.
sleep 0.5
same "the thread keeps the pause" "1 H - 0 4 1 H 0 4 0 paused" "$(status g)"
before=$(events g)
trace_start "$DISK"
rm "$TMP/keep"
check "its exit ends the pause" wait_for is state g L
check "the writes succeed" writes_end_well
same "in order of arrival" "$(as_sectors "$BLOCKS")" "$(written_sectors)"
check "an event is raised" wait_for at_least events g $((before + 1))
same "the owner has not been reaped" Z "$(process_state "$OWNER")"
check "unpause fails" fails_with "timed out" msg g unpause
check "pause for the zombie fails" fails_with "No such process" msg g pause "$OWNER"
rm "$TMP/owner"
wait "$PARENT"

check "pause" pause_with_writes
check "set a long limit" msg g unpause 600000
same "the pause continues" paused "$(status g 11)"
check "set a short limit" msg g unpause 50
check "the limit ends the pause" wait_for is state g L
check "the writes succeed" writes_end_well
check "unpause fails" fails_with "timed out" msg g unpause
check "also with a limit" fails_with "timed out" msg g unpause 1000

for option in --noflush --nolockfs; do
	check "pause" pause_with_writes
	check "reload with $option" reload "$option"
	check "no write fails" writes_end_well
	check "the pause has ended" fails_with "timed out" msg g unpause
done

check "pause" pause_with_writes
check "fence" msg g fence 2
check "unpause fails" fails_with "timed out" msg g unpause
same "the gate is fenced, and not paused" "2 F drained 0 4 1 F 0 4 0" "$(status g)"
msg g fail_held
check "the writes fail" writes_end_badly
check "open" msg g open 3
check "write a block" write_block "$GATE" 0 r
check "pause" msg g pause $$
check "a paused gate can be removed" dmsetup remove --retry g

check "a gate over a thin device" new_thin_stack
same "first writes have FUA" "fua fua" "$(flags_of_write 0 a) $(flags_of_write 16 a)"
same "a rewrite has none" plain "$(flags_of_write 0 b)"
check "pause" msg t pause $$
check "a rewrite is held" held_writes t 16
check "take a snapshot" snapshot
trace_start /dev/mapper/thin
check "unpause" msg t unpause
check "the held rewrite succeeds" writes_end_well
same "after it was repeated with FUA" "plain fua" "$(write_flags)"
same "a new rewrite has FUA again" fua "$(flags_of_write 0 c)"
same "and the next one has none" plain "$(flags_of_write 0 d)"
same "the origin has the new data" dw "$(read_letter /dev/mapper/t 0)$(read_letter /dev/mapper/t 16)"
same "the snapshot has the old data" ba \
	"$(read_letter /dev/mapper/snap 0)$(read_letter /dev/mapper/snap 16)"

refused "read_only with thin_block" gate bad "$DISK" write_through read_only thin_block "$BLOCK"
for options in "read_only" "write_through read_only drain_ms 100 block_size 4096"; do
	# shellcheck disable=SC2086 # several words
	check "a gate with $options" gate g "$DISK" $options
	like "the table prints as it was loaded" " $options\$" "$(dmsetup table g)"
	same "the device is not marked read-only" 0 "$(blockdev --getro "$GATE")"
	trace_start "$DISK"
	check "a write fails" fails_with "Input/output error" write_block "$GATE" 0 x
	check "a discard fails" fails_with "Input/output error" blkdiscard -f -l 65536 "$GATE"
	check "zeroing fails" fails_with "Input/output error" blkdiscard -f -z -l 65536 "$GATE"
	same "only reads have reached the leg" "" "$(trace_stop | awk '$2 !~ /^R/')"
	check "a flush succeeds" sync "$GATE"
	same "the data is unchanged" r "$(read_letter "$GATE" 0)"
	dmsetup remove --retry g
done
finish
