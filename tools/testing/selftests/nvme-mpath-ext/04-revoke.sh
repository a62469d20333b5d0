#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# A host that connects anew reads nothing on a lease from before: the target may have stood still
# together with its clock, while the host wrote elsewhere. Without the module it reads at once.

# shellcheck source=tools/testing/selftests/nvme-mpath-ext/lib.sh
. "$(dirname "$(readlink -f "$0")")/lib.sh"

# As if the clock stood still: it outlasts the test.
LEASE=(lease_ms 600000)

reset() { echo 1 >/sys/class/nvme/nvme0/reset_controller; }

begin
modprobe dm-dnvme
for i in 0 1; do leg "$i" 64; done
gate member /dev/nullb1
check "a leg with a lease" gate leased /dev/nullb0 "${LEASE[@]}" probe 1 /dev/mapper/member
check "a front over it" gate front /dev/mapper/leased
check "and a lease of another volume" gate other /dev/nullb1 "${LEASE[@]}"
check "a target and its host" target /dev/mapper/front
check "which writes" write_block /dev/nvme0n1 5 a

since=$(expiries leased)
check "it connects anew" reset
same "and reads, since the member answers" a "$(read_letter /dev/nvme0n1 5)"
check "the lease had expired" at_least expiries leased $((since + 1))

check "the module is unloaded" wait_for rmmod_quietly
check "the member answers no more" msg member hold
check "the host connects anew" reset
same "and reads what may be old" a "$(read_letter /dev/nvme0n1 5)"

check "the module is loaded" modprobe nvmet-mpath-ext
check "the host connects anew" reset
read_letter /dev/nvme0n1 5 >"$TMP/read" &
check "its read is held" wait_for at_least held leased 1
same "for the lease" E "$(leg_letter leased)"
same "that of the other volume was left alone" "L 0" "$(leg_letter other) $(expiries other)"
check "the member answers again" msg member release
wait
same "and the read ends" a "$(cat "$TMP/read")"
end
