# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
#
# The two targets of targets.sh over NVMe/RDMA. The host and the targets have a soft-RoCE device
# each, at the two ends of a veth pair.

# shellcheck source=tools/testing/selftests/nvme-mpath-ext/targets.sh
. "$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")/targets.sh"

TRANSPORT=rdma
ADDRESS=([a]=192.0.2.1 [b]=192.0.2.2)
HOST_ADDRESS=192.0.2.3
# The routing table and the priority of its rules.
ROUTES=4791

# remote_address ADDRESS DEVICE PEER: prints the commands for an address of DEVICE that is reached
# through PEER. Soft-RoCE bypasses the packet filter for a local address, and works only in the
# initial network namespace. So the address is local only for packets that arrive at DEVICE.
remote_address() {
	echo "address add $1 dev $2"
	echo "route delete table local local $1 dev $2"
	echo "route add table $ROUTES local $1 dev $2"
	echo "route add $1 dev $3"
}

rdma_network() {
	modprobe -a veth nf_tables crc32_generic rdma_rxe nvmet-rdma nvme-rdma 2>/dev/null
	ip -batch - <<-END || return 1
		link add host type veth peer name targets
		link set dev host up
		link set dev targets up
		rule add priority $ROUTES iif host table $ROUTES
		rule add priority $ROUTES iif targets table $ROUTES
		$(remote_address "$HOST_ADDRESS" host targets)
		$(remote_address "${ADDRESS[a]}" targets host)
		$(remote_address "${ADDRESS[b]}" targets host)
	END
	rdma link add rxe-host type rxe netdev host && rdma link add rxe-targets type rxe netdev targets
}

# drop_packets SIDE: drops all packets from and to that target, until end_silence.
drop_packets() {
	nft -f - <<-END
		table ip dnvme {
			chain input {
				type filter hook input priority 0;
				ip saddr ${ADDRESS[$1]} drop
				ip daddr ${ADDRESS[$1]} drop
			}
		}
	END
}

# The RDMA modules are unloaded because they would keep later tests from reloading nvme-core.
remove_targets() {
	local side
	[ -z "$AGENT" ] || end_agent KILL
	for side in $SIDES; do remove_target "$side"; done
	rdma link delete rxe-host
	rdma link delete rxe-targets
	ip link delete dev host
	ip rule flush table "$ROUTES"
	rmmod nvme-rdma nvmet-rdma
}
