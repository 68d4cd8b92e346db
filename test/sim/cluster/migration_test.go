package cluster

import (
	"slices"
	"strings"
	"testing"
	"time"

	"sigrun/internal/cluster"
	"sigrun/internal/cluster/migration"
	"sigrun/test/sim"
)

const oneCopy sim.Invariant = "a write is applied once, and only the owner's shard keeps it"

// movingSlots is how many slots move, from 0 on.
const movingSlots = 2

type migrationFlaws struct{ neverPause, snapshotOnly, keepStrays, ignoreReplicas, ignoreUnsettled bool }

// migrations moves slots around a fleet under writes. Most rounds have a fault, which strikes right
// after a random message of the protocol.
//
// Every acknowledged write must survive, whatever happens to the migration. Replication is
// asynchronous, so a primary that is replaced may lose what its replica never got.
type migrations struct {
	*fleet
	flaws  migrationFlaws
	stores map[*host]*store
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
	r := &migrations{fleet: newFleet(w, 6), flaws: flaws, stores: map[*host]*store{}, replaced: map[*host]bool{}}
	r.reached, r.afterStep, r.fleet.flaws.ignoreUnsettled = reached, r.follow, flaws.ignoreUnsettled
	r.restore(3, cluster.TickPeriod)
	r.settle()
	for i := 0; i < 3 && r.paired(); i++ {
		r.round()
	}
}

// paired reports whether each primary has a replica. A target that is replaced before its claim
// gets out may come back as a shard of its own.
func (r *migrations) paired() bool {
	return !slices.ContainsFunc(r.hosts, func(h *host) bool { return h.server.role.Primary == "" && r.replicaOf(h) == nil })
}

func (r *migrations) replicaOf(primary *host) *server {
	for _, h := range r.hosts {
		if h.server.role.Primary == primary.id {
			return h.server
		}
	}
	return nil
}

func (r *migrations) follow(s *server) {
	switch old := r.stores[s.host]; {
	case old == nil:
		r.stores[s.host] = r.open(s, nil)
	case old.server != s:
		r.stores[s.host] = r.open(s, old.stream)
	}
	r.stores[s.host].follow()
}

func (r *migrations) owner() *store { return r.stores[r.byID[r.stores[r.hosts[0]].view.Owner(0).ID]] }

func (r *migrations) round() {
	source := r.owner()
	target := sim.Pick(r.w, slices.DeleteFunc(slices.Clone(r.hosts), func(h *host) bool { return h == source.host || h.server.role.Primary != "" })...)
	r.sides, r.countdown = [2]*host{source.host, target}, 1+r.w.Intn(10)
	r.writing, r.replaced = true, map[*host]bool{}
	if r.w.OneIn(2) {
		r.replicaOf(sim.Pick(r.w, r.sides[:]...)).lagUntil = r.w.Now() + nodeTimeout/2
	}
	r.keepWriting(10 * time.Millisecond)
	r.w.Advance(2 * cluster.TickPeriod)
	var job *migration.Job
	source.event(func() { job = source.jobs.Export(r.newID(), target.id, migration.Ranges{{Last: movingSlots - 1}}) })
	r.await(time.Minute, "the end of all jobs", func() bool {
		return !slices.ContainsFunc(r.hosts, func(h *host) bool {
			return !h.Running() || !r.stores[h].jobs.Slots(func(*migration.Job) bool { return true }).Empty()
		})
	})
	r.expect(r.countdown <= 0 || job.State == migration.Success, "without a fault the job ends with %q", job.Message)
	r.w.Advance(2 * saveTime) // the fault may be yet to come
	r.w.Advance(max(r.healedAt-r.w.Now(), 0) + nodeTimeout)
	r.writing = false
	r.settle()
	r.await(time.Minute, "the slots to settle", func() bool {
		return !slices.ContainsFunc(r.hosts, func(h *host) bool { return !h.server.m.Unsettled().Empty() })
	})
	r.settle()
	r.w.Advance(time.Second)
	r.check()
}

// offerWrite offers a write to every node.
func (r *migrations) offerWrite() {
	for _, h := range r.hosts {
		if n := len(r.writes); r.writing && r.stores[h].add(n%movingSlots, n) {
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
		h, fault := sim.Pick(r.w, r.sides[:]...), r.w.Intn(len(migrationFaults))
		r.w.After(r.w.UpTo(2*saveTime), func() {
			r.w.Logf("fault %d at %s after a message of %s", fault, h.Name, by.Name)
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
		_ = heir.failover(mode) // it may be refused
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

func (r *migrations) check() {
	owner, copies := r.owner(), make([]int, len(r.writes))
	for _, h := range r.hosts {
		if st := r.stores[h]; st != owner && st.role.Primary != owner.id && len(st.lists) > 0 {
			r.w.Failf(oneCopy, "%s has keys of %s", h.Name, owner.Name)
		}
	}
	for slot := range movingSlots {
		for _, n := range owner.lists[slot] {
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
	reached := map[string]int{"State: success": 0, "Connection lost to source": 0, "Process restarted": 0, "during slot import": 0,
		"Taking writes again": 0, "no longer owned by myself": 0}
	seeds := sim.Explore(t, func(w *sim.World) { playMigrations(w, migrationFlaws{}, reached) })
	for text, n := range reached {
		t.Logf("%8d %s", n, text)
		if n == 0 && seeds >= sim.DefaultSeeds {
			t.Errorf("no seed has reached %q", text)
		}
	}
}

func TestMigrationControls(t *testing.T) {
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
