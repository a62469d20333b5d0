#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# With stable_writes, a page that changes during its write does not break an NVMe/TCP data digest.

# shellcheck source=tools/testing/selftests/dnvme/lib.sh
. "$(dirname "$(readlink -f "$0")")/lib.sh"

NQN=nqn.2014-08.org.nvmexpress:uuid:$MEMBER_UUID
SUBSYSTEM=/sys/kernel/config/nvmet/subsystems/$NQN PORT=/sys/kernel/config/nvmet/ports/4421

find_remote() {
	REMOTE=$(grep -l "$MEMBER_UUID" /sys/block/nvme*/uuid 2>/dev/null | cut -d / -f 4 |
		grep -v 'c[0-9]')
	[ -b "/dev/$REMOTE" ]
}

connect() {
	modprobe -a nvme-tcp nvmet-tcp && ip link set lo up &&
		mkdir "$SUBSYSTEM" "$SUBSYSTEM/namespaces/1" "$PORT" || return 1
	echo 1 >"$SUBSYSTEM/attr_allow_any_host"
	echo /dev/nullb0 >"$SUBSYSTEM/namespaces/1/device_path"
	echo "$MEMBER_UUID" >"$SUBSYSTEM/namespaces/1/device_uuid"
	echo 1 >"$SUBSYSTEM/namespaces/1/enable"
	echo tcp >"$PORT/addr_trtype"
	echo ipv4 >"$PORT/addr_adrfam"
	echo 127.0.0.1 >"$PORT/addr_traddr"
	echo 4421 >"$PORT/addr_trsvcid"
	ln -s "$SUBSYSTEM" "$PORT/subsystems/" &&
		nvme connect -t tcp -a 127.0.0.1 -s 4421 -n "$NQN" -k 120 -l 0 --hdr-digest --data-digest &&
		wait_for find_remote
}

disconnect() {
	nvme disconnect -n "$NQN" >/dev/null
	rm "$PORT/subsystems/$NQN"
	rmdir "$PORT" "$SUBSYSTEM/namespaces/1" "$SUBSYSTEM"
}

begin
leg 0 8
refused "stable_writes with read_only" gate bad /dev/nullb0 stable_writes read_only

gate g /dev/nullb0 hold_on_error stable_writes
msg g leg 0 hold
write_block /dev/mapper/g 1 a &
wait_for is held g 1
dmsetup reload g --table "$(dmsetup table g)" && dmsetup resume --noflush g
wait
same "a held write survives a reload" a "$(read_letter /dev/nullb0 1)"
dmsetup remove --retry g

check "a connection with digests" connect
gate g "/dev/$REMOTE" stable_writes
check "writes from a changing page succeed" "$SELF/changing_page.py" /dev/mapper/g
check "no digest is wrong" not logged "data digest error"
dmsetup remove --retry g
disconnect
finish
