# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
#
# Bash completion for dnvmectl, installed as /usr/share/bash-completion/completions/dnvmectl.
# The zsh completion also runs this file.

# Verbs of a noun.
_dnvmectl_verbs() {
	case $1 in
	node) echo "create add list show set maintenance drain rebalance check delete remove" ;;
	disk) echo "create add list show set replace delete remove" ;;
	volume) echo "create list show attach detach activate failover set rename resize revert flatten import export scrub repair check-pool delete" ;;
	snapshot) echo "create list show export import delete" ;;
	host) echo "setup create list show set secret connect disconnect service delete" ;;
	head) echo "create list show set delete" ;;
	path) echo "create list show set activate delete" ;;
	leg) echo "activate failover" ;;
	failover) echo "list show" ;;
	migration) echo "start list show cutover commit abort" ;;
	job) echo "list wait cancel" ;;
	cluster) echo "init token join members show feature-level rotate-key rotate-ca backup restore scan recover migrate-store" ;;
	credential) echo "create list revoke" ;;
	esac
}

_dnvmectl_head_settings="--activation-timeout-ms --queue-timeout-ms --max-tries --failover-interval-ms \
	--heartbeat-timeout-ms --failback --no-failback --failback-delay-ms --opcode --pr-key"
_dnvmectl_layout="--legs --redundancy --chunk --thin --include --exclude --anti-affinity --place --wait --dry-run"
_dnvmectl_new_legs="$_dnvmectl_layout --no-thin --rate"
_dnvmectl_new_volume="$_dnvmectl_layout --size --actives --mode --standbys --node --replicas --standby-nodes \
	--lease-ms --preallocate --encrypt --no-checksums --label --preferred-site --sector-size --rebuild-rate --tls"

# Prints the options of the command "NOUN VERB" and the global options.
_dnvmectl_options() {
	case $1 in
	node\ create | node\ add) echo "--portal --label --dry-run" ;;
	disk\ create | disk\ add) echo "--name --node --label --force --dry-run" ;;
	node\ set) echo "--label --remove-label --portal --add-portal --remove-portal --port-count \
		--move-busy-ports --force --dry-run" ;;
	disk\ set) echo "--label --remove-label --accept-old-contents --clear-errors --yes --dry-run" ;;
	node\ list | disk\ list | volume\ list | snapshot\ list) echo "--label" ;;
	snapshot\ create) echo "--label --dry-run" ;;
	snapshot\ export) echo "--since" ;;
	snapshot\ import) echo "--encrypt" ;;
	volume\ create) echo "--from --independent $_dnvmectl_new_volume" ;;
	volume\ import) echo "--subsystem --portal --nsid --keep-identity --device --image --format --rate \
		$_dnvmectl_new_volume" ;;
	volume\ export) echo "--format" ;;
	job\ list) echo "--all" ;;
	job\ cancel) echo "--dry-run" ;;
	migration\ start) echo "--all --to --name --encrypt --no-encrypt --standbys --node $_dnvmectl_new_legs" ;;
	migration\ cutover) echo "--all --dry-run" ;;
	migration\ commit | migration\ abort) echo "--all --force --yes --dry-run" ;;
	volume\ set) echo "--standbys --standby-nodes --controllers --label --remove-label \
		--preferred-site --no-preferred-site --rebuild-rate --no-rebuild-rate --tls --cancel-layout \
		--checksums $_dnvmectl_new_legs" ;;
	host\ secret) echo "--tls" ;;
	host\ setup) echo "--authenticate --no-authenticate --heads --no-service --root --dry-run" ;;
	host\ service) echo "--heads" ;;
	host\ create) echo "--nqn --authenticate --no-authenticate --digests --dry-run" ;;
	host\ set) echo "--authenticate --no-authenticate --rotate-secret --digests --no-digests --dry-run" ;;
	head\ create) echo "--identity --node --activation --policy $_dnvmectl_head_settings --dry-run" ;;
	head\ set) echo "$_dnvmectl_head_settings --dry-run" ;;
	path\ create) echo "--device --subsystem --portal --nsid --priority --dry-run" ;;
	path\ set) echo "--priority --dry-run" ;;
	path\ activate | volume\ rename) echo "--dry-run" ;;
	volume\ activate | volume\ failover | leg\ *) echo "--controller --force --force-stale --yes --dry-run" ;;
	volume\ resize) echo "--size --dry-run" ;;
	volume\ flatten) echo "--cancel $_dnvmectl_new_legs" ;;
	volume\ scrub) echo "--rate --every --cancel --wait --dry-run" ;;
	volume\ check-pool) echo "--repair --yes --dry-run" ;;
	volume\ repair) echo "--disk --parity --wait --yes --dry-run" ;;
	node\ maintenance) echo "--force --dry-run" ;;
	node\ check) echo "--role --portal --load" ;;
	node\ drain | node\ rebalance) echo "--cancel --dry-run" ;;
	disk\ replace) echo "--rebuild --dry-run" ;;
	events) echo "--follow --resume" ;;
	status) echo "--check" ;;
	top) echo "--interval --count" ;;
	support-bundle) echo "--file" ;;
	failover\ show) echo "--epoch" ;;
	host\ connect) echo "--all --secret-file --reconnect --dry-run" ;;
	host\ disconnect) echo "--all --dry-run" ;;
	cluster\ init | cluster\ join) echo "--address --port --portal --dry-run" ;;
	cluster\ token) echo "--ttl --node --dry-run" ;;
	credential\ create) echo "--role --host --ttl --renew --no-renew --file --dry-run" ;;
	credential\ revoke | cluster\ rotate-key | cluster\ rotate-ca | cluster\ feature-level) echo "--dry-run" ;;
	cluster\ backup) echo "--force" ;;
	cluster\ restore) echo "--force --dry-run" ;;
	cluster\ recover) echo "--cluster --force --yes --dry-run" ;;
	volume\ delete) echo "--yes --force --dry-run" ;;
	*\ delete | *\ remove | *\ migrate-store | volume\ revert) echo "--yes --dry-run" ;;
	volume\ attach) echo "--retries --exclusive --force-stale --yes --dry-run" ;;
	volume\ detach) echo "--force --dry-run" ;;
	esac
	echo "--help --version --output --no-headers --quiet --verbose --socket --context --timeout --request-id"
}

