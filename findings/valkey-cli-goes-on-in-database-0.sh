#!/bin/sh
# valkey-cli 9.1.0: if the database of -n does not exist, the command runs in database 0.
#
# The tool prints that SELECT failed, sends the command anyway, and exits with status 0, even
# with -e. So "-n 16 FLUSHDB" empties database 0. Modes such as --scan stop instead.
#
# Output seen:
#   SELECT 16 failed: ERR DB index is out of range
#   OK
#   keys left in database 0: 0
set -eu
dir=$(mktemp -d)
pid=
trap 'kill $pid; wait; rm -rf "$dir"' EXIT
cd "$dir"
micromamba create --yes --quiet --prefix "$dir/env" --override-channels --channel conda-forge valkey-server=9.1.0
env/bin/valkey-server --port 0 --unixsocket socket --save '' --logfile log &
pid=$!
until grep -qs 'Ready to accept' log; do kill -0 $pid; sleep 0.1; done

cli() { env/bin/valkey-cli -s socket -e "$@"; }
cli SET k v >/dev/null
cli -n 16 FLUSHDB
left=$(cli DBSIZE)
echo "keys left in database 0: $left"
[ "$left" = 0 ]
