package keyspace

import (
	"sigrun/internal/storage/eviction"
	"sigrun/internal/storage/eviction/adaptive"
)

// An adaptive policy ranks the keys within one table. Something else has to decide which table gives up a key.
//
// The obvious choice is the table that is being written to. But then no table ever grows at the expense of another, and
// a database that nobody uses any more keeps its memory. Equal shares are wrong too, because databases differ in size,
// and hash tags make partitions differ. Evicting from each table in proportion to its size would take keys from a table
// in which all are hot.
//
// So tables get policy steps, rather than evictions, in proportion to their size. Each step examines one key, so all
// keys are examined equally often, as if by one CLOCK hand over the whole Share. A table whose keys have all been
// hit loses none in its turn. Each Evictor makes its own rounds over the populated tables, so loops share nothing but
// the tables themselves.

const (
	// stepsPerTurn is how many steps a table of average size takes in each round.
	stepsPerTurn = 4
	// maxStepsPerKey limits the steps per key in each round. The keys of very small tables need time to be hit between
	// two examinations.
	maxStepsPerKey = 0.25
	// maxStepsWithoutVictim is the number of steps without a victim after which an eviction settles for a key that has
	// been hit.
	maxStepsWithoutVictim = 1024
	// maxRecentShare limits the share of keys that are protected from eviction as recently written. Above it, their
	// generation ends early, so that victims stay easy to find. Only a cache that has lost most of its keys reaches the
	// limit.
	maxRecentShare = 0.75
)

// rotation is an Evictor's place in its round over the tables. The zero value is at the end of a round.
type rotation struct {
	dbs           []*populatedDB // the databases that this round visits
	db, partition int            // the current table; db is an index into dbs
	begun         bool           // the table has been given its steps for this turn
	keys          int            // evictable keys counted so far in this round
	lastKeys      int            // evictable keys counted in the previous round

	generation *adaptive.Generation // the generation that was current at the start of this round
	recent     int                  // upper bound on the recently written keys among those counted
}

// rotate puts the next victim of an adaptive policy into the pool. It returns false if no key can be evicted, or if it
// meets a partition that a slow command holds.
func (e *Evictor) rotate(t *Txn, p eviction.Policy) bool {
	r := &e.rotation
	e.pool.Clear()
	steps, wholeRound := 0, false
	for {
		if !r.seek() {
			if wholeRound && r.keys == 0 {
				return false
			}
			r.nextRound(e.share, p)
			wholeRound = true
			continue
		}
		t.db = r.dbs[r.db].number
		part := t.ks.partitions[r.partition]
		if !e.lock(t, part) {
			return false
		}
		found := e.turn(t, part, p, &steps)
		t.Unlock()
		if found {
			return true
		}
		r.partition, r.begun = r.partition+1, false
	}
}

func (r *rotation) nextRound(s *Share, p eviction.Policy) {
	if float64(r.recent) > maxRecentShare*float64(r.keys) {
		s.generations.End(r.generation)
	}
	*r = rotation{dbs: s.populated[scopeOf(p)].dbs(), lastKeys: r.keys, generation: s.generations.Current()}
}

// seek skips the tables that are not populated, and reports whether the round has another one.
func (r *rotation) seek() bool {
	for ; r.db < len(r.dbs); r.db, r.partition = r.db+1, 0 {
		for next := range r.dbs[r.db].partitionsFrom(r.partition) {
			if next < r.partition {
				break // partitionsFrom has wrapped around
			}
			r.partition = next
			return true
		}
	}
	return false
}

// turn runs the policy of the selected database's table in part, until it finds a victim or has used up the table's
// steps for this round. It adds the steps taken to *steps.
func (e *Evictor) turn(t *Txn, part *partition, p eviction.Policy, steps *int) (found bool) {
	tb := part.selected(t)
	if !tb.has(scopeOf(p)) {
		t.forgetIfEmpty(part, scopeOf(p))
		return false
	}
	t.use(part, tb.account)
	a := t.ks.adaptiveOf(part, tb)
	if !e.rotation.begun {
		e.rotation.begin(a)
	}
	for a.steps >= 1 {
		a.steps--
		*steps++
		k, ok := a.step(*steps > maxStepsWithoutVictim)
		if ok && !t.Hidden(a.record(k).Key()) {
			e.offer(t, p, a.record(k))
			return true
		}
	}
	return false
}

// readmit treats a victim that has to be spared as a new key. If the victim stayed the only old key of its table, the
// policy would never offer another.
func (e *Evictor) readmit(t *Txn, c eviction.Candidate) {
	t.db = c.DB
	if !e.lock(t, t.ks.partitionOf(c.Hash)) {
		return
	}
	defer t.Unlock()
	var l location
	if !t.find(Key{B: c.Key, Hash: c.Hash}, &l) || l.tb.adaptive == nil {
		return
	}
	if r := l.pos.Ref(); !l.tb.adaptive.State(adaptive.Key(r)).IsNew() {
		l.admit(t, r, c.Hash)
	}
}

// begin gives a table its share of the round's steps.
func (r *rotation) begin(a *adaptiveTable) {
	keys := a.tb.d.Count(a.volatile, a.part.subtablesOf(a.ks, a.ks.hidden, false))
	a.hidden = a.tb.d.Count(a.volatile, nil) - keys
	r.keys += keys
	r.recent += min(a.recent.Len(), keys)
	a.account() // Len may have freed the generations that have ended
	r.begun = true
	allKeys := max(r.lastKeys, r.keys, 1) // the last round may have been long ago, in a much smaller cache
	allSteps := stepsPerTurn * len(a.ks.partitions) * len(r.dbs)
	a.steps += float64(keys) * min(float64(allSteps)/float64(allKeys), maxStepsPerKey)
}
