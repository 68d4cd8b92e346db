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

type migrationFlaws struct{ neverPause, snapshotOnly, keepStrays, ignoreReplicas bool }

// migrations moves slots around a fleet under writes. Most rounds have a fault, which strikes right
// after a random message of the protocol.
//
// While all primaries keep their role, every acknowledged write must survive. A failover may lose
// what its replica did not have. If it overlaps the handover, two nodes may also claim the slots
// at once, and the loser's writes since the grant are gone. All other writes must survive.
type migrations struct {
	*fleet
	flaws  migrationFlaws
	stores map[*host]*store
	writes []write

	// The present round.
	writing, granted, failover bool
	countdown                  int // messages until the fault
	healedAt                   time.Duration
	sides                      [2]*host
}

type write struct {
	by         *host
	afterGrant bool
	safe       bool // even in a failover
	excused    bool
}

func playMigrations(w *sim.World, flaws migrationFlaws, reached map[string]int) {
	r := &migrations{fleet: newFleet(w, 6), flaws: flaws, stores: map[*host]*store{}}
	r.reached, r.afterStep = reached, r.follow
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
	r.writing, r.granted, r.failover = true, false, false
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
	r.w.Advance(time.Second)
	r.check()
}

// offerWrite offers a write to every node.
func (r *migrations) offerWrite() {
	for _, h := range r.hosts {
		if n := len(r.writes); r.writing && r.stores[h].add(n%movingSlots, n) {
			r.writes = append(r.writes, write{by: h, afterGrant: r.granted})
		}
	}
}

// keepWriting slows down, to keep long faults cheap.
func (r *migrations) keepWriting(pause time.Duration) {
	if r.offerWrite(); r.writing {
		r.w.After(pause, func() { r.keepWriting(min(pause+pause/16, time.Second/2)) })
	}
}

func (r *migrations) replicated(primary *host, command string) {
	if words := strings.Fields(command); words[0] == "ADD" {
		w := &r.writes[number(words[2])]
		w.safe = w.safe || w.by == primary && !w.afterGrant
	}
}

// sent counts a message, or the claim. A write races with each.
func (r *migrations) sent(by *store, p *pipe) {
	r.w.After(r.w.UpTo(latency), r.offerWrite)
	if r.countdown--; r.countdown != 0 {
		return
	}
	s, fault, brief := sim.Pick(r.w, r.sides[:]...).server, r.w.Intn(8), r.w.UpTo(nodeTimeout/2)
	r.failover = fault >= 3
	r.w.After(r.w.UpTo(2*saveTime), func() {
		switch r.w.Logf("fault %d at %s after a message of %s", fault, s.Name, by.Name); fault {
		case 0:
			p.Cut()
		case 1:
			sim.Pick(r.w, p.Slow, p.Freeze)(3 * faultTime(r.w))
		case 2:
			s.Pause(brief)
		case 3:
			d := faultTime(r.w)
			r.isolate(d, s.host)
			r.healedAt = r.w.Now() + d
		case 4:
			_ = r.replicaOf(s.host).failover(cluster.Graceful) // it may be refused
		default:
			s.kill(r.w.OneIn(2))
			r.healedAt = r.w.Now() + faultTime(r.w)
			r.w.After(r.healedAt-r.w.Now(), func() { s.start(0) })
		}
	})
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
		case w.excused || r.failover && !w.safe:
			w.excused = true
		default:
			r.w.Failf(losesNothing, "%s lacks write %d of %d, which %s took", owner.Name, n, len(r.writes), w.by.Name)
		}
	}
}

func TestMigrations(t *testing.T) {
	reached := map[string]int{"State: success": 0, "Connection lost to source": 0, "Process restarted": 0, "during slot import": 0,
		"Write loss risk": 0, "no longer owned by myself": 0}
	seeds := sim.Explore(t, func(w *sim.World) { playMigrations(w, migrationFlaws{}, reached) })
	for text, n := range reached {
		if t.Logf("%8d %s", n, text); n == 0 && seeds >= sim.DefaultSeeds {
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
		"nobody deletes stray keys":        {migrationFlaws{keepStrays: true}, oneCopy},
	} {
		t.Run(name, func(t *testing.T) {
			sim.Control(t, c.want, func(w *sim.World) { playMigrations(w, c.flaws, nil) })
		})
	}
}
