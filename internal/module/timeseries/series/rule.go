package series

import (
	"bytes"
	"math"

	"sigrun/internal/base/lenprefix"
)

// Rule is a compaction rule. It downsamples a series, the source, into another one, the destination: each bucket of
// time becomes one sample, at the time of the bucket's start.
//
// The rule aggregates only the bucket of the newest sample, the open one, as its samples arrive. The first sample of a
// later bucket closes it, and the caller then writes the result to the destination. A late sample or a deletion cannot
// be folded into most aggregates, so the caller has their bucket recomputed from the source (see [History]).
type Rule struct {
	Buckets
	Open  int64 // the start of the open bucket, or NoBucket
	State Accumulator
}

// NoBucket is Rule.Open before the first sample.
const NoBucket = -1

// NewRule returns a rule that has seen no sample.
func NewRule(kind Aggregator, b Buckets) Rule {
	return Rule{Buckets: b, Open: NoBucket, State: Accumulator{Kind: kind}}
}

// Holds reports whether time t is in the open bucket.
func (r *Rule) Holds(t int64) bool {
	start, _ := r.Around(t)
	return start == r.Open
}

// Latest returns the open bucket as it is so far, unless it is empty.
func (r *Rule) Latest() (s Sample, ok bool) {
	if r.Open == NoBucket || r.State.n == 0 {
		return s, false
	}
	return Sample{Time: r.Open, Value: r.State.value()}, true
}

// closedBy returns the final value of the open bucket, given next, the first sample after it. ok is false if the bucket
// is empty.
func (r *Rule) closedBy(next Sample) (s Sample, ok bool) {
	s, ok = r.Latest()
	if ok && r.State.Kind == TWA && !math.IsNaN(next.Value) {
		_, last := r.Around(r.Open)
		s.Value = r.State.averageBefore(next, last+1)
	}
	return s, ok
}

// Feed takes the source's newest sample, and returns the bucket that it has closed, if any.
func (r *Rule) Feed(s Sample) (closed Sample, ok bool) {
	if start, _ := r.Around(s.Time); start > r.Open {
		closed, ok = r.closedBy(s)
		old := r.State
		r.Open, r.State = start, Accumulator{Kind: old.Kind}
		if old.Kind == TWA && (old.n > 0 || old.preceded) {
			r.State.setSampleBefore(old.kept, start)
		}
	}
	r.State.add([]Sample{s})
	return closed, ok
}

// AwaitsNumber reports whether the next non-NaN sample will change a closed bucket. That happens to a time-weighted
// average if only NaN has followed the bucket, so that there was no value to interpolate towards.
func (r *Rule) AwaitsNumber() bool { return r.State.preceded && r.State.n == 0 }

// Link is a rule with the key of its destination.
type Link struct {
	Rule
	Key []byte
}

// Rules returns a view of the rules, which the caller may change.
func (s Series) Rules() []Rule { return s.rules.all(s.heap) }

// EachRule yields views of the rules and of the keys of their destinations.
func (s Series) EachRule(yield func(r *Rule, key []byte) bool) {
	rules := s.Rules()
	keys := s.destinations.all(s.heap)
	for i := range rules {
		var key []byte
		key, keys = lenprefix.Cut(keys)
		if !yield(&rules[i], key) {
			return
		}
	}
}

// RuleFor returns a view of the rule with that destination, or nil.
func (s Series) RuleFor(destination []byte) *Rule {
	for r, key := range s.EachRule {
		if bytes.Equal(key, destination) {
			return r
		}
	}
	return nil
}

// Links returns copies of the rules.
func (s Series) Links() (links []Link) {
	for r, key := range s.EachRule {
		links = append(links, Link{*r, bytes.Clone(key)})
	}
	return links
}

// SetLinks replaces the rules.
func (s Series) SetLinks(links []Link) {
	var rules []Rule
	var keys []byte
	for _, l := range links {
		rules = append(rules, l.Rule)
		keys = lenprefix.Append(keys, l.Key)
	}
	s.rules.set(s.heap, rules)
	s.destinations.set(s.heap, keys)
}

// Source returns a view of the key whose rule writes to s, if there is one.
func (s Series) Source() (key []byte, ok bool) {
	if s.source.len == 0 {
		return nil, false
	}
	key, _ = lenprefix.Cut(s.source.all(s.heap))
	return key, true
}

// SetSource copies key.
func (s Series) SetSource(key []byte) { s.source.set(s.heap, lenprefix.Append(nil, key)) }

// ClearSource undoes SetSource.
func (s Series) ClearSource() { s.source.set(s.heap, nil) }
