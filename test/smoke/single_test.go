package smoke

import (
	"path/filepath"
	"strconv"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness/workload"
)

func TestKillLosesNoWrite(t *testing.T) {
	t.Parallel()
	n := sigrun.Start(t, "appendonly yes", "appendfsync always")
	load := workload.New(t)
	load.Write(n)
	load.During(n, n.Kill)
	n.Restart()
	if lost := load.Lost(n); lost > 0 {
		t.Errorf("%d acknowledged batches are lost", lost)
	}
}

func TestRestartFromAOF(t *testing.T) {
	t.Parallel()
	n := sigrun.Start(t, "appendonly yes")
	digest := fill(n)
	restart := func() {
		n.Kill()
		run(t, "are valid", "check-aof %v", filepath.Join(n.Process.Dir, "appendonlydir", "appendonly.aof.manifest"))
		n.Restart()
		expectData(n, digest)
	}
	restart()
	for _, preamble := range []string{"no", "yes"} {
		n.Do("CONFIG", "SET", "aof-use-rdb-preamble", preamble)
		n.Do("BGREWRITEAOF")
		n.AwaitSaves()
		restart()
	}
}

func TestRestartFromRDB(t *testing.T) {
	t.Parallel()
	n := sigrun.StartWithFile(t, "maxmemory 1gb\nuser ann on >secret ~* +@read\nlist-compress-depth 1")
	digest := fill(n)
	n.Run("CONFIG SET timeout 1234")
	n.Run("CONFIG REWRITE")
	n.Do("BGSAVE")
	n.AwaitSaves()
	n.Kill()

	file := filepath.Join(n.Process.Dir, "dump.rdb")
	run(t, "RDB looks OK", "check-rdb %v", file)
	for _, format := range []string{"table", "info", "csv", "json"} {
		run(t, "zset", "check-rdb %v --stats --biggest 3 --format %v", file, format)
	}
	n.Restart()
	expectData(n, digest)
	n.AwaitReply("CONFIG GET timeout", "1234")
	n.Do("AUTH", "ann", "secret")
}

func TestTier(t *testing.T) {
	t.Parallel()
	const values = 400 // 40 MB in all
	noise := testkit.Noise(1, 100_000)
	n := sigrun.Start(t, "maxmemory 32mb", "tier-dir tier", "tier-min-value-size 1", "tier-timeout 600000")
	digest := fill(n)
	for i := range values {
		n.Do("SET", strconv.Itoa(i), noise[i:])
	}
	n.Run("DEBUG TIER COLD")
	n.Shutdown("SAVE")

	n.Restart()
	n.Expect(":1", "DEBUG", "TIER", "ISCOLD", "0")
	for i := range values {
		if n.Do("GETDEL", strconv.Itoa(i)).Text != noise[i:] {
			t.Fatalf("value %d has changed", i)
		}
	}
	expectData(n, digest)
}
