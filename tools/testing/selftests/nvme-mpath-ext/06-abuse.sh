#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# A host that floods the target with commands does not crowd out another host. Concurrent connects
# through different portals do not end each other.

# shellcheck source=tools/testing/selftests/nvme-mpath-ext/lib.sh
. "$(dirname "$(readlink -f "$0")")/lib.sh"

OTHER_NQN=${HOST_NQN%2}3
PER_CONTROLLER=32 SENT=1000
BUSY=0x181
PORTS=(4430 4431 4432 4433 4434 4435 4436 4437 4438)

add_port() {
	local port=$NVMET/ports/$1
	mkdir "$port" || return 1
	echo tcp >"$port/addr_trtype"
	echo ipv4 >"$port/addr_adrfam"
	echo 127.0.0.1 >"$port/addr_traddr"
	echo "$1" >"$port/addr_trsvcid"
	ln -s "$NVMET/subsystems/$NQN" "$port/subsystems/"
}

# How many commands wait on each connection of the last raw host.
waiting() { awk -v sent=$SENT '/^answered/ { print sent - $2 }' "$RAW_OUTPUT" | xargs; }

begin
check "a target and its host" target
for port in "${PORTS[@]}"; do add_port "$port"; done

if [ -n "${DNVME_BREAK_MODULES:-}" ]; then
	check "the next connect will stall" insmod "$DNVME_BREAK_MODULES/break-activation/staller.ko"
	start_raw_host "$OTHER_NQN" 0 "${PORTS[0]}"
	FIRST=$RAW_OUTPUT
	check "a connect stalls before its route is stored" wait_for logged "a connect is stalled"
	raw_host "$OTHER_NQN" 0 "${PORTS[1]}"
	same "another one through a second portal has to retry" "connect $BUSY" "$(head -n 1 "$RAW_OUTPUT")"
	check "the first one goes on" rmmod staller
	check "and succeeds" wait_for grep -qx "connect 0x0" "$FIRST"
	raw_host "$OTHER_NQN" 0 "${PORTS[1]}"
	same "the retry succeeds" "connect 0x0" "$(head -n 1 "$RAW_OUTPUT")"
	refused "no controller was ended" logged "fatal error"
	end_raw_hosts
fi

echo 600000 >/sys/module/nvmet_mpath_ext/parameters/answer_ms
agent open
raw_host "$OTHER_NQN" $SENT "${PORTS[@]}"
same "a flood is limited for each controller and for the host, but a first command always waits" \
	"$(for _ in {1..8}; do echo $PER_CONTROLLER; done | xargs) 1" "$(waiting)"
raw_host "${HOST_NQN%2}4" 2 "${PORTS[0]}"
same "the commands of another host wait for the agent" "answered 0" "$(grep answered "$RAW_OUTPUT")"
end_agent
end_raw_hosts

for port in "${PORTS[@]}"; do
	rm "$NVMET/ports/$port/subsystems/$NQN"
	rmdir "$NVMET/ports/$port"
done
end
