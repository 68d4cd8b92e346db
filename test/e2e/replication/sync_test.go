package replication

import (
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
	"sigrun/test/harness/workload"
)

const dualChannel = "dual-channel-replication-enabled yes"

// method is a way to do a full sync, and what the primary logs about it.
type method struct{ setting, logged string }

var methods = map[string]method{
	"disk":         {"repl-diskless-sync no", "target: disk"},
	"diskless":     {"repl-diskless-sync yes", "target: replicas sockets using: normal sync"},
	"dual channel": {dualChannel, "using: dual-channel"},
}

func TestFullSyncUnderLoad(t *testing.T) {
	testkit.Slow(t)
	each(t, methods, func(t *testing.T, m method) {
		p := newPair(t, m.setting)
		p.replica.Do("SET", "stale", "v")
		p.load.WriteLarge(p.primary.Node)
		p.load.During(p.primary.Node, func() {
			p.stallInSnapshot(2)
			p.load.WriteLarge(p.primary.Node)
			p.proxy.Release()
			p.replica.AwaitLink()
		})
		p.converge(1)
		p.primary.awaitLog(m.logged)
	})
}

func TestBrokenFullSyncKeepsOldData(t *testing.T) {
	harness.NotInSample(t)
	each(t, methods, func(t *testing.T, m method) {
		p := newPair(t, m.setting, "repl-diskless-load swapdb")
		p.replica.Do("SET", "old", "v")
		p.stallInSnapshot(3)
		p.replica.AwaitField("async_loading", "1")
		p.replica.Expect("$1\r\nv", "GET", "old")
		p.proxy.Hold()
		p.proxy.Cut()
		p.replica.AwaitField("async_loading", "0")
		p.replica.Expect(":1\r\n", "DBSIZE")
		p.proxy.Release()
		p.converge(2)
	})
}

func TestPromotionDuringFullSync(t *testing.T) {
	testkit.Slow(t)
	each(t, methods, func(t *testing.T, m method) {
		p := newPair(t, m.setting, "repl-diskless-load swapdb")
		p.replica.Do("SET", "old", "v")
		p.stallInSnapshot(3)
		p.replica.AwaitField("async_loading", "1")
		p.replica.Do("REPLICAOF", "NO", "ONE")
		p.replica.Do("SET", "new", "v")
		p.proxy.Release()
		p.replica.AwaitField("async_loading", "0")
		p.replica.Expect(":2\r\n", "DBSIZE")
		p.primary.AwaitField("rdb_bgsave_in_progress", "0")
	})
}

func TestDualChannelBuffersOnReplica(t *testing.T) {
	each(t, map[string]bool{"spills": false, "full disk": true}, func(t *testing.T, full bool) {
		p := newPair(t, dualChannel)
		p.replica.diskFull.Store(full)
		p.stallInSnapshot(6)
		for range 11 { // more than a spool keeps in memory, and less than the proxy lets pass
			p.primary.pour()
		}
		harness.Await(t, "the replica to buffer the stream", func() bool {
			return p.replica.Number("replicas_repl_buffer_size") > 2<<20 && p.replica.Number(spilled) > 0
		})
		p.proxy.Release()
		p.converge(1)
		p.replica.ExpectNumber("replicas_repl_buffer_size", 0)
		p.replica.ExpectNumber(spilled, 0)
	})
}

func TestPartialSyncNeedsBacklog(t *testing.T) {
	t.Parallel()
	p := syncedPair(t, "repl-backlog-size 1mb")
	for _, c := range []struct{ pours, fullSyncs int }{{3, 1}, {5, 2}} {
		p.proxy.Hold()
		p.proxy.Cut()
		p.primary.AwaitReplicas(0)
		for range c.pours {
			p.primary.pour()
		}
		p.proxy.Release()
		p.converge(c.fullSyncs)
	}
}

