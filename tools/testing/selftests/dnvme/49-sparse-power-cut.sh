#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# A power cut while a sparse dnvme-member allocates, frees or moves loses no data, and exposes none.

# shellcheck source=tools/testing/selftests/dnvme/lib.sh
. "$(dirname "$(readlink -f "$0")")/lib.sh"

begin
modprobe dm-log-writes || skip "the kernel has no dm-log-writes"
leg 0 8
leg 1 32
leg 2 8
create log "0 $(sectors /dev/nullb0) log-writes /dev/nullb0 /dev/nullb1"
create m "0 8 error"
check "write through the log" "$SELF/sparse_crash.py" work /dev/mapper/log
check "close the log" dmsetup remove --retry log
checks_of "$SELF/sparse_crash.py" replay /dev/nullb1 /dev/nullb2
finish
