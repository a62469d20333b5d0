#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# dnvme-member returns the data that was written, or a medium error, and repairs only damaged blocks.

# shellcheck source=tools/testing/selftests/dnvme/lib.sh
. "$(dirname "$(readlink -f "$0")")/lib.sh"

bad_table() {
	refused "$1" create bad "$2"
}

begin
leg 0 520 irqmode=2 completion_nsec=1000000
leg 1 16 blocksize=4096 cache_size=1

bad_table "a length without the windows" "0 16384 dnvme-member /dev/nullb1 0 $MEMBER_UUID"
bad_table "no room for the metadata" "$(member_table 16 "/dev/nullb1 0 $MEMBER_UUID")"
bad_table "an unaligned offset" "$(member_table 8 "/dev/nullb0 1 $MEMBER_UUID")"
bad_table "an invalid uuid" "$(member_table 8 "/dev/nullb1 0 ${MEMBER_UUID}0")"
bad_table "an unknown option" "$(member_table 8 "/dev/nullb1 0 $MEMBER_UUID wipe")"
bad_table "a missing device" "$(member_table 8 "/dev/none 0 $MEMBER_UUID")"
check "a member" create m "$(member_table 8 "/dev/nullb1 2048 $MEMBER_UUID format")"
same "prints its table without the option format" \
	"$(member_table 8 "$(major_minor /dev/nullb1) 2048 $MEMBER_UUID")" "$(dmsetup table m)"

checks_of "$SELF/member_checks.py" /dev/nullb0 damage partial metadata dropped unreadable growth \
	cleaning small_cache unstable
echo "# with sectors of 4 KiB"
checks_of "$SELF/member_checks.py" /dev/nullb1 metadata unstable
finish