# Prints the names of all objects of one kind, or nothing if the daemon is unreachable.
_dnvmectl_names() {
	dnvmectl -q "$1" list --timeout 2 "${daemon[@]}" 2>/dev/null
}

_dnvmectl_volumes_and_snapshots() {
	_dnvmectl_names volume
	_dnvmectl_names snapshot
}

# Prints the names of the snapshots of one volume, without "VOLUME@".
_dnvmectl_snapshots_of() {
	local name
	for name in $(_dnvmectl_names snapshot); do
		[[ $name != "$1"@* ]] || echo "${name#*@}"
	done
}

# Prints the candidates for an argument. $1 is "NOUN VERB"; $2 is the argument's index, from 0.
_dnvmectl_arguments() {
	case "$1 $2" in
	*\ attach\ 0 | *\ detach\ 0 | snapshot\ list\ *) _dnvmectl_volumes_and_snapshots ;;
	snapshot\ create\ 0) compgen -P "${current%"${current##*,}"}" -W "$(_dnvmectl_names volume)" ;;
	snapshot\ export\ 0) _dnvmectl_names snapshot ;;
	snapshot\ import\ 0) _dnvmectl_names volume ;;
	snapshot\ export\ 1 | snapshot\ import\ 1 | volume\ export\ 1) compgen -f -- "$current" ;;
	volume\ export\ 0) _dnvmectl_volumes_and_snapshots ;;
	migration\ list\ *) ;;
	migration\ *\ 0) _dnvmectl_names volume ;;
	cluster\ scan\ 0 | cluster\ recover\ *) compgen -f -- "$current" ;;
	volume\ revert\ 1) _dnvmectl_snapshots_of "${words[2]}" ;;
	volume\ revert\ 0 | volume\ activate\ 0 | volume\ rename\ 0 | volume\ resize\ 0 | \
		volume\ flatten\ 0 | volume\ scrub\ 0 | volume\ repair\ 0 | volume\ check-pool\ 0 | \
		volume\ failover\ 0 | failover\ show\ 0 | failover\ list\ *) _dnvmectl_names volume ;;
	*\ attach\ 1 | *\ detach\ 1 | host\ secret\ 0) _dnvmectl_names host ;;
	node\ maintenance\ 0 | node\ drain\ 0 | node\ rebalance\ 0) _dnvmectl_names node ;;
	node\ maintenance\ 1) echo "on off" ;;
	cluster\ feature-level\ 0) echo "hold release" ;;
	disk\ replace\ [01]) _dnvmectl_names disk ;;
	path\ list\ * | path\ *\ 0) _dnvmectl_names head ;;
	path\ create\ 1) ;;
	path\ *\ 1) _dnvmectl_names path ;;
	host\ connect\ * | host\ disconnect\ *) _dnvmectl_volumes_and_snapshots ;;
	cluster\ show\ * | job\ list\ * | credential\ list\ *) ;;
	job\ wait\ 0 | job\ cancel\ 0) _dnvmectl_names job ;;
	credential\ revoke\ 0) _dnvmectl_names credential ;;
	cluster\ backup\ 0 | cluster\ restore\ 0 | cluster\ migrate-store\ 0) compgen -f -- "$current" ;;
	*\ show\ 0 | *\ set\ 0 | *\ delete\ 0 | *\ remove\ 0 | *\ list\ *) _dnvmectl_names "${1%% *}" ;;
	disk\ create\ 0 | disk\ add\ 0) compgen -f -- "$current" ;;
	esac
}

