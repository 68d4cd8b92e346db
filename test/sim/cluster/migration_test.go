package cluster

import (
	"slices"
	"strings"
	"testing"
	"time"

	"sigrun/internal/cluster"
	"sigrun/internal/cluster/migration"
	"sigrun/internal/testkit"
	"sigrun/test/sim"
)

const oneCopy sim.Invariant = "a write is applied once, and only the owner's shard keeps it"

// movingSlots is how many slots move, from 0 on.
const movingSlots = 2

// migrationFlaws are deliberate faults of the store, for the controls.
type migrationFlaws struct{ neverPause, snapshotOnly, keepStrays, ignoreReplicas, ignoreUnsettled bool }

// migrations moves slots around a fleet under writes. Most rounds have a fault, which strikes right
// after a random message of the protocol.
//
// Every acknowledged write must survive, whatever happens to the migration. Replication is
// asynchronous, so a primary that is replaced may lose what its replica never got.
type migrations struct {
	*fleet
	flaws  migrationFlaws
	writes []write

	// The present round.
	writing   bool
	countdown int // messages until the fault
	healedAt  time.Duration
	sides     [2]*host
	replaced  map[*host]bool // a replica of these has taken over
}

type write struct {
	by   *host
	safe bool // a replica of its node has got it, or it has survived a round
	gone bool // in the failover of an earlier round
}

func playMigrations(w *sim.World, flaws migrationFlaws, reached map[string]int) {
	r := &migrations{fleet: newFleet(w, 6), flaws: flaws, replaced: map[*host]bool{}}
	r.reached = reached
	r.fleet.newStore = r.newStore
	r.restore(3, cluster.TickPeriod)
	r.settle()
	for i := 0; i < 3 && r.paired(); i++ {
		r.round()
	}
}

// paired reports whether each primary has a replica. A target that is replaced before its claim
// gets out may come back as a shard of its own.
func (r *migrations) paired() bool {
	alone := func(h *host) bool { return h.server.role.Primary == "" && r.replicaOf(h) == nil }
	return !slices.ContainsFunc(r.hosts, alone)
}

func (r *migrations) replicaOf(primary *host) *server {
	for _, h := range r.hosts {
		if h.server.role.Primary == primary.id {
			return h.server
		}
	}
	return nil
}

// owner returns the primary that has the moving slots, as the first host sees it.
func (r *migrations) owner() *server { return r.byID[r.hosts[0].server.view.Owner(0).ID].server }

// round plays one migration to its end, and checks the writes.
func (r *migrations) round() {
	source := r.owner()
	unsuitable := func(h *host) bool { return h == source.host || h.server.role.Primary != "" }
	target := sim.Pick(r.w, slices.DeleteFunc(slices.Clone(r.hosts), unsuitable)...)
	r.sides = [2]*host{source.host, target}
	r.countdown = 1 + r.w.Intn(10)
	clear(r.replaced)
	if r.w.OneIn(2) {
		r.replicaOf(sim.Pick(r.w, r.sides[:]...)).lagUntil = r.w.Now() + nodeTimeout/2
	}

	r.writing = true
	r.keepWriting(10 * time.Millisecond)
	r.w.Advance(2 * cluster.TickPeriod)

	var job *migration.Job
	st := source.store
	st.event(func() { job = st.jobs.Export(r.newID(), target.id, migration.Ranges{{Last: movingSlots - 1}}) })
	r.awaitAll("the end of all jobs", func(s *server) bool {
		return s.Running() && s.store.jobs.Slots(func(*migration.Job) bool { return true }).Empty()
	})
	r.expect(r.countdown <= 0 || job.State == migration.Success, "without a fault the job ends with %q", job.Message)

	r.w.Advance(2 * saveTime) // the fault may be yet to come
	r.w.Advance(max(r.healedAt-r.w.Now(), 0) + nodeTimeout)
	r.writing = false
	r.settle()
	r.awaitAll("the slots to settle", func(s *server) bool { return s.m.Unsettled().Empty() })
	r.settle()
	r.w.Advance(time.Second)
	r.check()
}

func (r *migrations) awaitAll(what string, done func(s *server) bool) {
	r.await(time.Minute, what, func() bool {
		return !slices.ContainsFunc(r.hosts, func(h *host) bool { return !done(h.server) })
	})
}

// offerWrite offers a write to every node.
func (r *migrations) offerWrite() {
	for _, h := range r.hosts {
		n := len(r.writes)
		if r.writing && h.server.store.add(n%movingSlots, n) {
			r.writes = append(r.writes, write{by: h})
		}
	}
}

// keepWriting slows down, to keep long faults cheap.
func (r *migrations) keepWriting(pause time.Duration) {
	r.offerWrite()
	if r.writing {
		r.w.After(pause, func() { r.keepWriting(min(pause+pause/16, time.Second/2)) })
	}
}

func (r *migrations) replicated(primary *host, command string) {
	if words := strings.Fields(command); words[0] == "ADD" {
		w := &r.writes[number(words[2])]
		w.safe = w.safe || w.by == primary
	}
}

