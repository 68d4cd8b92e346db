#!/bin/sh
# valkey-cli 9.1.0: with --cluster-use-atomic-slot-migration, the keyword SLOTSRANGE goes out with a
# zero byte at its end. Valkey takes it, so a proxy or a compatible server has to take it too.
#
# Output seen:
#   "MIGRATESLOTS","SLOTSRANGE\x00"
set -eu
dir=$(mktemp -d)
pids=
trap 'kill $pids; wait; rm -rf "$dir"' EXIT
cd "$dir"
micromamba create --yes --quiet --prefix "$dir/env" --override-channels --channel conda-forge valkey-server=9.1.0

cli=env/bin/valkey-cli
for port in 7391 7392; do
	env/bin/valkey-server --bind 127.0.0.1 --port $port --cluster-enabled yes --cluster-config-file $port.conf \
		--save '' --slowlog-log-slower-than 0 --logfile $port.log &
	pids="$pids $!"
	until grep -qsi 'ready to accept' $port.log; do kill -0 $!; sleep 0.1; done
done
$cli --cluster create 127.0.0.1:7391 127.0.0.1:7392 --cluster-yes >/dev/null
$cli --cluster reshard 127.0.0.1:7391 --cluster-from all --cluster-to "$($cli -p 7392 CLUSTER MYID)" --cluster-slots 1 \
	--cluster-yes --cluster-use-atomic-slot-migration >/dev/null
$cli -p 7391 --csv SLOWLOG GET 128 | grep -oF '"MIGRATESLOTS","SLOTSRANGE\x00"'
