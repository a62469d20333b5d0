#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# Queued I/O waits in order, and fails only as configured: by timeout, by the number of tries, or by
# removal of the head.

# shellcheck source=tools/testing/selftests/nvme-mpath-ext/heads.sh
. "$(dirname "$(readlink -f "$0")")/heads.sh"

lose_both() {
	break_lane a && break_lane b && { write_block "$DISK" 0 l & } && wait_for queues h 1
}

# The first block stays readable, so that probes succeed.
break_all_but_first() {
	replace "$1" "0 8 linear /dev/nullb0 0
8 $((SIZE_MIB * 2048 - 8)) error"
}

both_are_well() { is_up h && { path_is h a ready || path_is h b ready; }; }

begin
check "a head with two paths" two_lanes h failover_interval_ms=0 max_tries=0
check "somebody listens" listen
check "both are lost" lose_both
same "the head is down" down "$(of h state)"
writers=($!)
ever=$(of h queued_ever)
for block in 7 3 9 1 5; do
	write_block "$DISK" "$block" "$block" &
	before=$((${before:-1} + 1))
	writers+=($!)
	wait_for queues h "$before"
done
same "six are queued" 6 "$(of h queued)"
same "five more than before have ever been" $((ever + 5)) "$(of h queued_ever)"
trace_start /dev/nullb0
check "a path is restored" restore_lane b
wait "${writers[@]}"
same "they were sent in order of arrival" "0 56 24 72 8 40" \
	"$(trace_stop | awk '$2 ~ /^W/ { print $3 }' | paste -sd ' ')"
same "and are there" 9 "$(read_letter "$DISK" 9)"
check "events have told what became of the path" wait_for told b "path-failed.*path-ready.*path-active"
restore_lane a

check "a time-out for what is queued" put h queue_timeout_ms=1500
break_lane a && break_lane b
like "a write fails with it" "Connection timed out" "$(LC_ALL=C write_block "$DISK" 0 t 2>&1)"
same "it is counted" 1 "$(of h failed)"
check "and told" wait_for told "" queue-timeout
put h queue_timeout_ms=0
write_block "$DISK" 2 u &
check "without one it waits" wait_for queues h 1
check "until it gets one" put h queue_timeout_ms=100
refused "then it fails" wait $!
check "the paths are restored" eval "restore_lane a; restore_lane b; put h queue_timeout_ms=0"
check "the head is up" wait_for is_up h

check "two tries" put h max_tries=2
check "a and b fail all but the first block" eval "break_all_but_first a; break_all_but_first b"
refused "a write fails after both were tried" write_block "$DISK" 9 v
check "block 0 can still be written" write_block "$DISK" 0 w
check "the paths are restored" eval "restore_lane a; restore_lane b; put h max_tries=0"

check "one try" put h max_tries=1
check "both paths are well" wait_for both_are_well
active=$(of h active_path)
check "the active one fails all but the first block" break_all_but_first "$active"
# Avoids blkdiscard, because it reads first, which would activate the other path.
refused "a request of many bios fails if its first has, and its last has not" \
	fallocate --zero-range -o 4096 -l 8M "$DISK"
check "the path is restored" eval "restore_lane $active; put h max_tries=0"

check "the head is up" wait_for is_up h
can_wait_not() { [ "$(nowait_on "$DISK" read)" = ok ]; }
check "and has seen what the restored paths can do" wait_for can_wait_not
check "both paths are taken away" eval "put h/paths/a enable=0; put h/paths/b enable=0"
check "they are off" wait_for path_is h b off
check "which is told" wait_for told b "path-gone path-off$"
same "what must not wait does not" EAGAIN "$(nowait_on "$DISK" write)"
check "they are added again" eval "put h/paths/a enable=1; put h/paths/b enable=1"
check "which is told too" wait_for told b "path-off path-added"
check "the head is up" wait_for is_up h
check "both are lost" lose_both
writer=$!
check "the head is removed while I/O waits" put h enable=0
refused "which fails" wait "$writer"
check "the disk is gone" not test -e "/sys/block/$(basename "$DISK")"

restore_lane a
check "it gets one path again" put h/paths/a enable=1
break_lane a
check "which breaks just before it is enabled: that waits for no scan" \
	timeout "$DNVME_WAIT_LIMIT" sh -c "echo 1 >$HEADS/h/enable"
end
