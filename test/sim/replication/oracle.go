package replication

import (
	"sigrun/internal/repl"
	"sigrun/test/sim"
)

// The invariants. TestControls breaks each of them on purpose.
const (
	equalData      sim.Invariant = "equal data at equal ID and offset"
	exactlyOnce    sim.Invariant = "no effect is lost or applied twice"
	historiesAgree sim.Invariant = "a partial sync only where the histories agree"
	partialIfDue   sim.Invariant = "no full sync where a partial one is due"
	safeFailover   sim.Invariant = "an unforced FAILOVER loses no write"
	honestWait     sim.Invariant = "WAIT and WAITAOF count only replicas that have the write"
	fullDrain      sim.Invariant = "a drain ends only when the replicas have all writes"
	keepsData      sim.Invariant = "a primary that has lost its data does not empty its replicas"
	converges      sim.Invariant = "the fleet converges once the faults stop"
	contracts      sim.Invariant = "actions keep their contracts"
	soundNode      sim.Invariant = "a node passes its own check"
)

// oracle knows what has really happened. It takes nothing from a node's own records.
type oracle struct {
	w       *sim.World
	parents []WriteID // for each write, the one before it on its primary
	seen    map[repl.Position]dataset
	reached map[string]int // how often each situation of interest came up
}

func (o *oracle) newWrite(after WriteID) WriteID {
	o.parents = append(o.parents, after)
	return WriteID(len(o.parents) - 1)
}

// includes reports whether a dataset whose last write is last has seen write.
func (o *oracle) includes(last, write WriteID) bool {
	for last > write {
		last = o.parents[last]
	}
	return last == write
}

// execute runs a command of the stream, and checks that it is the next write if it is one.
func (o *oracle) execute(who string, s *state, words []string) {
	before := s.data.Last
	s.execute(words)
	if now := s.data.Last; (words[0] == "APPEND" || words[0] == "FLUSHALL") && o.parents[now] != before {
		o.w.Failf(exactlyOnce, "%s applies write %d after %d instead of after %d", who, now, before, o.parents[now])
	}
}

// checkState compares s with every server that has ever been at its position.
func (o *oracle) checkState(who string, s *state) {
	at := repl.Position{ID: s.id, Offset: s.offset}
	switch want, known := o.seen[at]; {
	case s.id == "":
	case !known:
		o.seen[at] = s.data
	case s.data != want:
		o.w.Failf(equalData, "%s has %v at %s:%d, another had %v", who, s.data, s.id, s.offset, want)
	}
}

// checkSync judges the answer to the PSYNC of a replica, by the state that it really had.
func (o *oracle) checkSync(primary *store, backlog int64, replica state, continued bool) {
	if continued {
		if data, ok := primary.past[replica.offset]; !ok || data != replica.data {
			o.w.Failf(historiesAgree, "the replica has %v, and its primary had %v there", replica, data)
		}
		o.reached["partial sync"]++
		if replica.id != primary.id {
			o.reached["partial sync to a new ID"]++
		}
		return
	}
	related := replica.id == primary.id || replica.id == primary.previousID && replica.offset <= primary.branchedAt
	switch behind := primary.offset - replica.offset; {
	case replica.id == "" || !related || behind < 0:
	case behind <= min(backlog, int64(len(primary.feed))):
		o.w.Failf(partialIfDue, "the replica at %s:%d is only %d bytes behind", replica.id, replica.offset, behind)
	default:
		o.reached["backlog too short"]++
	}
}
