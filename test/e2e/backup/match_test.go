package backup

import (
	"strconv"
	"testing"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

func TestMatchTouchesNoOtherKeys(test *testing.T) {
	t := newTool(test)
	n := fill(harness.Sigrun.Start(t), classicData, sigrunData, []string{
		"MSET order:1 paid order:2 paid order:3 paid gone 1", "PEXPIREAT order:1 4000000000000", "MOVE order:3 4",
	})
	t.backup(n.Addr).ends(0, "")
	restore := func(args ...string) *process {
		return t.restore(append(args, "--target", n.Addr, "--match", "order:*")...)
	}
	for _, line := range []string{"DEL gone", "SET order:4 new", "FUNCTION FLUSH", "APPEND {a}string more"} {
		n.Run("%s", line)
	}
	want := n.Digest()

	for _, line := range []string{"SELECT 4", "FLUSHDB", "SELECT 0", "DEL order:1"} {
		n.Run("%s", line)
	}
	restore().endsWith("Restored 2 keys matching", "kept 1 key")
	n.Expect(":4000000000000", "PEXPIRETIME", "order:1")

	n.Run("DEL order:1")
	n.Run("SET order:2 shipped")
	restore().ends(1, `such as "order:2"`)
	n.Expect(":0", "EXISTS", "order:1")
	restore("--keep-existing").endsWith("Restored 1 key")
	n.Expect("$7\r\nshipped", "GET", "order:2")
	restore("--replace").endsWith("Restored 3 keys")
	n.Expect("*0", "FUNCTION", "LIST")
	if got := n.Digest(); got != want {
		t.Errorf("got the digest %s, want %s", got, want)
	}

	restore("--match", "oder:*", "--replace").ends(1, "there are no keys")
	t.restore("--target", n.Addr, "--match", "", "--replace").ends(1, "there are no keys")
	if testkit.HasCommand("TS.INFO") {
		restore("--match", "{a}sums", "--replace").ends(1, "would delete its compaction rule")
		restore("--match", "{a}sums", "--match", "{a}raw", "--replace").endsWith("Restored 5 keys")
	}
	t.restore("--dir", t.TempDir(), "--match", "order:*").ends(2, "need --target")
	t.restore("--target", n.Addr, "--slots", strconv.Itoa(hashslot.Slot([]byte("gone")))).endsWith("Restored 1 key")
}

func TestMatchKeepsAKeyThatIsWrittenMeanwhile(test *testing.T) {
	t := newTool(test)
	n := fill(harness.Sigrun.Start(t), []string{"SET k old"})
	t.backup(n.Addr).ends(0, "")
	n.Run("DEL k")
	gate := newGate(t, n.Addr, "RESTORE\r\n$1\r\nk\r\n")
	p := t.restore("--target", gate.Addr, "--match", "k", "--keep-existing")
	gate.await()
	n.Run("SET k new")
	gate.open()
	p.ends(0, "")
	n.Expect("$3\r\nnew", "GET", "k")
}

func TestMatchEvictsNothing(test *testing.T) {
	testkit.Slow(test)
	t := newTool(test)
	n := harness.Sigrun.Start(t, "maxmemory-policy allkeys-random")
	addNoise(n, 24)
	t.backup(n.Addr).ends(0, "")
	n.Run("SWAPDB 0 1")
	n.Run("CONFIG SET maxmemory %d", n.Number("used_memory")+12<<20)
	t.restore("--target", n.Addr, "--match", "*").ends(1, "Nothing has changed")
	t.restore("--target", n.Addr, "--match", "1").endsWith("Restored 1 key")
	n.ExpectNumber("evicted_keys", 0)
}

func TestMatchInAClusterWithOtherShards(test *testing.T) {
	testkit.Slow(test)
	t := newTool(test)
	s := startCoordinator(t)
	s.Add(1)
	t.backup(s.Coordinator().Addr).ends(0, "")
	s.Coordinator().Run("QUORUM SHARD PAUSE 0")
	s.Add(2)
	for i := range 100 {
		s.Do("DEL", "still:"+strconv.Itoa(i))
	}
	t.restore("--target", s.Leader(2).Addr, "--match", "still:??").endsWith("Restored 90 keys")
	if got := s.Keys(); got != stillKeys-10 {
		t.Errorf("the cluster has %d keys, want %d", got, stillKeys-10)
	}
}
