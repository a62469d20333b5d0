#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# With one protection of the target switched off, the test that guards it must fail.

# shellcheck source=tools/testing/selftests/dnvme/lib.sh
. "$(dirname "$(readlink -f "$0")")/lib.sh"
# shellcheck source=tools/testing/selftests/negative.sh
. "$SELF/../negative.sh"

export DNVME_WAIT_LIMIT=10 DNVME_ROUNDS=30 DNVME_DEEP_ROUNDS=0 DNVME_SEED=1 DNVME_PHASES=30

# without PROTECTION TEST CHECK
without() {
	must_fail dm-dnvme "$1" "$SELF/$2" "$3"
}

begin_negative
without admission 08-fence.sh "nothing late"
without admission 33-stress.sh "every block holds what it may"
without drain 09-fence-hang.sh "fence answers undrained"
without drain 33-stress.sh "every block holds what it may"
without order 07-hold.sh "the writes were issued in order of arrival"
without lease 24-lease.sh "the leg expires, though it works itself"
without unmap 27-rewrites.sh "a write after a discard survives"
without exclusion 28-preallocate.sh "the write was not overwritten"
without exclusion 43-copy.sh "the write was not overwritten"
without checksum 44-checksums.sh "a changed block and a misdirected write are errors"
without sequence 44-checksums.sh "a dropped table write exposes neither zeroes nor old data"
without mark 45-checksums-power-cut.sh "no power cut causes a false error"
without state 45-checksums-power-cut.sh "each sector has its acknowledged"
without reuse 48-sparse.sh "the old place of moved data reads as zeroes"
without duplicate 48-sparse.sh "of two places, the newer one counts"
without exclusion 48-sparse.sh "moves lose no write"
without stable 47-checksums-digests.sh "no digest is wrong"
! suspend_keeps_order || without order 10-standby.sh "the writes were issued in order of arrival"
end_negative
