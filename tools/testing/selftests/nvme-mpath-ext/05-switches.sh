#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# No switch of the kernel's tracing disables the hooks, and dnvme's subsystems keep the module loaded.

# shellcheck source=tools/testing/selftests/nvme-mpath-ext/lib.sh
. "$(dirname "$(readlink -f "$0")")/lib.sh"

FTRACE=/proc/sys/kernel/ftrace_enabled
KPROBES=/sys/kernel/debug/kprobes/enabled
PINNED=/sys/module/nvmet_mpath_ext/parameters/pinned
HOSTS=/dev/nvmet-mpath-ext-hosts

set_to() { echo "$2" >"$1"; }
read_model() { cat "$NVMET/subsystems/$NQN/attr_model" >/dev/null; }

# hooks_work WHEN
hooks_work() {
	local eviction
	like "$1: the command is known" "^0x783 " "$(sna 1 0)"
	raw_host "$HOST_NQN" 0 4420
	check "$1: a new connection ends the old one" logged "host $HOST_NQN reconnects"
	end_raw_hosts
	nvme disconnect -n "$NQN" >/dev/null
	host_connects >/dev/null
	exec {eviction}>$HOSTS
	echo "evict $NQN $HOST_NQN" >&$eviction
	same "$1: replies are filtered" "" "$(nvme list-ns "$CONTROLLER" 2>&1 | grep -vx "NVME Namespace List:")"
	exec {eviction}>&-
	mark
}

begin
mountpoint -q /sys/kernel/debug || mount -t debugfs none /sys/kernel/debug
check "a target and its host" target

refused "ftrace cannot be disabled" set_to $FTRACE 0
check "kprobes can" set_to $KPROBES 0
hooks_work "then"
set_to $FTRACE 1

check "the module is loaded while kprobes are disabled" eval "rmmod $MODULE && modprobe $MODULE"
echo 'nvmet_*' >"$TRACING/set_ftrace_filter"
check "nvmet is traced" set_to "$TRACING/current_tracer" function
hooks_work "meanwhile"
set_to "$TRACING/current_tracer" nop
: >"$TRACING/set_ftrace_filter"
set_to $KPROBES 1

check "the module is unloaded" rmmod "$MODULE"
# Newer kernels do not let ftrace be disabled at all.
if [[ $(set_to $FTRACE 0 2>&1) != *"not supported"* ]]; then
	same "without the module ftrace can be disabled" 0 "$(cat $FTRACE)"
	refused "then the module is not loaded" modprobe "$MODULE"
	check "and the log says why" logged "and that kernel.ftrace_enabled is 1"
	set_to $FTRACE 1
fi
check "with ftrace it is" modprobe "$MODULE"

read_model
read_model
refused "a subsystem of dnvme keeps the module loaded" rmmod "$MODULE"
same "and the parameter says so" Y "$(cat $PINNED)"
check "the administrator can override that" eval "set_to $PINNED N && rmmod $MODULE"
modprobe "$MODULE"
read_model
same "the next probe pins the module again" Y "$(cat $PINNED)"
remove_target
same "until the subsystem is removed" N "$(cat $PINNED)"
MODEL=other check "a subsystem of other software" target /dev/nullb0
read_model
same "does not pin it" N "$(cat $PINNED)"
end
