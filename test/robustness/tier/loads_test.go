package tier

import (
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"sigrun/internal/net/resp"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/testkit"
)

// These tests cover the places that load a cold value after the executor has prepared the command's keys.

func TestFailedLoadChangesNothing(t *testing.T) {
	t.Parallel()
	testkit.NeedModule(t, "search")
	for _, line := range []string{
		"SORT l BY w*", "SORT l BY h*->f STORE l", "SORT_RO l GET # GET w*", "SORT l GET h*->f STORE l",
		"RENAME h1 doc:old", "RENAMENX h1 doc:new", "MOVE other:1 1", "DEBUG HTSTATS-KEY h1",
		"EVAL return(redis.call('APPEND',redis.call('ECHO','w1'),'0')) 0",
	} {
		t.Run(line, func(t *testing.T) {
			n := start(t, "tier-min-value-size 1", "maxmemory 64mb")
			n.doAll("FT.CREATE a PREFIX 1 other: SCHEMA f TEXT", "SWAPDB 0 1",
				"FT.CREATE b PREFIX 1 doc: SCHEMA f TEXT",
				"SET w1 1.5", "HSET h1 f 2 g "+long, "HSET other:1 f 3", "HSET doc:old f 4", "DEBUG TIER COLD",
				"RPUSH l 0 1")
			before := n.digest()
			n.fail(badReads["error"], vfs.OpRead)
			n.expect(line, "IOERR")
			n.heal()
			n.expectDigest(before)
			n.do(line)
			n.expectInfo("sigrun_contained_panics", 0)
		})
	}
}

func (n *node) doAll(lines ...string) {
	n.t.Helper()
	for _, line := range lines {
		n.do(line)
	}
}

func (n *node) expectDigest(want string) {
	n.t.Helper()
	if got := n.digest(); got != want {
		n.t.Errorf("got the digest %s, want %s", got, want)
	}
}

func expectIOError(t *testing.T, c *testkit.Client) {
	t.Helper()
	if r, err := c.Receive(); !strings.HasPrefix(r.Text, "IOERR") {
		t.Errorf("got %s, error %v, want IOERR", testkit.Show(r), err)
	}
}

func TestBlockedMoveToAnUnreadableList(t *testing.T) {
	t.Parallel()
	n := start(t, "tier-min-value-size 1")
	n.do("RPUSH to first")
	blocked := n.dial()
	blocked.Send("BLMOVE", "from", "to", "LEFT", "RIGHT", "0")
	n.await("blocked_clients", "1")
	n.do("DEBUG TIER COLD")
	n.fail(badReads["error"], vfs.OpRead)
	n.do("RPUSH from second")
	expectIOError(t, blocked)
	n.expect("LPOP from", "second")
}

func TestValueBecomesUnreadableDuringMigrate(t *testing.T) {
	t.Parallel()
	source, target := start(t), start(t)
	source.fill(0, 2)
	target.do("CLIENT PAUSE 600000 WRITE")
	host, port, _ := net.SplitHostPort(target.addr)
	mover := source.dial()
	mover.Send("MIGRATE", host, port, "", "0", "600000", "KEYS", key(0), key(1))
	source.await("blocked_clients", "1")
	source.do("DEBUG TIER COLD " + key(1))
	source.fail(badReads["error"], vfs.OpRead)
	target.do("CLIENT UNPAUSE")
	expectIOError(t, mover)
	source.heal()
	source.verify(0, 2)
}

// TS.MADD unlocks its keys to lock the destinations of rules, and so has to load the cold ones again.
func TestLoadFailsAfterRelock(t *testing.T) {
	t.Parallel()
	testkit.NeedModule(t, "timeseries")
	n := start(t, "value-compression no")
	n.fillCold(0, 2)
	n.do("TS.CREATE series")
	for i := range 32 { // some of them are in other partitions than the command's keys
		n.doAll("TS.CREATE sum"+key(i), "TS.CREATERULE series sum"+key(i)+" AGGREGATION sum 10")
	}
	n.do("TS.ADD series 1 1")
	// A fetch counts a key each time that it is named, so it is full before it gets to key:1, which is read twice.
	line := "TS.MADD series 100 1" + strings.Repeat(" key:0 1 1", keysFor(mb)) + " key:1 1 1"
	before := n.digest()
	var reads atomic.Int64
	failThird := func(op vfs.Op) vfs.Fault {
		if op.Kind == vfs.OpRead && reads.Add(1) > 2 {
			return badReads["error"]
		}
		return vfs.Fault{}
	}
	n.inject.Store(&failThird)
	n.expect(line, "IOERR")
	n.heal()
	n.expectDigest(before)
}

// A replayed command that does nothing may have met an emptied JSON document that its server had deleted.
func TestReplayMeetsAColdEmptyDocument(t *testing.T) {
	t.Parallel()
	testkit.NeedModule(t, "json")
	for _, c := range []struct{ db, line, wantType string }{
		{"0", "SETNX k text", "string"}, {"1", "COPY source k DB 0", "stream"},
	} {
		t.Run(c.line, func(t *testing.T) {
			n := newNode(t, "appendonly yes", "debug-tier-always yes")
			var aof resp.Writer
			for _, line := range []string{
				"JSON.SET k $ {}", "SELECT 1",
				"XADD source 1-1 f v", // a stream never goes cold
				"SELECT " + c.db, c.line,
			} {
				words := strings.Fields(line)
				aof.Array(len(words))
				for _, word := range words {
					aof.BulkString(word)
				}
			}
			testkit.NoError(t, os.WriteFile(filepath.Join(n.dir, "appendonly.aof"), aof.Buf, 0o600))
			n.fail(badReads["error"], vfs.OpRead)
			if err := n.run(); err == nil || !strings.Contains(err.Error(), "IOERR") {
				t.Fatalf("the start returned %v, want IOERR", err)
			}
			n.heal()
			testkit.NoError(t, n.run())
			n.expect("TYPE k", c.wantType)
		})
	}
}
