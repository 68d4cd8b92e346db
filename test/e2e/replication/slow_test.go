package replication

import (
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
	"sigrun/test/harness/workload"
)

const (
	spilled      = "sigrun_repl_spill_bytes"
	overLimit    = "client_output_buffer_limit_disconnections"
	smallBacklog = "repl-backlog-size 64kb"
	tightLimit   = "client-output-buffer-limit replica 1mb 0 0"
)

// Two replicas share one snapshot. The quick one gets all of it while the other is stuck, and
// then follows the stream while the other crawls.
func TestSlowReplicaBesideQuickOne(t *testing.T) {
	harness.NotInSample(t)
	t.Parallel()
	p := newPair(t, "repl-diskless-sync-delay 1000", "repl-diskless-sync-max-replicas 2")
	quick := start(t)
	p.primary.populate(16)
	p.proxy.HoldAfter(1000)
	p.follow()
	quick.ReplicaOf(p.primary.Port)
	for megabytes := 1; megabytes < 16; megabytes += 3 {
		p.write()
		p.primary.Expect(":1\r\n", "WAIT", "1", "0")
		p.proxy.HoldAfter(megabytes << 20)
		p.proxy.AwaitHolding()
	}
	p.proxy.Release()
	workload.Converge(p.primary.Node, p.replica.Node, quick.Node)
	if n := p.primary.logged("Starting BGSAVE for SYNC"); n != 1 {
		t.Errorf("%d snapshots, want 1", n)
	}
	p.primary.AwaitField(spilled, "0")
}

func TestStreamSpillsDuringFullSync(t *testing.T) {
	testkit.Slow(t)
	each(t, methods, func(t *testing.T, m method) {
		p := newPair(t, m.setting, smallBacklog, tightLimit)
		p.stallInSnapshot(1)
		if m.setting == dualChannel {
			p.primary.AwaitField("sync_partial_ok", "1")
		}
		p.primary.pourUntil("the stream to spill", func() bool {
			return p.primary.Number(spilled) > 3<<20 || p.primary.Number(overLimit) > 0
		})
		p.proxy.Release()
		p.converge(1)
		p.primary.ExpectNumber(overLimit, 0)
		p.primary.AwaitField(spilled, "0")
	})
}

// Without room on disk the stream stays in memory, where the output limit applies. The case
// with a limit is also the control of TestStreamSpillsDuringFullSync.
func TestNoRoomToSpill(t *testing.T) {
	harness.NotInSample(t)
	type room struct{ diskFull, limited bool }
	each(t, map[string]room{
		"spill limit": {}, "spill limit and output limit": {limited: true},
		"full disk": {diskFull: true}, "full disk and output limit": {diskFull: true, limited: true},
	}, func(t *testing.T, r room) {
		p := newPair(t, smallBacklog, "repl-spill-limit 512kb")
		p.primary.diskFull.Store(r.diskFull)
		p.stallInSnapshot(1)
		for range 20 {
			p.primary.pour()
		}
		p.primary.awaitLog("Can't move the replication stream")
		fullSyncs := 1
		if r.limited {
			p.primary.set("client-output-buffer-limit", "replica 1mb 0 0")
			p.primary.AwaitField(overLimit, "1")
			fullSyncs++
		}
		p.proxy.Release()
		p.converge(fullSyncs)
		p.primary.AwaitField(spilled, "0")
	})
}

func TestOutputLimitDropsFrozenReplica(t *testing.T) {
	testkit.Slow(t)
	each(t, map[string]string{"hard": "replica 1mb 0 0", "soft": "replica 0 1mb 0"}, func(t *testing.T, limit string) {
		p := syncedPair(t, smallBacklog)
		quick := p.addReplica()
		p.primary.set("client-output-buffer-limit", limit)
		p.proxy.Hold()
		p.primary.pourUntil("the replica to be dropped", func() bool {
			p.primary.Expect(":1\r\n", "WAIT", "1", "0")
			return p.primary.Number(overLimit) > 0
		})
		p.proxy.Release()
		p.converge(3)
		workload.Converge(p.primary.Node, quick.Node)
		p.primary.ExpectNumber(overLimit, 1)
	})
}

func TestReplicaNoticesSilentPrimary(t *testing.T) {
	t.Parallel()
	p := syncedPair(t)
	p.proxy.Hold()
	p.write()
	p.replica.set("repl-timeout", "1")
	p.replica.awaitLog("PRIMARY timeout: no data nor PING received")
	p.replica.set("repl-timeout", "72000")
	p.proxy.Release()
	p.converge(1)
}
