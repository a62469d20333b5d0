# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
#
# What the scripts of this folder share.

# Read by the scripts that source this.
# shellcheck disable=SC2034
cache=${DNVME_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/dnvme}

say() {
	echo "setup: $*"
}

fail() {
	echo "setup: error: $*" >&2
	exit 1
}

# Prints this machine's distribution and its version, such as debian-13.
distribution() {
	# shellcheck source=/dev/null
	(. "${DNVME_OS_RELEASE:-/etc/os-release}" && echo "${ID:-}-${VERSION_ID:-}")
}

# listed_packages [FILE]: prints the packages of the file or of packages.txt, one a line.
listed_packages() {
	sed -e 's/#.*//' -e 's/[[:space:]]*$//' -e '/^$/d' "${1:-$(dirname "${BASH_SOURCE[0]}")/packages.txt}" |
		LC_ALL=C sort -u
}
