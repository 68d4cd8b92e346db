package tscmd

import (
	"math"

	"sigrun/internal/command"
	"sigrun/internal/module/timeseries/series"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/sys/offheap"
)

// reachesDestination reports whether a sample at time t may change a destination of s. A sample in the open bucket of
// each rule does not, unless the line of a TWA joins it to the bucket before. pending is the latest time that the
// command adds before this sample, or 0.
func reachesDestination(s series.Series, t, pending int64) bool {
	newest, _ := s.Last()
	mayBeLate := t <= max(newest.Time, pending)
	rules := s.Rules()
	for i := range rules {
		r := &rules[i]
		mayBeFirstNumber := r.State.Kind == series.TWA && (mayBeLate || r.AwaitsNumber())
		if mayBeFirstNumber || !r.Holds(t) {
			return true
		}
	}
	return false
}

// cascade carries a change of a series through its rules, and through the rules of their destinations. It is passed by
// value, so each level has its own depth.
//
// TS.CREATERULE refuses cycles and long chains, but RESTORE can bring them. So a cascade stops at maxChain, and at its
// origin. Every cycle leads back there, because each series has only one source.
type cascade struct {
	c      *command.Ctx
	origin offheap.Ref // the series that the command has changed
	depth  int         // the number of rules that the change has passed
}

// stepsPerRule is the work of passing a sample to a rule, and perhaps on to its destination.
const stepsPerRule = 20

// charge charges the budget for the work that the rules of s have if its sample at time t changes, and reports whether
// that may happen. Unless the sample is the newest, each rule computes its bucket again, and a TWA its neighbors too.
func (cs cascade) charge(s keyedSeries, t int64) bool {
	if len(s.Rules()) == 0 {
		return true
	}
	budget := cs.c.Budget()
	if last, _ := s.Last(); t > last.Time {
		return budget.Work(stepsPerRule * len(s.Rules()))
	}

	cs.depth++
	for r, key := range s.EachRule {
		for _, inBucket := range append(r.History(s.Series).Neighbors(t, t), t) {
			if !cs.chargeBucket(s, r, key, inBucket) {
				return false
			}
		}
	}
	return true
}

// chargeBucket charges the budget for recomputing rule r's bucket at time t, and for the rules of its destination. It
// reports whether the budget allows that.
func (cs cascade) chargeBucket(s keyedSeries, r *series.Rule, key []byte, t int64) bool {
	if !cs.c.Budget().Work(stepsPerRule + r.History(s.Series).Steps(t)) {
		return false
	}
	if r.Holds(t) || cs.depth > maxChain {
		return true
	}
	d, ok := destinationOf(cs.c, s, key)
	first, _ := r.Around(t)
	return !ok || cs.charge(d, first)
}

// put adds a sample to s, which is open in m.
func (cs cascade) put(m *keyspace.Mutable, s keyedSeries, x series.Sample, p series.Policy) series.Outcome {
	outcome := s.Put(x, p)
	if !outcome.Changed() {
		return outcome
	}
	m.Changed(1)
	if len(s.Rules()) == 0 {
		return outcome
	}

	cs.depth++
	if outcome == series.Appended {
		cs.afterAppend(s, x)
	} else {
		cs.afterAmend(s, x.Time, x.Time)
	}
	return outcome
}

// afterAppend feeds the newest sample to the rules, and writes the buckets that it closes.
func (cs cascade) afterAppend(s keyedSeries, x series.Sample) {
	for r, key := range s.EachRule {
		endsLine := r.AwaitsNumber() && !math.IsNaN(x.Value)
		if closed, ok := r.Feed(x); ok && cs.writeBucket(s, key, closed) {
			cs.c.Event(command.EventModule, "ts.add:dest", key)
		}
		if endsLine {
			cs.refreshNeighbors(s, r, key, x.Time, x.Time)
		}
	}
}

