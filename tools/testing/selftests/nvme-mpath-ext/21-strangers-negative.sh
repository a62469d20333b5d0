#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# With a module that trusts every connection, the test of strangers must fail.

HERE=$(dirname "$(readlink -f "$0")")
# shellcheck source=tools/testing/selftests/negative.sh
. "$HERE/../negative.sh"

# Some of the conditions that it waits for never occur.
export DNVME_WAIT_LIMIT=5

begin_negative
MAY_SKIP=1 must_fail nvmet-mpath-ext authentication "$HERE/20-strangers.sh" \
	"a stranger does not end the host's connection" \
	"not ok [0-9]* a flood at nqn.2014-08.org.nvmexpress.discovery does not lock the host out"
end_negative
