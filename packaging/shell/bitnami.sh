# shellcheck shell=bash
# With Sentinel, the scripts of Bitnami's chart call these functions, and expect the image to define them.

# The callers capture standard output.
info() { echo "$*" >&2; }
warn() { info "warning: $*"; }
error() { info "error: $*"; }
debug() { ! is_boolean_yes "${BITNAMI_DEBUG:-}" || info "$*"; }

is_boolean_yes() { [[ ${1,,} == @(1|yes|true) ]]; }

# retry_while COMMAND TRIES SECONDS repeats the command until it succeeds.
retry_while() {
	local words left=$2
	read -ra words <<<"$1"
	until "${words[@]}"; do
		((--left > 0)) || return 1
		sleep "$3"
	done
}

# replace_in_file FILE REGEXP TEXT
replace_in_file() { sed -Ei $'s\a'"$2"$'\a'"$3"$'\ag' "$1"; }