func TestClientKillByType(t *testing.T) {
	harness.NotInSample(t)
	kinds := map[string]string{"replica": "replica", "slave": "slave", "primary": "primary", "master": "master"}
	each(t, kinds, func(t *testing.T, kind string) {
		p := syncedPair(t)
		owner, other, flags := p.primary, p.replica, " flags=S "
		if kind == "primary" || kind == "master" {
			owner, other, flags = other, owner, " flags=M "
		}
		owner.Expect(":0\r\n", "CLIENT", "KILL", "TYPE", "normal")
		other.Expect(":0\r\n", "CLIENT", "KILL", "TYPE", kind)
		list := owner.Do("CLIENT", "LIST", "TYPE", kind).Text
		if strings.Count(list, "\n") != 1 || !strings.Contains(list, flags) {
			t.Errorf("CLIENT LIST = %q, want one client with %q", list, flags)
		}
		p.load.During(p.primary.Node, func() {
			owner.Expect(":1\r\n", "CLIENT", "KILL", "TYPE", kind)
			p.primary.AwaitField("sync_partial_ok", "1")
		})
		p.converge(1)
	})
}

func TestPartialSyncAfterRestart(t *testing.T) {
	each(t, map[string]string{"RDB": "save 100000 1", "AOF": "appendonly yes"}, func(t *testing.T, setting string) {
		p := syncedPair(t, setting)
		p.load.During(p.primary.Node, func() {
			testkit.NoError(t, p.replica.server.SaveAndClose())
			p.replica.run(replicaOf(p.proxy.Port))
		})
		p.converge(1)
		p.primary.AwaitReplicas(1)
		p.load.During(p.primary.Node, func() {
			p.primary.Dial().Send("SHUTDOWN")
			p.primary.awaitLog(farewell)
		})
		p.primary.run()
		p.write()
		p.converge(0)
	})
}

func TestEmptyPrimaryIsRefused(t *testing.T) {
	each(t, map[string]func(p *pair){
		"until REPLICAOF":          (*pair).follow,
		"until the setting is off": func(p *pair) { p.replica.set("replica-refuse-empty-primary", "no") },
	}, func(t *testing.T, consent func(p *pair)) {
		p := syncedPair(t)
		before := p.replica.Digest()
		p.primary.close()
		p.primary.run()
		const reason = "restarted without its data"
		p.replica.awaitLog(reason)
		p.primary.populate(1) // new keys are no substitute
		refusals := p.replica.logged(reason)
		harness.Await(t, "another refusal", func() bool { return p.replica.logged(reason) > refusals })
		state := p.replica.Do("ROLE").Elems[3].Text
		why := p.replica.Field("master_link_down_reason")
		if state != "refused-empty-primary" || !strings.Contains(why, reason) {
			t.Fatalf("ROLE says %q and INFO %q, want refused-empty-primary and %q", state, why, reason)
		}
		if after := p.replica.Digest(); after != before {
			t.Fatalf("the digest went from %s to %s", before, after)
		}
		consent(p)
		workload.Converge(p.primary.Node, p.replica.Node)
	})
}

func TestFlushedPrimaryIsCopied(t *testing.T) {
	t.Parallel()
	p := syncedPair(t, "repl-backlog-size 16kb")
	p.proxy.Hold()
	p.proxy.Cut()
	p.primary.AwaitReplicas(0)
	p.primary.pour()
	p.primary.Do("FLUSHALL")
	p.proxy.Release()
	p.converge(2)
}

func TestTooFewDatabases(t *testing.T) {
	t.Parallel()
	primary, replica := start(t, "databases 32"), start(t)
	primary.Do("SET", "k", "in 0")
	replica.ReplicaOf(primary.Port)
	workload.Converge(primary.Node, replica.Node)
	before := replica.Digest()

	primary.Do("SELECT", "20")
	primary.Do("SET", "k", "in 20")
	replica.awaitLog("cannot apply the stream")
	replica.awaitLog("Failed trying to load the PRIMARY synchronization DB")
	why := replica.Field("master_link_down_reason")
	if !strings.Contains(why, "databases") || replica.Digest() != before {
		t.Fatalf("link down reason %q, k = %s, want too few databases and unchanged data", why, replica.Do("GET", "k"))
	}
	primary.Do("FLUSHDB")
	primary.Do("SELECT", "0")
	primary.Do("SET", "k", "back in 0")
	workload.Converge(primary.Node, replica.Node)
}
