package migrate

import (
	"fmt"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// These tests are about a target whose databases have their own memory.

func TestOnlyTheRoomOfTheDatabaseCounts(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	from := peer(t)
	to := configured(t, harness.Sigrun, "maxmemory 200mb", "database-maxmemory 1 1mb 3 1mb 4 20mb",
		"database-maxmemory-policy 1 allkeys-lru", "value-compression no")
	do(t, from, "DEBUG POPULATE 3000 key 1000")
	m := intoDatabase(t, from, to)
	m.fails(t, "(database 3) would need")

	m.Selection.TargetDB = 4
	m.onAsk = func() {
		do(t, to, `SELECT 1; EVAL "for i = 1, 900 do redis.call('SETRANGE', i, 1000, 1) end" 0`)
		harness.Await(t, "the neighbour's evictions", func() bool {
			do(t, to, "SELECT 1; APPEND filler "+fmt.Sprintf("%01000d", 0))
			return to.Info()["evicted_keys"] != "0"
		})
	}
	m.succeeds(t)
}

func TestLimitIsNotTakenFromTheNeighbours(t *testing.T) {
	t.Parallel()
	from := configured(t, oldKind, "maxmemory 36mb", "maxmemory-policy allkeys-lru")
	to := configured(t, harness.Sigrun, "maxmemory 50mb", "value-compression no")
	do(t, from, "SET k v")
	do(t, to, "SETRANGE large 16000000 x")
	contains(t, moveNow(t, 2, from.Addr, to.Addr+"/3", "--copy-settings"),
		"too little for the target's other databases", `--accept "eviction-policy"`)
}
