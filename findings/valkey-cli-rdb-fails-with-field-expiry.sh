#!/bin/sh
# Valkey 9.1.0: "valkey-cli --rdb", the usual way to take a backup, gets a file of version 11
# from a server of its own release. Once one hash field has an expiry, which that version
# cannot hold, the backup fails.
#
# The output seen stands at the end; the script fails if it changes. Needs micromamba.
set -eu
dir=$(mktemp -d)
pid=
trap '[ -z "$pid" ] || { kill "$pid"; wait "$pid"; }; rm -rf "$dir"' EXIT
cd "$dir"
micromamba create --quiet --yes --prefix "$dir/env" --channel conda-forge valkey-server=9.1.0 >/dev/null
env/bin/valkey-server --port 0 --unixsocket sock --save '' --repl-diskless-sync-delay 0 >log &
pid=$!
until [ -S sock ]; do kill -0 "$pid"; sleep 0.1; done

cli() { env/bin/valkey-cli -s sock "$@" >/dev/null 2>&1; }
{
	cli hset h f v
	cli --rdb first.rdb && echo "backup: $(head -c 9 first.rdb)"
	cli hexpire h 1000 fields 1 f
	cli --rdb second.rdb || echo "backup: exit code $?"
	grep -o "Can't store.*" log
} | tee seen

diff - seen <<'END'
backup: REDIS0011
backup: exit code 1
Can't store key 'h' (db 0) in RDB version 11
END
