package replication

import (
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
	"sigrun/test/harness/workload"
)

const failoverState = "master_failover_state"

// lag makes the replica fall behind until the proxy is released.
func (p *pair) lag() {
	p.proxy.Hold()
	p.primary.Do("INCR", "lag")
}

// expectNoLoss checks that the primary has exactly the writes that were acknowledged.
func (p *pair) expectNoLoss() {
	p.primary.t.Helper()
	if lost := p.load.Lost(p.primary.Node); lost != 0 {
		p.primary.t.Fatalf("%d acknowledged writes are lost", lost)
	}
}

// swap waits for the end of a successful failover.
func (p *pair) swap() {
	p.primary.AwaitLink()
	p.primary, p.replica = p.replica, p.primary
	p.replica.AwaitField(failoverState, "no-failover")
	p.replica.Expect("-READONLY", "SET", "k", "v")
}

func TestFailoverBackAndForth(t *testing.T) {
	t.Parallel()
	p := syncedPair(t)
	p.primary.Do("CONFIG", "RESETSTAT")
	first, second := p.primary.Port, p.replica.Port
	for _, command := range [][]string{
		{"FAILOVER"},
		{"FAILOVER", "TO", harness.Host, first},
		{"FAILOVER", "TO", harness.Host, second, "TIMEOUT", "600000", "FORCE"},
		{"FAILOVER", "TIMEOUT", "600000"},
	} {
		p.load.During(p.primary.Node, func() {
			p.primary.Do(command...)
			p.swap()
		})
		p.expectNoLoss()
		p.converge(0)
	}
}

func TestFailoverTakesReplicaThatCatchesUp(t *testing.T) {
	harness.NotInSample(t)
	t.Parallel()
	p := syncedPair(t)
	lagging := p.replica
	p.replica = p.addReplica()
	p.lag()
	p.load.During(p.primary.Node, func() {
		p.primary.Do("FAILOVER")
		p.swap()
	})
	p.expectNoLoss()
	p.proxy.Release()
	p.converge(0)
	workload.Converge(p.primary.Node, lagging.Node) // now through the old primary
	p.replica.ExpectNumber("sync_full", 2)
}

func TestFailoverRedirectsHeldWrites(t *testing.T) {
	t.Parallel()
	p := syncedPair(t)
	p.lag()
	p.primary.Do("FAILOVER")
	plain, capable := p.primary.Dial(), p.primary.Dial()
	capable.MustDo("CLIENT", "CAPA", "redirect")
	plain.Send("SET", "k", "v")
	capable.Send("SET", "k", "v")
	p.primary.AwaitField("blocked_clients", "2")
	p.primary.Expect("$-1", "GET", "k")
	p.proxy.Release()
	expectReply(t, plain, "-READONLY")
	expectReply(t, capable, "-REDIRECT "+harness.Host+":"+p.replica.Port+"\r\n")
}

func TestForcedFailoverDropsWhatTargetLacks(t *testing.T) {
	t.Parallel()
	p := syncedPair(t)
	p.lag()
	p.load.During(p.primary.Node, func() {
		p.primary.Do("FAILOVER", "TO", harness.Host, p.replica.Port, "TIMEOUT", "1", "FORCE")
		p.swap()
	})
	p.converge(1)
	if p.load.Lost(p.primary.Node) <= 0 { // this is also the control of expectNoLoss
		t.Error("no lost write was noticed")
	}
}

func TestFailoverIsCalledOff(t *testing.T) {
	testkit.Slow(t)
	each(t, map[string]func(p *pair){
		"timeout": func(p *pair) {
			p.lag()
			p.primary.Do("FAILOVER", "TIMEOUT", "1")
			p.primary.awaitLog("Replica never caught up before timeout")
		},
		"abort while waiting": func(p *pair) {
			p.lag()
			p.primary.Do("FAILOVER")
			p.primary.AwaitField(failoverState, "waiting-for-sync")
			p.primary.Do("FAILOVER", "ABORT")
		},
		"abort while handing over": func(p *pair) {
			p.primary.set("primaryauth", "the target has no password")
			p.primary.Do("FAILOVER")
			p.primary.AwaitField(failoverState, "failover-in-progress")
			p.primary.Do("FAILOVER", "ABORT")
		},
		"target refuses": func(p *pair) {
			p.replica.Do("ACL", "SETUSER", "default", "-psync")
			p.primary.Do("FAILOVER")
			p.primary.awaitLog("Failover target rejected psync request")
		},
	}, func(t *testing.T, attempt func(p *pair)) {
		p := syncedPair(t)
		p.load.During(p.primary.Node, func() { attempt(p) })
		p.primary.AwaitField(failoverState, "no-failover")
		p.write()
		p.proxy.Release()
		p.expectNoLoss()
		p.converge(1)
	})
}
