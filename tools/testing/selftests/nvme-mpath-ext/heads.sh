# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
#
# Shared functions of the host-side selftests, on top of those of dm-dnvme: heads over device-mapper
# devices that can be made to fail, all on the same /dev/nullb0.

MODULE=nvme-mpath-ext
HEAD_KO=${DNVME_KO:-}
unset DNVME_KO
# shellcheck source=tools/testing/selftests/dnvme/lib.sh
. "$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")/../dnvme/lib.sh"

# shellcheck disable=SC2034 # for who takes this file in
HERE=$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")
HEADS=/sys/kernel/config/nvme_mpath_ext
UUID=6f1b0c52-8a3e-4b0f-9d0a-3c1f5f7a0001
SIZE_MIB=64
# The first block that a stamped load does not write.
# shellcheck disable=SC2034 # for who takes this file in
FAR=2048
DISK=
PIDS=()

load_module() {
	modprobe nvme-core multipath=N && modprobe dm-mod || return 1
	if [ -n "$HEAD_KO" ]; then
		insmod "$HEAD_KO"
	else
		modprobe nvme-mpath-ext
	fi
}

# make_head NAME [ATTRIBUTE=VALUE]...: creates a head with the UUID that all paths here have.
make_head() {
	mkdir "$HEADS/$1" && put "$1" uuid="$UUID" "${@:2}"
}

# put HEAD[/paths/PATH] ATTRIBUTE=VALUE...
put() {
	local setting
	for setting in "${@:2}"; do
		echo "${setting#*=}" >"$HEADS/$1/${setting%%=*}" || return 1
	done
}

# get HEAD[/paths/PATH] ATTRIBUTE
get() {
	cat "$HEADS/$1/$2"
}

# add_path HEAD NAME DEVICE [ATTRIBUTE=VALUE]...
add_path() {
	mkdir "$HEADS/$1/paths/$2" &&
		put "$1/paths/$2" device="$3" uuid="$UUID" "${@:4}" enable=1
}

path_state() { get "$1" state; }

# start_head NAME: enables it; its device is $DISK, which serves I/O.
start_head() {
	put "$1" enable=1 || return 1
	DISK=/dev/$(get "$1" disk)
	wait_for test -b "$DISK" && wait_for is_up "$1"
}

# of HEAD FILE: reads a sysfs attribute of the head.
of() {
	cat "/sys/block/$(get "$1" disk)/head/$2"
}

