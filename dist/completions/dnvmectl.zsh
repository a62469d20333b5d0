#compdef dnvmectl
# SPDX-License-Identifier: Apache-2.0
#
# Zsh completion for dnvmectl, installed as /usr/share/zsh/*/_dnvmectl.
# The candidates come from the bash completion, so that both shells offer the same.

local script=${${(%):-%x}:h:h:h}/bash-completion/completions/dnvmectl
local -a candidates
candidates=($(bash -c '
	source "$0"
	COMP_WORDS=("$@") COMP_CWORD=$(($# - 1))
	_dnvmectl
	printf "%s\n" "${COMPREPLY[@]}"' $script "${(@Q)words[1,CURRENT-1]}" "${(Q)PREFIX}"))

# Only file names contain a slash.
if [[ $candidates == */* ]]; then
	_files
else
	compadd -a candidates
fi
