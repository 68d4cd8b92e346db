package migrate

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/internal/tools/migrate"
	"sigrun/test/harness"
)

func group(t *testing.T) *harness.Group {
	return harness.StartGroup(t, harness.Sigrun, harness.Sigrun, harness.Sigrun)
}

// killLeader replaces the leader, and returns when the others lead to the new one. The old one stays down.
func killLeader(t *testing.T, g *harness.Group) *harness.Member {
	g.Leader().Kill()
	leader := g.Leader()
	for _, m := range g.Followers() {
		harness.Await(t, "news of the leader", func() bool {
			return m.Info("quorum")["quorum_leader"] == leader.Public.Addr
		})
	}
	for _, m := range g.Members {
		m.Public.Disconnect()
	}
	return leader
}

func TestScanIntoAGroup(t *testing.T) {
	t.Parallel()
	from, g := peer(t, "appendonly yes"), group(t)
	follower := g.Followers()[0]
	fill(t, from)
	w := write(t, from, "n")

	m := between(t, from, follower.Node)
	m.Scan = true
	m.fails(t, "not its quorum-local-port")
	inCharge(t, from)

	m = between(t, from, follower.Public)
	m.Scan, m.onAsk = true, func() { w.advance(t) }
	m.succeeds(t)
	if output := m.output.String(); strings.Contains(output, "appendonly") || strings.Contains(output, "REPLICAOF") {
		t.Errorf("a warning does not apply to a group:\n%s", output)
	}
	from.Expect("-NOREPLICAS", "INCR", "n")

	leader := killLeader(t, g)
	w.requireAll(t, leader.Public)
	g.Converge()
	follower = g.Followers()[0]
	runMigrate(t, 0, "", "verify", from.Addr, follower.Public.Addr)
	runMigrate(t, 0, "", "verify", leader.Public.Addr, follower.Addr)
	contains(t, runMigrate(t, 2, "", "verify", leader.Public.Addr, follower.Public.Addr), "the same server")
	do(t, follower.Public, "HSET hash 7 changed")
	contains(t, runMigrate(t, 1, "", "verify", from.Addr, follower.Public.Addr), "hash")
}

func TestFoundAGroupAfterMigrating(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	from, g := peer(t), harness.PlanGroup(t, harness.Sigrun, harness.Sigrun, harness.Sigrun)
	founder := g.Members[0]
	founder.Start(`quorum-members ""`, `quorum-secret ""`)
	fill(t, from)
	before := write(t, from, "before")
	between(t, from, founder.Public).succeeds(t)

	w := write(t, founder.Public, "during")
	founder.Do("CONFIG", "SET", "quorum-secret", harness.GroupSecret)
	founder.Do("CONFIG", "SET", "quorum-members", g.List())
	w.advance(t) // the founder serves writes while it waits for the others
	for _, m := range g.Members[1:] {
		m.Start()
	}
	g.Settle()
	w.advance(t) // and on the same connection when the group has formed
	w.requireAll(t, founder.Public)
	harness.Await(t, "the old server to keep up", func() bool { return w.lost(from) == 0 })

	leader := killLeader(t, g)
	before.requireAll(t, leader.Public)
	w.requireAll(t, leader.Public)
	g.Converge()
	from.Do("REPLICAOF", harness.Host, leader.Public.Port) // the old server followed the killed leader
	harness.Await(t, "the old server", func() bool { return from.Replicates(leader.Public) })
	runMigrate(t, 0, "", "verify", leader.Public.Addr, from.Addr)
}

func TestMoveOutOfAGroup(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	type way struct {
		target         func(*testing.T, ...string) *harness.Node
		follower, scan bool
	}
	for name, way := range map[string]way{
		"leader to Sigrun":   {target: sigrun},
		"follower to Sigrun": {target: sigrun, follower: true},
		"leader to Valkey":   {target: valkey},
		"follower to Valkey": {target: valkey, follower: true},
		"follower by scan":   {target: peer, follower: true, scan: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			to, g := way.target(t), group(t)
			from := g.Leader().Public
			if way.follower {
				from = g.Followers()[0].Public
			}
			fill(t, from)
			w := write(t, from, "n")
			m := between(t, from, to)
			m.Scan, m.onAsk = way.scan, func() { w.advance(t) }
			m.succeeds(t)
			w.requireAll(t, to)
			inCharge(t, to)
			from.Expect("-NOREPLICAS", "INCR", "n")

			leader := killLeader(t, g)
			leader.Public.Expect("-NOREPLICAS", "INCR", "n")
			runMigrate(t, 0, "", "verify", leader.Public.Addr, to.Addr)
			between(t, leader.Public, to).fails(t, "has already handed over")
			do(t, g.Followers()[0].Public, "CONFIG SET min-replicas-to-write 0; INCR n")
		})
	}
}

func TestVerifyPausesAGroup(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	to, g := peer(t), group(t)
	from := g.Followers()[0].Public

	// A target that follows could catch up between the two reads of a key, which then rightly counts as equal.
	do(t, to, "SET hot 0")
	m := between(t, from, to)
	m.Source.Addr = intercept(t, from, keepBusy(from))
	m.verifies(t, migrate.ErrBusy, "0 different, 1 too busy")
	m.Pause = true
	m.verifies(t, migrate.ErrDifferent, "1 different\n")
	inCharge(t, from)

	do(t, to, "REPLICAOF "+from.HostPort())
	to.AwaitLink()
	m.Source.Addr = intercept(t, from, keepBusy(from))
	m.Pause = true
	testkit.NoError(t, migrate.Verify(t.Context(), m.Options))
	inCharge(t, from)
}

// A run that is cut off cannot restore the group's settings. The next one must, although it meets another process.
func TestSettingsAreRestoredUnderANewLeader(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	to, g := sigrun(t), group(t)
	from := g.Followers()[0].Public
	var cutOff atomic.Bool
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	first := between(t, from, to)
	first.Scan = true
	first.Source.Addr = intercept(t, from, func([]byte) bool { return !cutOff.Load() })
	first.onAsk = func() {
		cutOff.Store(true)
		cancel()
	}
	if err := migrate.Run(ctx, first.Options); err == nil {
		t.Fatal("the migration succeeded, want an error")
	}
	contains(t, first.output.String(), "cannot restore")
	from.Expect("*2\r\n$22\r\nnotify-keyspace-events\r\n$2\r\nAE", "CONFIG", "GET", "notify-keyspace-events")

	killLeader(t, g)
	second := between(t, from, to)
	second.Scan, second.StateDir = true, first.StateDir
	second.succeeds(t)
	from.Expect("*2\r\n$22\r\nnotify-keyspace-events\r\n$0\r\n", "CONFIG", "GET", "notify-keyspace-events")
}
