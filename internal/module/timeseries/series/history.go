package series

import (
	"cmp"
	"math"
	"slices"

	"sigrun/internal/sys/offheap"
)

// History gives a compaction rule access to the past samples of its source, to recompute buckets. It is valid until the
// source changes.
//
// A rule computes a bucket again when one of its samples changes. The bucket may begin before the retention, and its
// result must still cover all the samples that it ever got. Two things see to that:
//
//   - A trim spares the hidden samples of the oldest bucket that can still change, up to maxSpared of them. Files and
//     replicas have these samples too, in a form that RedisTimeSeries understands.
//   - Where a trim does cut through a bucket, it leaves a summary: a rule that has seen just the freed samples. No file
//     has room for it, but that of an open bucket follows from the saved rule (saved.go).
type History struct {
	rule   *Rule
	source Series
	view   View // includes the samples outside the retention
}

// maxSpared is how many samples outside the retention a trim keeps for a rule. It bounds the memory of a long bucket
// under a short retention, and exceeds the seconds in a day. Tests lower it.
var maxSpared = 1 << 17

// History returns the history of r, which is a rule of source.
func (r *Rule) History(source Series) *History {
	return &History{rule: r, source: source, view: source.View().WithHidden()}
}

func (h *History) weighted() bool { return h.rule.State.Kind == TWA }

// Reopen makes the bucket of time t the rule's open one, with all its samples.
func (h *History) Reopen(t int64) { *h.rule = h.replay(t, math.MaxInt64) }

// Bucket computes the closed bucket of time t. It has no value unless ok.
func (h *History) Bucket(t int64) (bucket Sample, ok bool) {
	again := h.replay(t, math.MaxInt64)
	next := Sample{Value: math.NaN()}
	if h.weighted() {
		_, last := again.Around(t)
		next = h.numberAfter(last)
	}
	bucket, ok = again.closedBy(next)
	bucket.Time = again.Open
	return bucket, ok
}

// replay returns a copy of the rule that has the bucket of time t open, with its samples up to a time.
func (h *History) replay(t, until int64) Rule {
	again := NewRule(h.rule.State.Kind, h.rule.Buckets)
	first, last := again.Around(t)
	again.Open = first
	if summary, ok := h.summary(); ok && summary.Open == first {
		again = summary
		if h.weighted() { // a TWA can only continue after the summary's last sample
			first = later(summary.State.kept.Time, 1)
		}
	} else if h.weighted() {
		if previous, ok := h.numberBefore(first); ok {
			again.State.setSampleBefore(previous, first)
		}
	}
	h.feed(&again.State, first, min(last, until))
	return again
}

// feed adds the stored samples in [from, to] to a.
func (h *History) feed(a *Accumulator, from, to int64) {
	h.view.Scan(from, to, false, func(run []Sample) bool {
		a.add(run)
		return true
	})
}

// numberBefore returns the last non-NaN sample before time t. It falls back to the TWA summary of the freed samples.
func (h *History) numberBefore(t int64) (Sample, bool) {
	if number, ok := h.view.lastNumber(0, t); ok {
		return number, true
	}
	summary, ok := h.summary()
	return summary.State.kept, ok && summary.State.kept.Time < t
}

// numberAfter returns the first non-NaN sample after time t. If there is none, it returns NaN at the time of the newest
// sample.
func (h *History) numberAfter(t int64) Sample {
	if number, ok := h.view.firstNumber(t, math.MaxInt64); ok {
		return number
	}
	return Sample{Time: h.source.last.Time, Value: math.NaN()}
}

// Neighbors returns a time in each other bucket that depends on the samples in [from, to]. Only a time-weighted average
// has such buckets: the buckets of the nearest non-NaN samples on both sides. If only NaN follows, the later one is the
// open bucket.
func (h *History) Neighbors(from, to int64) (times []int64) {
	if !h.weighted() {
		return nil
	}
	if previous, ok := h.numberBefore(from); ok && !h.rule.SameBucket(from, previous.Time) {
		times = append(times, previous.Time)
	}
	if next := h.numberAfter(to); next.Time > to && !h.rule.SameBucket(to, next.Time) {
		times = append(times, next.Time)
	}
	return times
}

// Steps is about the work of computing the bucket of time t, in the steps of a budget.
func (h *History) Steps(t int64) int {
	first, last := h.rule.Around(t)
	if h.weighted() {
		previous, _ := h.view.lastNumber(0, first)
		first, last = previous.Time, max(last, h.numberAfter(last).Time)
	}
	return h.view.Steps(first, last)
}

// neededFrom returns the time of the oldest sample that a trim must keep for the rule, if samples can still change from
// floor on.
func (h *History) neededFrom(floor int64) int64 {
	from, _ := h.rule.Around(floor)
	if h.weighted() { // a TWA also needs the previous bucket, and the last non-NaN sample before that
		if previous, ok := h.view.lastNumber(0, floor); ok {
			from, _ = h.rule.Around(previous.Time)
		}
		if previous, ok := h.view.lastNumber(0, from); ok {
			from = previous.Time
		}
	}
	if h.view.stored > maxSpared && h.view.lenFrom(from)-h.view.lenFrom(floor) > maxSpared {
		return floor
	}
	return from
}

// summarize returns the summary that the rule needs once the samples before cut are freed, if it needs one.
func (h *History) summarize(cut int64) (summary Rule, needed bool) {
	t := cut
	if h.weighted() { // a TWA interpolates from the last freed non-NaN sample, whatever its bucket
		previous, _ := h.numberBefore(cut)
		t = previous.Time
	}
	summary = h.replay(t, cut-1)
	return summary, summary.State.n > 0
}

func (h *History) summary() (summary Rule, ok bool) {
	all := h.source.summaries.all(h.source.heap)
	i, ok := slices.BinarySearchFunc(all, *h.rule, compareKinds)
	if !ok {
		return summary, false
	}
	return all[i], true
}

// summaries holds the partial aggregates of a series' freed samples, sorted by compareKinds. They are keyed by
// aggregator and buckets, not by rule, so adding or removing a rule does not affect them.
type summaries struct{ array[Rule] }

func compareKinds(a, b Rule) int {
	return cmp.Or(
		cmp.Compare(a.Duration, b.Duration), cmp.Compare(a.Align, b.Align), cmp.Compare(a.State.Kind, b.State.Kind))
}

func (s *summaries) store(h *offheap.Heap, list []Rule) {
	slices.SortStableFunc(list, compareKinds)
	s.set(h, list)
}

// dropFrom drops the summaries of the buckets from a time on.
func (s *summaries) dropFrom(h *offheap.Heap, t int64) {
	s.set(h, slices.DeleteFunc(slices.Clone(s.all(h)), func(r Rule) bool { return r.Open >= t }))
}
