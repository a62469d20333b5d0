# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
#
# What steps share: a way to count their own tests, and which kernel runs what.

root=$(readlink -f "$(dirname "${BASH_SOURCE[0]}")/../../..")
cd "$root" || exit 1
passed=0
failed=0

# Numbers of the selftests, and names of the cluster tests, that `make check` runs on 6.1 only: what
# may differ between kernels. `make soak` runs all on both. And those that need nodes with different ones.
# shellcheck disable=SC2034 # for the steps that run them
{
	selftests_for_6_1="05 07 11 14 16 30 37 40 43"
	# On neither: they take long, and no negative run stands on them.
	selftests_for_soak="01-table-errors 03-reconnect 23-races 31-log-ext4 31-answers 32-gone 33-two-heads
		36-mend 39-failback"
	cluster_cases_for_6_1=(VolumeTest.test_power_cut MirrorTest)
	cluster_cases_for_mixed=(KernelsTest)
	# Steps of their own, beside the others'.
	cluster_cases_for_combinations=(CombinationsTest)
	cluster_cases_for_failover=(test_activation test_caches test_failover test_faults.Faults test_fronts
		test_handover test_invitation test_lasting test_lease test_missed test_move test_only_member
		test_orphans test_partition test_unfenced)
}

# Runs a command as a test with a name.
try() {
	local name=$1
	shift
	if "$@"; then
		passed=$((passed + 1)) && echo "ok $name"
	else
		failed=$((failed + 1)) && echo "not ok $name"
	fi
}

# What a test-only module can lack.
# shellcheck disable=SC2034 # for the steps that build them
protections=$(sed -n 's/^breaks := //p' kernel/Makefile)

# with_ccache COMMAND...: a fresh tree in the same place compiles nothing again.
with_ccache() {
	PATH=/usr/lib/ccache:$PATH "$@"
}

# build_modules KDIR [PROTECTION]: the modules for a kernel, without one protection if it is named. The
# compiler's warnings are errors already; modpost's are not.
build_modules() {
	local output status
	output=$(with_ccache make -C kernel -j"$(nproc)" modules KDIR="$1" KCFLAGS=-Werror \
		DNVME_BREAK="${2:-}" 2>&1)
	status=$?
	echo "$output"
	[ "$status" -eq 0 ] && ! grep -v '^make' <<<"$output" | grep -qi 'warning:'
}

# The last line of a step, and its status.
finish() {
	echo "$passed passed, $failed failed, 0 skipped"
	[ "$failed" -eq 0 ]
	exit
}
