#!/bin/sh
# Redis 8.6.0 and 8.8.0 encode a listpack element of 16,378 bytes differently, and 8.8.0 refuses the older payload.
#
# An element ends with its own length, for walking backwards. For a length of 16,383, which is these bytes and a header
# of five, the older release writes three bytes and the newer one two. Elements one byte shorter or longer are fine.
#
# The output seen stands at the end; the script fails if it changes. Needs Linux on x86-64.
set -eu
dir=$(mktemp -d)
pids=
trap 'kill $pids; wait; rm -rf "$dir"' EXIT
cd "$dir"
for version in 8.6.0 8.8.0; do
	micromamba create --yes --quiet --prefix "$dir/env$version" --override-channels --channel conda-forge \
		redis-server=$version
	"env$version/bin/redis-server" --port 0 --unixsocket $version --save "" --logfile $version.log \
		--sanitize-dump-payload yes &
	pids="$pids $!"
	until grep -qsi "ready to accept" $version.log; do kill -0 $!; sleep 0.1; done
done
on() { socket=$1; shift; env8.8.0/bin/redis-cli -s "$socket" "$@"; }

for size in 16377 16378 16379; do
	head -c $size /dev/zero | tr '\0' x | on 8.6.0 -x XADD s$size 1 f >/dev/null
	echo "$size bytes: $(on 8.6.0 -D "" --raw DUMP s$size | on 8.8.0 -x RESTORE s$size 0)"
done | tee seen

diff - seen <<'END'
16377 bytes: OK
16378 bytes: ERR Bad data format
16379 bytes: OK
END