# Prints the candidates for the value of an option.
_dnvmectl_values() {
	case $1 in
	-o | --output) echo "table json" ;;
	--redundancy) echo "none raid1 raid5 raid6 raid10" ;;
	--activation) echo "none nvme reservation" ;;
	--policy) echo "active-standby round-robin" ;;
	--mode) echo "active-standby active-active host-mirrored" ;;
	--tls) echo "hosts nodes all none" ;;
	--format) echo "raw qcow2" ;;
	--retries) echo "ask at-once" ;;
	--role) [ "${words[0]-}" = credential ] && echo "admin operator viewer host" || echo "node host" ;;
	--host) _dnvmectl_names host ;;
	--node) _dnvmectl_names node ;;
	--from) _dnvmectl_volumes_and_snapshots ;;
	--since) _dnvmectl_names snapshot ;;
	--disk) _dnvmectl_names disk ;;
	--socket | --context | --file | --secret-file | --device | --image | --to) compgen -f -- "$current" ;;
	esac
}

_dnvmectl_takes_value() {
	case $1 in
	--tls) [ "${words[0]-}" = volume ] && return 0 || return 1 ;;
	--request-id | --resume | --image | --format | --to | --cluster) return 0 ;;
	-o | --output | --socket | --timeout | --portal | --label | --name | --node | --size | --legs | \
		--redundancy | --chunk | --actives | --mode | --standbys | --standby-nodes | --controller | \
		--controllers | --replicas | --retries | --nqn | --identity | --activation | \
		--policy | --activation-timeout-ms | --queue-timeout-ms | --max-tries | \
		--failover-interval-ms | --heartbeat-timeout-ms | --failback-delay-ms | --opcode | --pr-key | \
		--device | --subsystem | --nsid | --priority | --remove-label | --include | --exclude | \
		--anti-affinity | --preferred-site | --place | --lease-ms | --sector-size | --epoch | \
		--add-portal | --remove-portal | --role | --context | --address | --port | --ttl | --host | --file | \
		--secret-file | --rebuild-rate | --rate | --every | --disk | --from | --interval | --count | --since) return 0 ;;
	esac
	return 1
}

_dnvmectl() {
	local current=${COMP_WORDS[COMP_CWORD]} previous=${COMP_WORDS[COMP_CWORD - 1]}
	local -a words=() daemon=()
	local i word offered
	for ((i = 1; i < COMP_CWORD; i++)); do
		word=${COMP_WORDS[i]}
		if _dnvmectl_takes_value "$word"; then
			i=$((i + 1))
			[[ $word != --socket && $word != --context ]] || daemon=("$word" "${COMP_WORDS[i]/#\~\//${HOME-}/}")
		elif [[ $word != -* ]]; then
			words+=("$word")
		fi
	done
	if _dnvmectl_takes_value "$previous"; then
		offered=$(_dnvmectl_values "$previous")
	elif [[ $current == -* ]]; then
		offered=$(_dnvmectl_options "${words[*]:0:2}")
	else
		case ${#words[@]} in
		0) offered="node disk volume snapshot host head path leg failover migration job cluster credential status events top metrics support-bundle info" ;;
		1) offered=$(_dnvmectl_verbs "${words[0]}") ;;
		*) offered=$(_dnvmectl_arguments "${words[*]:0:2}" $((${#words[@]} - 2))) ;;
		esac
	fi
	mapfile -t COMPREPLY < <(compgen -W "$offered" -- "$current")
	# Only file names contain a slash. This option continues into a directory.
	[[ ${COMPREPLY[*]} != */* ]] || compopt -o filenames 2>/dev/null || true
}

complete -F _dnvmectl dnvmectl
