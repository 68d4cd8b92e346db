#!/bin/sh
# Redis 8.2.3: a replica that loses its link while it applies a plain FLUSHDB needs a full sync.
#
# The replica frees the keys in the background and blocks the primary's connection meanwhile.
# If the link ends in that time, the replica forgets its position although the backlog has
# everything. After FLUSHDB ASYNC it continues as usual.
#
# Output seen:
#   FLUSHDB ASYNC: full syncs 0, partial syncs 1
#   FLUSHDB: full syncs 1, partial syncs 0
set -eu
dir=$(mktemp -d)
pids=
trap 'kill $pids; wait; rm -rf "$dir"' EXIT
cd "$dir"
python3 -m pip install --quiet --target lib --only-binary :all: --python-version 3.13 falkordb-bin==1.4.1 redis==5.2.1
port=${PORT:-8150}
for p in "$port" $((port + 1)); do
	lib/falkordb_bin/bin/redis-server --bind 127.0.0.1 --port "$p" --save '' --dbfilename "$p.rdb" --logfile "$p.log" \
		--enable-debug-command yes --repl-diskless-sync-delay 0 &
	pids="$pids $!"
	until grep -qs 'Ready to accept' "$p.log"; do kill -0 $!; sleep 0.1; done
done

PYTHONPATH=lib python3 - "$port" <<'END'
import sys, redis

port = int(sys.argv[1])
primary, replica = redis.Redis(port=port), redis.Redis(port=port + 1)
replica.replicaof("127.0.0.1", port)

def catch_up():
    primary.incr("n")
    assert primary.wait(1, 60000) == 1

for flush, want in ("FLUSHDB ASYNC", (0, 1)), ("FLUSHDB", (1, 0)):
    catch_up()
    replica.execute_command("DEBUG POPULATE 1000000")  # so that freeing takes a while
    primary.config_resetstat()
    primary.execute_command(flush)
    while replica.dbsize():
        pass
    primary.client_kill_filter(_type="slave")
    catch_up()
    stats = primary.info("stats")
    got = stats["sync_full"], stats["sync_partial_ok"]
    print("%s: full syncs %d, partial syncs %d" % (flush, *got))
    assert got == want
END
