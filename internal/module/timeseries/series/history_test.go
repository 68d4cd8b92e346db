package series

import (
	"math"
	"slices"
	"testing"

	"sigrun/internal/base/rng"
	"sigrun/internal/testkit"
	"sigrun/internal/testkit/heaptest"
)

// compaction is a series with a short retention and one rule, beside all the samples that it has accepted.
type compaction struct {
	Series
	accepted []Sample
	t        *testing.T
}

func newCompaction(t *testing.T, kind Aggregator, duration int64) *compaction {
	c := &compaction{Series: New(heaptest.New(t), Options{Retention: 60}, nil), t: t}
	c.SetLinks([]Link{{Rule: NewRule(kind, Buckets{Duration: duration})}})
	t.Cleanup(func() { c.FreeSome(math.MaxInt) })
	return c
}

func (c *compaction) rule() *Rule { return &c.Rules()[0] }

func (c *compaction) put(x Sample) {
	switch c.Put(x, Overwrite) {
	case Appended:
		c.rule().Feed(x)
	case Amended:
		c.rule().History(c.Series).Reopen(c.last.Time)
	case Expired:
		return
	}
	c.accepted = slices.Replace(c.accepted, before(c.accepted, x.Time), upTo(c.accepted, x.Time), x)
}

// reload simulates saving and loading, which keeps only the state that an RDB file has.
func (c *compaction) reload() {
	old, r := c.Series, *c.rule()
	c.Series = At(c.heap, old.Copy(c.heap))
	old.FreeSome(math.MaxInt)
	saved := r.State.Saved()
	if r.State.Kind == Sum {
		saved.N = min(saved.N, 1)
	}
	c.SetLinks([]Link{{Rule: Rule{r.Buckets, r.Open, Accumulator{Kind: r.State.Kind}}}})
	c.rule().Resume(saved)
	c.rule().History(c.Series).Refine(saved)
}

// expect compares the bucket of a time with the model.
func (c *compaction) expect(time int64, same func(got, want Sample) bool) {
	c.t.Helper()
	r := c.rule()
	first, last := r.Around(time)
	kind := r.State.Kind
	value, counts := modelBucket(&Query{To: math.MaxInt64}, kind, c.accepted, numbersOf(c.accepted), first, last)
	got, ok := r.History(c.Series).Bucket(time)
	if r.Holds(time) {
		got, ok = r.Latest()
	}
	if ok != counts || ok && !same(got, Sample{Time: first, Value: value}) {
		c.t.Fatalf("%v at %d, newest %d: got %v, %v, want %v, %v", kind, time, c.last.Time, got, ok, value, counts)
	}
}

func setMaxSpared(t *testing.T, n int) {
	usual := maxSpared
	t.Cleanup(func() { maxSpared = usual })
	maxSpared = n
}

// A bucket covers the samples that have left the retention, whether they were spared or summarized.
func TestBucketsOutliveTheRetention(t *testing.T) {
	r := rng.New(1)
	for round := range testkit.Cases(30, 120) {
		kind, values := Min+Aggregator(round)%CountAll, populations[round%4]
		spared := round/int(CountAll)%2 == 0
		setMaxSpared(t, map[bool]int{true: 10_000, false: 100}[spared])
		c := newCompaction(t, kind, 3000)
		same := func(got, want Sample) bool { return values.same(kind, got, want) }

		for _, end := range []int64{2500, 3030, 5000} {
			for now := c.last.Time + 1; now < end; now += 1 + upToN(r, 2) {
				c.put(Sample{Time: now, Value: values.draw(r, 10)})
			}
			if spared {
				open := *c.rule()
				c.reload()
				if got, want := c.rule().State.total, open.State.total; got != want && got.sum.finite() {
					t.Fatalf("%v: loaded %v, saved %v", kind, got, want)
				}
				c.expect(c.last.Time, same)
			}
			late := c.Floor() + upToN(r, 20)
			c.put(Sample{Time: late, Value: values.draw(r, 10)})
			c.expect(late, same)
		}
		if !spared && c.Stored() > 100+60+2*TrimEvery {
			t.Fatalf("%v: %d samples in memory, want at most %d", kind, c.Stored(), 100+60+2*TrimEvery)
		}
	}
}

// RedisTimeSeries frees the samples of an open bucket, and so did earlier versions of Sigrun.
func TestLoadedBucketWithFreedSamples(t *testing.T) {
	setMaxSpared(t, 0)
	for kind := Min; kind <= CountAll; kind++ {
		c := newCompaction(t, kind, 10_000)
		for now := int64(0); now < 4000; now += 2 {
			c.put(Sample{Time: now, Value: 1000*math.Sin(float64(now))/float64(now+1) + math.Sqrt(float64(now%99-1))})
		}
		c.reload()
		for _, late := range []int64{3981, 3990} {
			c.put(Sample{Time: late, Value: 7})
			c.expect(late, func(got, want Sample) bool { return math.Abs(got.Value/want.Value-1) < 1e-12 })
		}
	}
}

// A rule ignores the samples that came before it, also after a load.
func TestLoadedBucketOfANewRule(t *testing.T) {
	for _, kind := range []Aggregator{Sum, Avg, StdS, TWA} {
		c := newCompaction(t, kind, 10_000)
		c.Put(Sample{Time: 1, Value: 5e15}, Block)
		for i, value := range []float64{1e16, 1, 1e16 + 2} {
			c.put(Sample{Time: 100 * int64(i+1), Value: value})
		}
		want := *c.rule()
		c.reload()
		if got := *c.rule(); got != want || c.summaries.len > 0 {
			t.Errorf("%v: got %+v, want %+v", kind, got, want)
		}
	}
}

func TestDeletionDropsSummaries(t *testing.T) {
	setMaxSpared(t, 0)
	c := newCompaction(t, Count, 10_000)
	for now := range int64(2000) {
		c.put(Sample{Time: now})
	}
	c.Delete(0, 1997)
	c.accepted = c.accepted[1998:]
	c.put(Sample{Time: 1990})
	c.expect(1990, identical)
}
