package tscmd

import (
	"sigrun/internal/command"
	"sigrun/internal/module/timeseries/series"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/sys/offheap"
)

// backfill lets TS.MADD compute a bucket twice for many late samples, instead of once for each.
//
// The first sample of a gap goes through the rules as usual. Further new samples in the same buckets
// are only stored, and the rules catch up before anything else happens to the series or to a
// destination. That leaves the same data as adding the samples one by one.
type backfill struct {
	c     *command.Ctx
	gaps  []*gap               // in the order of the command
	byRef map[offheap.Ref]*gap // the current gap of each series
}

// gap is the part of a series that is being filled: the times that share a bucket with from, under each rule.
type gap struct {
	s        keyedSeries
	from, to int64 // the times of the outermost samples that were added
	stale    bool  // the rules have not seen all samples
}

// covers reports whether a sample at time t is late, and in the buckets of g.
func (g *gap) covers(t int64) bool {
	rules := g.s.Rules()
	for i := range rules {
		if !rules[i].SameBucket(g.from, t) {
			return false
		}
	}
	newest, _ := g.s.Last()
	return t < newest.Time
}

// insert stores a in s, which is open in m, if it is a new sample in the gap of s. It reports
// whether it did.
func (b *backfill) insert(m *keyspace.Mutable, s keyedSeries, a *addition) bool {
	g := b.byRef[s.Ref]
	if g == nil || !g.covers(a.Time) || !b.c.Budget().Work(stepsPerRule*len(s.Rules())) {
		return false
	}
	if s.Put(a.Sample, series.Block) != series.Amended {
		return false
	}

	m.Changed(1)
	a.outcome = series.Amended
	a.inserted = true
	g.from, g.to = min(g.from, a.Time), max(g.to, a.Time)
	if !g.stale {
		g.stale = true
		// The rules have to catch up in any case, so a refusal stops only the next sample.
		cascade{c: b.c, origin: s.Ref}.charge(s, a.Time)
	}
	return true
}

// beforeAdd is called before a sample is added to s without the backfill shortcut. It runs the postponed recomputations
// that the sample depends on.
func (b *backfill) beforeAdd(s keyedSeries) {
	if len(b.gaps) == 0 {
		return
	}
	if _, isDestination := s.Source(); isDestination {
		b.finish()
	} else if g := b.byRef[s.Ref]; g != nil {
		b.catchUp(g)
		delete(b.byRef, s.Ref)
	}
}

// afterAdd is called after a sample was added to s without the backfill shortcut. An out-of-order sample may start a
// new gap.
func (b *backfill) afterAdd(s keyedSeries, a *addition) {
	switch {
	case a.outcome.Changed() && !a.storedUnderAnyPolicy():
		// This sample splits the TS.MADD that replicas get. End the gaps here too, so that their work does not exceed
		// what was charged.
		b.finish()
	case a.inserted && b.mayPostpone(s, a.Time):
		if b.byRef == nil {
			b.byRef = map[offheap.Ref]*gap{}
		}
		g := &gap{s: s, from: a.Time, to: a.Time}
		b.gaps = append(b.gaps, g)
		b.byRef[s.Ref] = g
	}
}

// mayPostpone reports whether the rules of s may defer recomputing the buckets of time t. They may not if s is part of
// a chain of rules, where intermediate results can have lasting effects.
func (b *backfill) mayPostpone(s keyedSeries, t int64) bool {
	if _, isDestination := s.Source(); isDestination || len(s.Rules()) == 0 {
		return false
	}
	for r, key := range s.EachRule {
		if r.Holds(t) && r.State.Kind != series.TWA {
			continue
		}
		if d, ok := destinationOf(b.c, s, key); ok && len(d.Rules()) > 0 {
			return false
		}
	}
	return true
}

// catchUp has the rules compute the buckets of g again, if they have missed samples.
func (b *backfill) catchUp(g *gap) {
	if g.stale {
		g.stale = false
		cascade{c: b.c, origin: g.s.Ref, depth: 1}.afterAmend(g.s, g.from, g.to)
	}
}

// finish brings all rules up to date, and ends all gaps.
func (b *backfill) finish() {
	for _, g := range b.gaps {
		b.catchUp(g)
	}
	b.gaps = nil
	b.byRef = nil
}