// afterAmend brings the rules up to date after late samples in [from, to], which is within one bucket of each.
func (cs cascade) afterAmend(s keyedSeries, from, to int64) {
	for r, key := range s.EachRule {
		cs.refresh(s, r, key, from)
		cs.refreshNeighbors(s, r, key, from, to)
	}
}

// refresh has a rule compute the bucket of time t again, whether that is open or closed.
func (cs cascade) refresh(s keyedSeries, r *series.Rule, key []byte, t int64) {
	newest, _ := s.Last()
	if r.SameBucket(newest.Time, t) || r.Holds(t) {
		r.History(s.Series).Reopen(t)
	} else {
		cs.recomputeBucket(s, r, key, t)
	}
}

// refreshNeighbors refreshes the other buckets that depend on the samples in [from, to].
func (cs cascade) refreshNeighbors(s keyedSeries, r *series.Rule, key []byte, from, to int64) {
	for _, t := range r.History(s.Series).Neighbors(from, to) {
		cs.refresh(s, r, key, t)
	}
}

// delete removes the samples in [from, to] from s, which is open in m, and returns their number.
func (cs cascade) delete(m *keyspace.Mutable, s keyedSeries, from, to int64) int {
	n := s.Delete(from, to)
	if n > 0 {
		m.Changed(1)
		cs.depth++
		for r, key := range s.EachRule {
			cs.afterDelete(s, r, key, from, to)
		}
	}
	return n
}

// afterDelete brings a rule and its destination up to date. The bucket of the newest sample that is left becomes the
// open one. Of the closed buckets in the range, the two at its ends may still have samples.
func (cs cascade) afterDelete(s keyedSeries, r *series.Rule, key []byte, from, to int64) {
	firstBucket, _ := r.Around(from)
	lastBucket, _ := r.Around(to)
	newest, hasSamples := s.Last()
	if !hasSamples {
		*r = series.NewRule(r.State.Kind, r.Buckets)
		cs.deleteBuckets(s, key, firstBucket, lastBucket)
		return
	}

	open, _ := r.Around(newest.Time)
	if open < r.Open { // a closed bucket opens again
		cs.deleteBuckets(s, key, open, r.Open)
	}
	if to >= open {
		r.History(s.Series).Reopen(open)
	}
	if firstBucket < open {
		cs.recomputeBucket(s, r, key, firstBucket)
		cs.deleteBuckets(s, key, firstBucket+1, min(lastBucket, open)-1)
	}
	if firstBucket < lastBucket && lastBucket < open {
		cs.recomputeBucket(s, r, key, lastBucket)
	}
	cs.refreshNeighbors(s, r, key, from, to)
}

// The other methods change the destination of s that has the given key.

// open opens the destination into m, unless the cascade has to stop here.
func (cs cascade) open(m *keyspace.Mutable, s keyedSeries, key []byte) (d keyedSeries, ok bool) {
	d, ok = destinationOf(cs.c, s, key)
	if !ok || d.Ref == cs.origin || cs.depth > maxChain {
		return d, false
	}
	return d, m.Open(cs.c.Tx, d.key)
}

func (cs cascade) writeBucket(s keyedSeries, key []byte, bucket series.Sample) (changed bool) {
	var m keyspace.Mutable
	d, ok := cs.open(&m, s, key)
	return ok && cs.put(&m, d, bucket, series.Overwrite).Changed()
}

func (cs cascade) deleteBuckets(s keyedSeries, key []byte, from, to int64) {
	var m keyspace.Mutable
	if d, ok := cs.open(&m, s, key); ok {
		cs.delete(&m, d, from, to)
	}
}

// recomputeBucket computes the closed bucket of time t again.
func (cs cascade) recomputeBucket(s keyedSeries, r *series.Rule, key []byte, t int64) {
	if bucket, ok := r.History(s.Series).Bucket(t); ok {
		cs.writeBucket(s, key, bucket)
	} else {
		cs.deleteBuckets(s, key, bucket.Time, bucket.Time)
	}
}
