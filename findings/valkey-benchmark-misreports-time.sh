#!/bin/sh
# valkey-benchmark 9.1.0 misreports time in two ways, without a warning. It records every
# latency above 3 seconds as 3 seconds, also as the maximum. And with --threads (so also with
# --cluster) a test ends only at a 250 ms timer, so short runs show a fraction of the throughput.
#
# The output seen stands at the end; the script fails if it changes. Needs Linux on x86-64,
# micromamba, and a machine that is not overloaded.
set -eu
dir=$(mktemp -d)
pid=
trap '[ -z "$pid" ] || { kill "$pid"; wait "$pid"; }; rm -rf "$dir"' EXIT
cd "$dir"
micromamba create --yes --quiet --prefix "$dir/env" --override-channels --channel conda-forge valkey-server=9.1.0 >/dev/null
env/bin/valkey-server --port 0 --unixsocket sock --save '' >log &
pid=$!
until [ -S sock ]; do kill -0 "$pid"; sleep 0.1; done

benchmark() { env/bin/valkey-benchmark -s sock --csv "$@" | tail -n 1 | tr -d '"'; }
{
	benchmark -c 1 -n 1 blpop nothing 5 | awk -F, '{ printf "a wait of 5 s: max latency %.1f s\n", $8 / 1000 }'
	for threads in 0 2; do
		benchmark -c 2 -n 2000 -t get --threads $threads |
			awk -F, -v n=$threads '{ printf "2000 GETs, --threads %d: %s\n", n, (2000 / $2 < 0.24 ? "under 250 ms" : "250 ms or more") }'
	done
} | tee seen

diff - seen <<'END'
a wait of 5 s: max latency 3.0 s
2000 GETs, --threads 0: under 250 ms
2000 GETs, --threads 2: 250 ms or more
END
