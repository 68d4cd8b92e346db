#!/bin/sh
# Redis 8.8.0: a VADD that updates an element is not written to the AOF.
#
# The server accepts the new vector and attributes and serves them. After a clean restart with
# appendfsync always, the element has its first vector and attributes again.
#
# Output seen:
#   before the restart: 0 1 new
#   after the restart: 1 0 old
set -eu
dir=$(mktemp -d)
pid=
trap 'kill $pid; wait; rm -rf "$dir"' EXIT
cd "$dir"
micromamba create --yes --quiet --prefix "$dir/env" --override-channels --channel conda-forge redis-server=8.8.0

cli() { env/bin/redis-cli -s socket "$@"; }
start() {
	env/bin/redis-server --port 0 --unixsocket socket --appendonly yes --appendfsync always --logfile "$1" &
	pid=$!
	until grep -qsi 'ready to accept' "$1"; do kill -0 $pid; sleep 0.1; done
}
expect() {
	got=$({ cli VEMB v a; cli VGETATTR v a; } | xargs)
	echo "$1 the restart: $got"
	[ "$got" = "$2" ]
}

start first.log
cli VADD v VALUES 2 1 0 a SETATTR '"old"' >/dev/null
cli VADD v VALUES 2 0 1 a SETATTR '"new"' >/dev/null
expect before '0 1 new'
kill $pid
wait
start second.log
expect after '1 0 old'
