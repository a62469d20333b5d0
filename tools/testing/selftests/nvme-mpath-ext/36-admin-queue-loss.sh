#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# If the admin connection breaks while the host connects the I/O queues, Linux marks the controller
# live and never recovers it. The head resets such a controller.

# shellcheck source=tools/testing/selftests/nvme-mpath-ext/targets.sh
. "$(dirname "$(readlink -f "$0")")/targets.sh"

QUEUES=$(($(nproc) + 1))

# connections: the source ports of the host's connections to target b.
connections() { ss -Htn state established "dport = :${PORT[b]}" | awk '{ sub(".*:", "", $3); print $3 }'; }
has_connections() { [ "$(connections | wc -l)" = "$1" ]; }

state_of_b() { cat "/sys/class/nvme/$CONTROLLER/state" 2>/dev/null; }

# end_connection PORT
end_connection() { ss -K "sport = :$1" | grep -q "$1"; }

# Each round trip then takes a second.
slow() { tc qdisc add dev lo root netem delay 500ms; }

# hold_all_but PORT: stalls the other connections to target b at their Connect command, whose
# timeout is a minute; earlier steps time out in seconds. Resets are dropped too, or the target
# would delete the controller and the host would reconnect. Packets are dropped before the delay, so
# they never arrive.
hold_all_but() {
	nft -f - <<END
table ip dnvme {
	chain output {
		type filter hook output priority 0;
		tcp dport ${PORT[b]} tcp flags & rst == rst drop
		tcp dport ${PORT[b]} tcp sport != $1 meta length gt 1024 drop
	}
}
END
}

begin
modprobe -a sch_netem nf_tables || skip "this kernel has no slow networks, or no packet filter"
modprobe tcp_diag || skip "this kernel cannot be told to end a connection"
check "two targets and their host" two_targets
check "the gates have a keeper" keeper
command_head h
check "the head is up" start_head h
check "b is ready" wait_for path_is h b ready
CONTROLLER=$(controller b)
# Makes the kernel load the modules that ss -K needs.
end_connection 1

# An in-flight command would time out after a minute, which would also recover the controller.
check "path b is disabled, so that it gets no command" put h/paths/b enable=0
check "target b is disconnected" cut_target b
check "its controller connects again" wait_for reads state_of_b connecting
check "the network is slowed down" slow
link_target b
check "the first connection is that of the admin queue" wait_for has_connections 1
ADMIN=$(connections)
check "the other connections are stalled" hold_all_but "$ADMIN"
check "all connections are established" wait_for has_connections "$QUEUES"
check "the admin connection is closed" end_connection "$ADMIN"
same "the controller is not live yet" connecting "$(state_of_b)"
end_silence
check "the controller becomes live without it" wait_for reads state_of_b live
tc qdisc del dev lo root
same "only the I/O queues are connected" "$(nproc)" "$(connections | wc -l)"
check "the head uses b again" put h/paths/b enable=1
check "b gets all of its connections" wait_for has_connections "$QUEUES"
check "b is ready again" wait_for path_is h b ready
end
