package replication

import (
	"testing"

	"go.uber.org/goleak"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

const farewell = "ready to exit, bye bye"

// beginShutdown returns a client whose SHUTDOWN waits for the replica.
func (p *pair) beginShutdown() *testkit.Client {
	p.lag()
	c := p.primary.Dial()
	c.Send("SHUTDOWN")
	p.primary.awaitLog("Waiting for replicas before shutting down")
	return c
}

func TestShutdownWaitsForReplica(t *testing.T) {
	t.Parallel()
	p := syncedPair(t)
	p.load.During(p.primary.Node, func() {
		p.beginShutdown()
		p.primary.Expect("$1\r\n1", "GET", "lag")
		p.proxy.Release()
		p.primary.awaitLog(farewell)
	})
	p.primary.awaitLog("1 of 1 replicas are in sync")
	if lost := p.load.Lost(p.replica.Node); lost > 0 {
		t.Errorf("the replica lacks %d acknowledged writes", lost)
	}
}

func TestShutdownAbort(t *testing.T) {
	t.Parallel()
	p := syncedPair(t)
	waiting, writer := p.beginShutdown(), p.primary.Dial()
	writer.Send("SET", "k", "v")
	p.primary.AwaitField("blocked_clients", "2")
	p.primary.Expect("$-1", "GET", "k")
	p.primary.Do("SHUTDOWN", "ABORT")
	expectReply(t, waiting, "-ERR Errors trying to SHUTDOWN")
	expectReply(t, writer, "+OK")
	p.primary.Expect("-ERR No shutdown in progress", "SHUTDOWN", "ABORT")
	p.proxy.Release()
	p.converge(1)
}

func TestShutdownLeavesReplicaBehind(t *testing.T) {
	each(t, map[string]func(p *pair){
		"now": func(p *pair) {
			p.lag()
			p.primary.Dial().Send("SHUTDOWN", "NOW")
		},
		"now while waiting": func(p *pair) {
			p.beginShutdown()
			p.primary.Dial().Send("SHUTDOWN", "NOW")
		},
		"timeout": func(p *pair) {
			p.primary.set("shutdown-timeout", "1")
			p.beginShutdown()
		},
	}, func(t *testing.T, stop func(p *pair)) {
		p := syncedPair(t)
		stop(p)
		p.primary.awaitLog(farewell)
		p.primary.awaitLog("0 of 1 replicas are in sync")
	})
}

// phases bring a new pair into each state in which replication waits for something.
var phases = map[string]func(p *pair){
	"connecting": func(p *pair) {
		p.replica.ReplicaOf(prepare(p.replica.t).Port)
		p.replica.awaitLog("Error condition on socket for SYNC")
	},
	"handshake": func(p *pair) {
		p.proxy.Hold()
		p.follow()
		p.proxy.AwaitHolding()
	},
	"waiting for the snapshot": func(p *pair) {
		p.primary.set("repl-diskless-sync-delay", "1000")
		p.follow()
		p.primary.AwaitField("connected_slaves", "1")
	},
	"saving": func(p *pair) {
		p.primary.populate(1)
		p.primary.Do("CONFIG", "SET", "repl-diskless-sync", "no", "rdb-key-save-delay", "20000")
		p.follow()
		p.primary.awaitLog("Starting BGSAVE for SYNC")
	},
	"sending the file": func(p *pair) {
		p.primary.set("repl-diskless-sync", "no")
		p.stallInSnapshot(16)
	},
	"sending without room to spill": func(p *pair) {
		p.primary.set("repl-spill-limit", "0")
		p.stallInSnapshot(20)
	},
	"dual channel": func(p *pair) {
		p.primary.set("dual-channel-replication-enabled", "yes")
		p.replica.set("dual-channel-replication-enabled", "yes")
		p.stallInSnapshot(3)
		p.primary.pourUntil("the replica to buffer", func() bool {
			return p.replica.Number("replicas_repl_buffer_size") > 0
		})
	},
	"paused replica": func(p *pair) {
		p.follow()
		p.converge(1)
		p.replica.Do("CLIENT", "PAUSE", "600000", "WRITE")
		p.primary.blockIn("WAIT", "1", "0")
	},
	"failover": func(p *pair) {
		p.follow()
		p.converge(1)
		p.lag()
		p.primary.Do("FAILOVER")
	},
	"shutdown": func(p *pair) {
		p.follow()
		p.converge(1)
		p.beginShutdown()
	},
}

// The test is not parallel, because it counts goroutines.
func TestCloseInEveryPhase(t *testing.T) {
	harness.NotInSample(t)
	for name, enter := range phases {
		for _, side := range []string{"primary", "replica"} {
			before := goleak.IgnoreCurrent()
			t.Run(name+"/"+side+" first", func(t *testing.T) {
				p := newPair(t)
				enter(p)
				if side == "replica" {
					p.replica.close()
				}
				p.primary.close()
				p.replica.close()
				p.primary.expectNoTemporaryFiles()
				p.replica.expectNoTemporaryFiles()
			})
			awaitGoroutines(t, before)
		}
	}
}

// A replica would miss whatever such a shutdown appends, and could not continue afterwards.
func TestShutdownNowLeavesStreamAlone(t *testing.T) {
	t.Parallel()
	p := syncedPair(t)
	p.lag()
	offset := p.primary.Number("master_repl_offset")
	p.primary.Dial().Send("SHUTDOWN", "SAVE", "NOW")
	p.primary.awaitLog(farewell)
	p.primary.close()
	p.primary.run().ExpectNumber("master_repl_offset", offset)
}

func TestSnapshotEndsWithItsLastReplica(t *testing.T) {
	each(t, map[string]string{"diskless": "yes", "to disk": "no"}, func(t *testing.T, diskless string) {
		p := newPair(t, "repl-diskless-sync "+diskless, "rdb-key-save-delay 100000")
		p.primary.Do("DEBUG", "POPULATE", "20000")
		p.follow()
		p.primary.AwaitField("rdb_bgsave_in_progress", "1")
		p.replica.Do("REPLICAOF", "NO", "ONE")
		p.primary.AwaitField("rdb_bgsave_in_progress", "0")
		if diskless == "yes" {
			p.primary.awaitLog("the last replica has disconnected")
		}
	})
}

// awaitGoroutines waits until all goroutines but the ignored ones have ended. If some never do, it shows them.
func awaitGoroutines(t *testing.T, ignored goleak.Option) {
	t.Helper()
	defer goleak.VerifyNone(t, ignored)
	testkit.Eventually(t, "the goroutines to end", func() bool { return goleak.Find(ignored) == nil })
}
