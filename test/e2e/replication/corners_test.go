package replication

import (
	"io"
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
	"sigrun/test/harness/workload"
)

// After a dual-channel sync a replica acknowledges while it is far behind, and works through its
// own buffer. It may stop reading again, and the output limit must not drop it for that.
func TestStreamSpillsUntilReplicaHasCaughtUp(t *testing.T) {
	harness.NotInSample(t)
	t.Parallel()
	primary := start(t, smallBacklog, tightLimit)
	c := request(t, primary.Node, "capa eof capa psync2 version 9.1.0", "PSYNC ? -1")
	preamble, _ := c.snapshot()
	offset, err := strconv.Atoi(strings.Fields(preamble)[2])
	testkit.NoError(t, err)
	for range 36 { // 9 MB
		primary.pour()
	}
	c.Send("REPLCONF", "ACK", strconv.Itoa(offset))
	_, err = io.CopyN(io.Discard, c.in, int64(primary.Number("master_repl_offset")-offset))
	testkit.NoError(t, err)

	before := primary.Number(spilled)
	primary.pourUntil("the stream to spill", func() bool {
		return primary.Number(spilled) > before+2<<20 || primary.Number(overLimit) > 0
	})
	primary.ExpectNumber(overLimit, 0)
}

func TestReplicaHeldByItsDiskGivesUpTheLink(t *testing.T) {
	t.Parallel()
	p := syncedPair(t, "appendonly yes")
	p.replica.diskFull.Store(true)
	harness.Await(t, "the replica to stop", func() bool {
		p.primary.Do("INCR", "n")
		broken := p.replica.Field("aof_last_write_status") == "err"
		return broken && p.primary.Do("WAIT", "1", "200").Int() == 0
	})
	p.replica.set("repl-timeout", "1")
	p.replica.awaitLog("PRIMARY timeout")
}

// cramp makes the replica drop its data before it loads a snapshot of more than a megabyte.
func (p *pair) cramp() {
	p.replica.Do("CONFIG", "SET", "repl-diskless-load", "flush-before-load",
		"replica-ignore-maxmemory", "no", "maxmemory", "1")
}

func TestCrampedReplicaCountsKeysBeforeItDropsItsOwn(t *testing.T) {
	t.Parallel()
	p := newPair(t)
	p.primary.populate(6)
	p.follow()
	p.converge(1)
	p.cramp()
	before := p.replica.Digest()
	p.proxy.Hold()
	p.primary.close()
	p.primary.run().populate(2)
	p.proxy.Release()
	p.replica.awaitLog("restarted without its data")
	if p.replica.Digest() != before {
		t.Error("the data has changed")
	}
}

func TestFilesOutlastFailedLoadInPlace(t *testing.T) {
	each(t, map[string]bool{"shutdown": false, "promotion and shutdown": true}, func(t *testing.T, promoted bool) {
		p := newPair(t)
		p.replica.Do("SET", "old", "v")
		p.replica.Do("SAVE")
		p.replica.set("save", "3600 1")
		p.cramp()
		p.stallInSnapshot(4)
		p.replica.AwaitField("loading", "1")
		p.proxy.Hold()
		p.proxy.Cut()
		p.replica.AwaitField("loading", "0")
		want := "*2\r\n$1\r\nv\r\n$-1"
		if promoted {
			p.replica.set("maxmemory", "0")
			p.replica.Do("REPLICAOF", "NO", "ONE")
			p.replica.Do("SET", "new", "v")
			want = "*2\r\n$-1\r\n$1\r\nv"
		}
		p.replica.Dial().Send("SHUTDOWN")
		p.replica.awaitLog(farewell)
		p.replica.close()
		p.replica.run().Expect(want, "MGET", "old", "new")
	})
}

func TestLocalWritesCostAFullSyncAfterPromotion(t *testing.T) {
	each(t, map[string]int{"before the last sync": 0, "after it": 1}, func(t *testing.T, fullSyncs int) {
		p := newPair(t, "replica-read-only no")
		p.proxy.Hold()
		p.follow()
		p.replica.Do("SET", "erased", "v")
		p.proxy.Release()
		p.converge(1)
		if fullSyncs > 0 {
			p.replica.Do("SET", "local", "v")
		}
		p.replica.Do("REPLICAOF", "NO", "ONE")
		p.primary.ReplicaOf(p.replica.Port)
		workload.Converge(p.replica.Node, p.primary.Node)
		p.replica.ExpectNumber("sync_full", fullSyncs)
	})
}

func TestBurstOfGetAckKeepsTheLink(t *testing.T) {
	t.Parallel()
	p := syncedPair(t)
	c := p.replica.Dial()
	testkit.NoError(t, c.SendRaw([]byte(strings.Repeat("REPLCONF GETACK *\r\n", 20_000))))
	c.MustDo("PING")
	p.converge(1)
	p.primary.ExpectNumber("sync_partial_ok", 0)
}

func TestFailoverDoesNotCountKilledReplica(t *testing.T) {
	t.Parallel()
	p := syncedPair(t)
	p.primary.Do("MULTI")
	p.primary.Do("CLIENT", "KILL", "TYPE", "replica")
	p.primary.Do("FAILOVER")
	p.primary.Expect("*2\r\n:1\r\n-ERR FAILOVER requires connected replicas", "EXEC")
}
