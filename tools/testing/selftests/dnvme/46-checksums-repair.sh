#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# With the option repair, a medium error waits for a repair. With lost_marker, marked sectors fail.

# shellcheck source=tools/testing/selftests/dnvme/lib.sh
. "$(dirname "$(readlink -f "$0")")/lib.sh"

MEMBER=/dev/mapper/m GATE=/dev/mapper/g MARKER=6c6f73746c6f73746c6f73746c6f7374
REPAIR_WINDOW=$(((1 << 40) + 3 * 256))

parked() { msg "$1" parked; }
copy_is() { [[ $(dmsetup status --noflush c) == *"dnvme-copy $1"* ]]; }
damage() { write_block /dev/nullb0 $((256 + $1)) X; }
repair() { write_block "$MEMBER" $((REPAIR_WINDOW + $1)) "$2"; }
gate_table() { echo "0 8192 dnvme 1 8 1 $MEMBER 0 2 hold_on_error repair"; }

# park BLOCK: damages the block and starts a read of it.
park() {
	damage "$1"
	read_letter "$GATE" "$1" >"$TMP/letter" 2>/dev/null &
	READER=$!
	wait_for is parked g "1 $(($1 * 8)) 8"
}

# reader_gets DESCRIPTION LETTER
reader_gets() {
	wait "$READER"
	same "$1" "$2" "$(cat "$TMP/letter")"
}

# mark_sector SECTOR SLOT
mark_sector() {
	printf '%*slostlostlostlost%*s' $(($2 * 16)) '' $((496 - $2 * 16)) '' |
		dd of=/dev/nullb1 seek="$1" iflag=fullblock oflag=direct conv=nocreat status=none
}

begin
leg 0 8
leg 1 8
create m "$(member_table 4 "/dev/nullb0 0 $MEMBER_UUID format")"
refused "repair with a lease" gate bad /dev/nullb1 repair lease_ms 1000
refused "a short marker" gate bad /dev/nullb1 lost_marker 00
create g "$(gate_table)"
write_block "$GATE" 1 a && write_block "$GATE" 2 b

check "a read of a damaged block is parked" park 1
same "other reads continue" b "$(read_letter "$GATE" 2)"
same "the leg is live and has no error" "L 0 0 0" "$(status g 7-10)"
msg g retry
check "a retry without a repair parks it again" wait_for is parked g "1 8 8"
repair 1 a && msg g retry
reader_gets "a retry after the repair succeeds" a

check "another read is parked" park 1
dmsetup reload g --table "$(gate_table)" && dmsetup resume --noflush g
check "it is parked again after a reload" wait_for is parked g "1 8 8"
msg g retry last
check "after its last try, it is held" wait_for is leg_letter g H
repair 1 a && msg g leg 0 release
reader_gets "and can be released" a

check "a third read is parked" park 1
like "a fence holds it, and drains" "^2 drained 0 1 " "$(msg g fence 2)"
msg g fail_held
reader_gets "it can only fail then" ""
dmsetup remove --retry g

create c "0 8192 dnvme-copy $MEMBER /dev/nullb1 0 repair" && msg c start overwrite
check "a copy waits at a damaged block" wait_for is parked c "1 0 2048"
repair 1 a && msg c retry
check "it continues after the repair" wait_for copy_is S
same "and has copied the right data" a "$(read_letter /dev/nullb1 1)"
dmsetup remove --retry c
damage 1
create c "0 8192 dnvme-copy $MEMBER /dev/nullb1 0 repair" && msg c start overwrite
wait_for is parked c "1 0 2048" && msg c retry last
check "it fails after its last try" wait_for copy_is F
dmsetup remove --retry c

gate g /dev/nullb1 lost_marker "$MARKER"
like "the table has the marker" "lost_marker $MARKER$" "$(dmsetup table g)"
mark_sector 15 0 && mark_sector 24 2 && mark_sector 32 3
same "a marked sector in any of three slots fails its read" "-b- " \
	"$(for block in 1 2 3 4; do letter=$(read_letter "$GATE" $block 2>/dev/null) && echo -n "${letter:--}"; done)"
write_block "$GATE" 1 w
same "a write removes the mark" w "$(read_letter "$GATE" 1)"
finish
