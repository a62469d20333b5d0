# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
#
# Access to any suite of Debian's archive, whichever release this machine runs. Each suite has a
# private apt state in the cache. The machine's apt configuration provides the mirror and the proxy,
# and is not changed. Source lib.sh first.
#
# On another distribution, DNVME_MIRROR and DNVME_SECURITY_MIRROR name the mirrors.

: "${cache:?}"
keyring=/usr/share/keyrings/debian-archive-keyring.gpg

# mirror LABEL VARIABLE: the URI of the archive with this label, unless the variable overrides it.
mirror() {
	local uri=${!2:-}
	# shellcheck disable=SC2016 # a field of apt
	[ -n "$uri" ] ||
		uri=$(apt-get indextargets --format '$(REPO_URI)' 'Origin: Debian' "Label: $1" | sed -n 1p)
	[ -n "$uri" ] || fail "apt knows no mirror of the archive '$1'. On Debian, add it to the" \
		"sources and run apt-get update. Elsewhere, set $2 to the URL of a mirror."
	echo "$uri"
}

# sources SUITE: its lines for sources.list.
sources() {
	local main security
	if ! type apt-get dpkg-deb >/dev/null 2>&1 || [ ! -e "$keyring" ]; then
		fail "cannot download from Debian's archive: install apt, dpkg and $keyring"
	fi
	main=$(mirror Debian DNVME_MIRROR) || exit
	echo "deb [signed-by=$keyring] $main $1 main"
	[[ $1 != *-backports ]] || return 0
	security=$(mirror Debian-Security DNVME_SECURITY_MIRROR) || exit
	echo "deb [signed-by=$keyring] $main $1-updates main"
	echo "deb [signed-by=$keyring] $security $1-security main"
}

# use_suite SUITE [ARCHITECTURE]: selects the state that suite_apt uses. Its package lists are
# refreshed whenever the machine's own have been, and those of backports every hour.
use_suite() {
	apt_state=$cache/apt/$1-${2:-amd64}
	mkdir -p "$apt_state/lists/partial"
	(
		flock 9
		local stamp=$apt_state/updated
		[[ $1 != *-backports ]] || find "$apt_state" -maxdepth 1 -name updated -mmin +60 -delete
		[ ! -e "$stamp" ] || [ /var/lib/apt/lists -nt "$stamp" ] || exit 0
		sources "$1" >"$apt_state/sources.list"
		cat >"$apt_state/apt.conf" <<-END
			#clear APT::Architectures;
			#clear APT::Update;
			APT::Architecture "${2:-amd64}";
			APT::Default-Release "";
			APT::Sandbox::User "$(id -un)";
			Acquire::Languages "none";
			Dir::Cache "$apt_state";
			Dir::Cache::pkgcache "pkgcache.bin";
			Dir::Etc::SourceList "$apt_state/sources.list";
			Dir::Etc::SourceParts "/dev/null";
			Dir::Etc::Preferences "/dev/null";
			Dir::Etc::PreferencesParts "/dev/null";
			Dir::State::Lists "$apt_state/lists";
			Dir::State::status "/dev/null";
		END
		suite_apt get -qq --error-on=any update >&2 ||
			fail "cannot fetch the package lists of $1: check the network and $apt_state/sources.list"
		touch "$stamp"
	) 9>"$apt_state/update.lock"
}

# suite_apt get|cache ARGUMENT...: apt-get or apt-cache on the selected state.
suite_apt() {
	"apt-$1" -c "$apt_state/apt.conf" "${@:2}"
}