// sent counts a message, or the claim. A write races with each.
func (r *migrations) sent(by *store, p *pipe) {
	r.w.After(r.w.UpTo(latency), r.offerWrite)
	r.countdown--
	if r.countdown != 0 {
		return
	}
	for range 1 + r.w.Intn(2) {
		h := sim.Pick(r.w, r.sides[:]...)
		fault := r.w.Intn(len(migrationFaults))
		r.w.After(r.w.UpTo(2*saveTime), func() {
			r.w.Logf("fault %d at %s after a message of %s", fault, h.Name, by.node.Name)
			if h.Running() {
				migrationFaults[fault](r, h.server, p)
			}
		})
	}
}

// lasting returns how long a fault lasts. Some outlast the pause of the source.
func (r *migrations) lasting() time.Duration {
	d := faultTime(r.w) * time.Duration(1+r.w.Intn(2))
	r.healedAt = max(r.healedAt, r.w.Now()+d)
	return d
}

var migrationFaults = []func(r *migrations, s *server, p *pipe){
	func(_ *migrations, _ *server, p *pipe) { p.Cut() },
	func(r *migrations, _ *server, p *pipe) { sim.Pick(r.w, p.Slow, p.Freeze)(3 * faultTime(r.w)) },
	func(r *migrations, s *server, _ *pipe) { s.Pause(r.lasting()) },
	func(r *migrations, s *server, _ *pipe) { r.isolate(r.lasting(), s.host) },
	(*migrations).isolateShard,
	func(r *migrations, _ *server, _ *pipe) { r.sides[0].Partition(r.sides[1].Host, r.lasting()) },
	func(r *migrations, s *server, _ *pipe) { s.slowUntil = r.w.Now() + r.lasting() },
	func(r *migrations, s *server, _ *pipe) { r.replace(s, cluster.Graceful) },
	func(r *migrations, s *server, _ *pipe) { r.replace(s, cluster.Force) },
	(*migrations).crash, (*migrations).crash,
}

func (r *migrations) replace(primary *server, mode cluster.FailoverMode) {
	if heir := r.replicaOf(primary.host); heir != nil && heir.Running() {
		_ = heir.failover(mode) // the failover may be refused
		r.healedAt = max(r.healedAt, r.w.Now()+heir.settings.ManualTimeout)
	}
}

func (r *migrations) isolateShard(primary *server, _ *pipe) {
	if replica := r.replicaOf(primary.host); replica != nil {
		r.isolate(r.lasting(), primary.host, replica.host)
	}
}

func (r *migrations) crash(s *server, _ *pipe) {
	s.kill(r.w.OneIn(2))
	r.w.After(r.lasting(), func() { s.start(0) })
}

// check checks the invariants oneCopy and losesNothing.
func (r *migrations) check() {
	owner := r.owner()
	for _, h := range r.hosts {
		inShard := h.server == owner || h.server.role.Primary == owner.id
		if !inShard && len(h.server.store.lists) > 0 {
			r.w.Failf(oneCopy, "%s has keys of %s", h.Name, owner.Name)
		}
	}

	copies := make([]int, len(r.writes))
	for slot := range movingSlots {
		for _, n := range owner.store.lists[slot] {
			copies[n]++
		}
	}
	for n := range r.writes {
		switch w := &r.writes[n]; {
		case copies[n] > 1:
			r.w.Failf(oneCopy, "%s has write %d twice", owner.Name, n)
		case copies[n] == 1:
			w.safe = true
		case w.gone || r.replaced[w.by] && !w.safe:
			w.gone = true
		default:
			r.w.Failf(losesNothing, "%s lacks write %d of %d, which %s took", owner.Name, n, len(r.writes), w.by.Name)
		}
	}
}

func TestMigrations(t *testing.T) {
	situations := []string{
		"State: success", "Connection lost to source", "Process restarted", "during slot import",
		"Taking writes again", "no longer owned by myself", "dirty slot",
	}
	explore(t, situations, func(w *sim.World, reached map[string]int) { playMigrations(w, migrationFlaws{}, reached) })
}

func TestMigrationControls(t *testing.T) {
	testkit.Slow(t)
	for name, c := range map[string]struct {
		flaws migrationFlaws
		want  sim.Invariant
	}{
		"the source does not pause":        {migrationFlaws{neverPause: true}, losesNothing},
		"the source sends no later writes": {migrationFlaws{snapshotOnly: true}, losesNothing},
		"the target ignores its replica":   {migrationFlaws{ignoreReplicas: true}, losesNothing},
		"unsettled slots take writes":      {migrationFlaws{ignoreUnsettled: true}, losesNothing},
		"nobody deletes stray keys":        {migrationFlaws{keepStrays: true}, oneCopy},
	} {
		t.Run(name, func(t *testing.T) {
			sim.Control(t, c.want, func(w *sim.World) { playMigrations(w, c.flaws, nil) })
		})
	}
}
