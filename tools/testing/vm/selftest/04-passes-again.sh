#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# Runs after the guest was rebooted.

echo "KTAP version 1"
echo "1..1"
if dmsetup ls | grep forgotten; then
	echo "not ok 1 nothing is left"
	exit 1
fi
echo "ok 1 nothing is left"
