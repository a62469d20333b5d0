#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# A sparse dnvme-member takes space only for data, reuses it, and gives it back.

# shellcheck source=tools/testing/selftests/dnvme/lib.sh
. "$(dirname "$(readlink -f "$0")")/lib.sh"

begin
leg 0 520 irqmode=2 completion_nsec=100000 discard=1

refused "a limit above the space" create bad \
	"$(member_table 8 "/dev/nullb0 0 $MEMBER_UUID sparse 2 3 0")"
refused "a limit of 0" create bad "$(member_table 8 "/dev/nullb0 0 $MEMBER_UUID sparse 2 0 0")"
refused "more space than the device has" create bad \
	"$(member_table 8 "/dev/nullb0 0 $MEMBER_UUID sparse 519 1 0")"
refused "more than 128 TiB" create bad \
	"$(member_table $(((1 << 27) + 1)) "/dev/nullb0 0 $MEMBER_UUID sparse 2 2 0")"
check "a sparse member" create m "$(member_table 8 "/dev/nullb0 0 $MEMBER_UUID sparse 3 2 0 format")"
same "prints its space and its limit" \
	"$(member_table 8 "$(major_minor /dev/nullb0) 0 $MEMBER_UUID sparse 3 2 0")" \
	"$(dmsetup table m)"

checks_of "$SELF/sparse_checks.py" /dev/nullb0 allocation reuse shrinking damage duplicate \
	conversion groups lost_maps failed_maps stress
finish