is_up() { [ "$(of "$1" state)" = up ]; }
# reads FUNCTION ARGUMENT... VALUE, as in: wait_for reads of h queued 3
reads() {
	[ "$("${@:1:$#-1}")" = "${*: -1}" ]
}

queues() { [ "$(of "$1" queued)" -ge "$2" ]; }

# lane NAME: creates a working device-mapper device over all of nullb0.
lane() {
	create "$1" "$(lane_table)"
}

lane_table() { echo "0 $((SIZE_MIB * 2048)) linear /dev/nullb0 0"; }
error_table() { echo "0 $((SIZE_MIB * 2048)) error"; }

replace() {
	dmsetup load "$1" --table "$2" && dmsetup resume --noflush "$1"
}

# break_lane NAME: every I/O fails from now on. restore_lane NAME: I/O succeeds again.
break_lane() { replace "$1" "$(error_table)"; }
restore_lane() { replace "$1" "$(lane_table)"; }

# two_lanes HEAD [ATTRIBUTE=VALUE]...: a head over a and b, of which a is preferred.
two_lanes() {
	leg 0 "$SIZE_MIB" && lane a && lane b || return 1
	make_head "$@" && add_path "$1" a /dev/mapper/a priority=10 &&
		add_path "$1" b /dev/mapper/b && start_head "$1"
}

# gate_path NAME: a dm-dnvme gate over nullb0, which holds and fails on command.
gate_path() {
	modprobe dm-dnvme && gate "$1" /dev/nullb0
}

# in_background COMMAND...: starts a command that is killed when the test ends.
in_background() {
	"$@" &
	PIDS+=($!)
}

# write_in_turn BLOCK LETTER: writes through the head, always from the same CPU, because each CPU
# has its own round-robin position.
write_in_turn() (
	taskset -p 1 "$BASHPID" >/dev/null && write_block "$DISK" "$@"
)

remove_head() {
	local path
	echo 0 >"$HEADS/$1/enable"
	for path in "$HEADS/$1"/paths/*/; do
		[ ! -d "$path" ] || rmdir "$path"
	done
	rmdir "$HEADS/$1"
}

remove_heads() {
	local head
	for head in "$HEADS"/*/; do
		[ ! -d "$head" ] || remove_head "$(basename "$head")"
	done
}

# Hooks for tests with other devices below the paths. end_silence makes silenced targets respond, so
# that their I/O completes. remove_targets removes the targets.
end_silence() { :; }
remove_targets() { :; }

cleanup() {
	end_background
	{
		end_silence
		remove_heads
		remove_targets
		cleanup_devices
		rmmod nvme-mpath-ext nvmet-mpath-ext dm-dnvme
	} >/dev/null 2>&1
	rm -rf "$TMP"
}

end_background() {
	local pid
	for pid in "${PIDS[@]}"; do
		kill "$pid"
		wait "$pid"
	done
	PIDS=()
} 2>/dev/null

end() {
	end_background
	check "the heads are removed" remove_heads
	remove_targets
	finish
}

# verified_load DISK: writes and verifies until load_ended_well; FIO is its process.
verified_load() {
	# SIGPIPE is ignored, because a connection may break while fio writes.
	until [ -e "$TMP/enough" ]; do
		env --ignore-signal=PIPE fio --name=verified --filename="$1" --direct=1 \
			--rw=randwrite --bs=4k --size=4m --iodepth=16 \
			--ioengine=libaio --thread --verify=crc32c --verify_fatal=1 --verify_state_save=0 \
			--do_verify=1 --output="$TMP/fio" || exit
	done &
	FIO=$!
	PIDS+=("$FIO")
	wait_for writes_arrive "$1"
}

writes_arrive() { [ "$(cut -d ' ' -f 5 <(xargs <"/sys/block/${1#/dev/}/stat"))" -gt 0 ]; }

# load_ended_well: no error and nothing lost or stale.
load_ended_well() {
	: >"$TMP/enough"
	wait "$FIO" || { cat "$TMP/fio"; return 1; }
}

# stamped_load WRITERS [SEED [BELOW]]: stamper.py on $DISK, below block $FAR, until stamps_are_right.
stamped_load() {
	NR_WRITERS=$1
	: >"$TMP/stamper"
	"$HERE/stamper.py" "$DISK" "$1" "${2:-1}" "${@:3}" >>"$TMP/stamper" 2>&1 &
	LOAD=$!
	PIDS+=("$LOAD")
	wait_for grep -q ready "$TMP/stamper"
}

# stamps_are_right: each block holds what was acknowledged last; and without BELOW no I/O failed.
stamps_are_right() {
	local status=0
	kill -TERM "$LOAD" || status=1
	wait "$LOAD" || status=1
	cat "$TMP/stamper"
	return "$status"
}

each_writer_has_failed() { [ "$(grep -c ^error "$TMP/stamper")" = "$NR_WRITERS" ]; }
# writers_errors: the distinct names of the errors that the writers got.
writers_errors() { sed -n 's/^error //p' "$TMP/stamper" | sort -u | paste -sd ' '; }

# kinds: the flags of the bios that were sent to the traced device.
kinds() { trace_stop | awk '{ print $2 }' | paste -sd ' '; }

# path_is HEAD PATH STATE
path_is() { [ "$(path_state "$1/paths/$2")" = "$3" ]; }
is_active() { [ "$(of "$1" active_path)" = "$2" ]; }
# has_names HEAD COUNT: exactly COUNT paths are active.
has_names() { [ "$(of "$1" active_path | wc -w)" = "$2" ]; }
failovers_are() { [ "$(of "$1" failovers)" -ge "$2" ]; }

# listen: records the kernel's uevents of block devices with udevadm.
listen() {
	in_background udevadm monitor --kernel --property --subsystem-match=block >"$TMP/events"
	wait_for grep -q KERNEL "$TMP/events"
}

# events PATH: the uevents of the path since listen, in order; without PATH, those of the head.
# Newer versions of udevadm omit an empty MPATH_PATH.
events() {
	awk -F = -v path="${1:-}" '
		$1 == "MPATH_EVENT" { event = $2 }
		$1 == "MPATH_PATH" { of = $2 }
		!NF { if (event != "" && of == path) print event; event = of = "" }' "$TMP/events" | paste -sd ' '
}

# told PATH REGEX
told() { [[ $(events "$1") =~ $2 ]]; }

# failover HEAD FIELD: a field of the last failover: 2 reason, 3 from, 4 to, 5-8 times.
failover() {
	of "$1" last_failover | cut -d ' ' -f "$2"
}

# nowait_on DEVICE read|write: issues one NOWAIT I/O; prints ok, or the name of the error.
nowait_on() {
	local name
	name=$(basename "$1")
	ln -sfn "$1" "/dev/mapper/$name"
	nowait "$name" "$2"
	rm -f "/dev/mapper/$name"
}
