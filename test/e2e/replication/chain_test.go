package replication

import (
	"slices"
	"testing"

	"sigrun/test/harness"
	"sigrun/test/harness/workload"
)

// chain is a fleet in which each member replicates the one before it.
type chain struct {
	t       *testing.T
	members []*member
	load    *workload.Load
}

func TestInteropChains(t *testing.T) {
	harness.NotInSample(t)
	t.Parallel()
	const disk = "repl-diskless-sync no"
	for _, c := range []struct {
		kinds    []harness.Kind
		settings []string
	}{
		{[]harness.Kind{valkey, sigrun, valkey}, nil},
		{[]harness.Kind{sigrunAOF, valkey, sigrun}, []string{dualChannel}},
		{[]harness.Kind{harness.Redis70, sigrun}, []string{disk}},
		{[]harness.Kind{sigrun, harness.Redis70, sigrunAOF}, nil},
		{[]harness.Kind{sigrun, harness.Redis82, sigrun}, nil},
		{[]harness.Kind{sigrunAOF, sigrunAOF, sigrunAOF}, []string{disk}},
	} {
		t.Run(describe(c.kinds...), func(t *testing.T) {
			t.Parallel()
			fleet := newChain(t, c.kinds, c.settings)
			for _, f := range faults {
				fleet.suffer(f)
			}
			for range harness.Repeats(0, 0, 200) {
				fleet.suffer(faults[fleet.load.Random.Uint64n(uint64(len(faults)))])
			}
		})
	}
}

type fault struct {
	name  string
	cause func(c *chain)
}

var faults = []fault{
	{"the links are cut", (*chain).cutLinks},
	{"an idle replica is killed", (*chain).killIdleReplica},
	{"a busy replica is killed", (*chain).killBusyReplica},
	{"the primary restarts", (*chain).restartPrimary},
	{"the primary hands over", (*chain).failOver},
	{"the primary is killed", (*chain).killPrimary},
}

func newChain(t *testing.T, kinds []harness.Kind, settings []string) *chain {
	harness.Need(t, kinds...)
	newLoad := workload.New
	if slices.ContainsFunc(kinds, harness.Kind.IsRedis) {
		newLoad = workload.NewForRedis
	}
	c := &chain{t: t, load: newLoad(t)}
	for _, k := range kinds {
		c.members = append(c.members, startMember(t, k, settings...))
	}
	primary := c.members[0]
	// With these keys no primary looks as if it had lost its data.
	primary.Do("EVAL", "for i = 1, 1000 do redis.call('SET', i, i) end", "0")
	c.load.Write(primary.Node)
	c.load.WriteLarge(primary.Node)
	c.load.During(primary.Node, func() {
		for i, m := range c.members[1:] {
			m.ReplicaOf(c.members[i].proxy.Port)
			m.AwaitLink()
		}
	})
	c.settle(len(kinds) - 1)
	return c
}

func (c *chain) suffer(f fault) {
	c.t.Log(f.name)
	f.cause(c)
}

// settle writes some more and checks that all members end up equal. They may have made at
// most so many full syncs since the last call.
func (c *chain) settle(fullSyncs int) {
	c.t.Helper()
	primary := c.members[0].Node
	c.load.Write(primary)
	var replicas []*harness.Node
	for _, m := range c.members[1:] {
		replicas = append(replicas, m.Node)
	}
	workload.Converge(primary, replicas...)
	for _, m := range c.members {
		fullSyncs -= m.Number("sync_full")
		if fullSyncs < 0 {
			c.t.Fatalf("%s on port %s served a full sync where a partial one was due", m.Kind, m.Port)
		}
		m.ExpectNumber("unexpected_error_replies", 0)
		m.Do("CONFIG", "RESETSTAT")
		m.AwaitSaves()
	}
}

// anyReplica returns the index of a replica.
func (c *chain) anyReplica() int { return 1 + int(c.load.Random.Uint64n(uint64(len(c.members)-1))) }

func (c *chain) cutLinks() {
	primary := c.members[0].Node
	c.load.During(primary, func() {
		// From the end, because a replica without a link refuses its own replicas for a while.
		for _, m := range slices.Backward(c.members[:len(c.members)-1]) {
			c.load.WriteLarge(primary)
			m.proxy.Cut()
			m.Await("a replica to return", func() bool {
				return m.Number("sync_partial_ok")+m.Number("sync_full") > 0
			})
		}
	})
	c.settle(0)
}

func (c *chain) killIdleReplica() {
	i := c.anyReplica()
	c.members[i].persist()
	c.members[i].Kill()
	c.load.During(c.members[0].Node, func() { c.members[i].restartBehind(c.members[i-1]) })
	c.settle(0)
}

func (c *chain) killBusyReplica() {
	i := c.anyReplica()
	victim := c.members[i]
	victim.persist()
	c.load.During(c.members[0].Node, func() {
		c.load.WriteLarge(c.members[0].Node)
		victim.Kill()
		victim.restartBehind(c.members[i-1])
	})
	fullSyncs := len(c.members) - 1 - i // the victim's replicas may be ahead of its files
	if hasAOF(victim.Kind) {
		fullSyncs++ // a torn write can cost the AOF its position
	}
	c.settle(fullSyncs)
}

func (c *chain) restartPrimary() {
	primary := c.members[0]
	primary.AwaitReplicas(1)
	c.load.During(primary.Node, func() { primary.Shutdown("SAVE") })
	primary.Restart()
	c.settle(0)
}

// failOver moves the primary to the end of the chain.
func (c *chain) failOver() {
	old, next := c.members[0], c.members[1]
	old.AwaitReplicas(1)
	lostBefore := c.load.Lost(old.Node)
	c.load.During(old.Node, func() {
		old.Do("FAILOVER", "TO", harness.Host, next.Port)
		old.AwaitLink()
	})
	if lost := c.load.Lost(next.Node) - lostBefore; lost != 0 {
		c.t.Fatalf("the failover lost %d acknowledged writes", lost)
	}
	c.members = append(c.members[1:], old)
	c.settle(0)
	old.ReplicaOf(c.members[len(c.members)-2].proxy.Port)
	c.settle(0)
}

// killPrimary promotes the first replica. The old primary returns at the end of the chain.
func (c *chain) killPrimary() {
	old := c.members[0]
	c.load.During(old.Node, old.Kill)
	c.members = c.members[1:]
	c.members[0].Do("REPLICAOF", "NO", "ONE")
	c.settle(0)
	c.load.During(c.members[0].Node, func() { old.restartBehind(c.members[len(c.members)-1]) })
	c.members = append(c.members, old)
	c.settle(1) // the old primary may have writes that nobody else got
}
