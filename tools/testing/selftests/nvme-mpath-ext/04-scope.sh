#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# The module leaves the subsystems of other software alone.

# shellcheck source=tools/testing/selftests/nvme-mpath-ext/lib.sh
. "$(dirname "$(readlink -f "$0")")/lib.sh"

HOSTS=/dev/nvmet-mpath-ext-hosts

# connect_again [,FIELDS]: a further connection of the same host.
connect_again() {
	local host_id
	host_id=$(cat /sys/class/nvme/nvme0/hostid)
	echo "transport=tcp,traddr=127.0.0.1,trsvcid=4420,nqn=$NQN,hostnqn=$HOST_NQN,hostid=$host_id,duplicate_connect${1:-}" \
		>/dev/nvme-fabrics
}

begin
# The model only begins like dnvme's.
MODEL=dnvme2 check "a subsystem of other software, and its host" target
same "the command is unknown there" "0x4001 0 0" "$(sna 1 0)"
check "the host may connect from a second address" connect_again ,host_traddr=127.0.0.2
check "and twice from the same address" connect_again
refused "no connection was ended" logged "reconnects to"
cat "$NVMET/subsystems/$NQN/attr_model" >/dev/null
same "the host is not listed" "" "$(cat $HOSTS)"
exec {eviction}>$HOSTS
echo "evict $NQN $HOST_NQN" >&$eviction
like "an eviction does not hide the namespace" 0x1 "$(nvme list-ns "$CONTROLLER")"
exec {eviction}>&-
remove_target

check "a subsystem of dnvme, and its host" target /dev/nullb0
like "the command is known there" "^0x783 " "$(sna 1 0)"
same "the host is listed" "$NQN $HOST_NQN" "$(cat $HOSTS)"
refused "it may not connect from a second address" connect_again ,host_traddr=127.0.0.2
end
