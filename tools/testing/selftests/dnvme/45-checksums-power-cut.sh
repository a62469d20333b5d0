#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# A power cut at any point of a write to dnvme-member causes no false error, and exposes no old data.

# shellcheck source=tools/testing/selftests/dnvme/lib.sh
. "$(dirname "$(readlink -f "$0")")/lib.sh"

begin
modprobe dm-log-writes || skip "the kernel has no dm-log-writes"
leg 0 8
leg 1 16
leg 2 8
create log "0 $(sectors /dev/nullb0) log-writes /dev/nullb0 /dev/nullb1"
create m "0 8 error"
check "write through the log" "$SELF/member_crash.py" work /dev/mapper/log
check "close the log" dmsetup remove --retry log
checks_of "$SELF/member_crash.py" replay /dev/nullb1 /dev/nullb2
finish
