// Package forecast predicts the hit ratio that a cache would have with more or less memory.
//
// Simulating a larger cache in full would take memory for each of its keys. But a cache that sees only a random share
// of the keys, and has the same share of the memory, misses about as often as the whole one (Waldspurger et al., "Cache
// Modeling and Optimization using Miniature Simulations", ATC 2017). So the keys whose hash is below a threshold also
// pass through one such miniature for each Scenario. Any other key costs one comparison.
//
// The hit ratio of a miniature itself would be a poor estimate, because it depends on whether the few hottest keys
// happen to be in the sample. So a miniature counts only how many more or fewer misses it has than the real cache, on
// the same reads. That difference is scaled up and added to the real misses of all keys. A key that always hits, or
// that never exists, adds nothing to the difference.
//
// The sample is split by hash into stripes with a lock each, so that a hot key in it does not hold up all others.
package forecast

import (
	"math"
	"sync"
	"sync/atomic"
	"time"

	"sigrun/internal/storage/eviction"
)

// Scenario is a configuration whose hit ratio is predicted.
type Scenario int

// The first three scenarios have the real policy with another memory limit.
const (
	Half Scenario = iota
	Double
	Quadruple
	Adaptive // the real limit with the adaptive policy
	Actual   // the real cache

	scenarios = Actual // the number of simulated scenarios
)

// memoryFactors are the limits of the scenarios, as multiples of the real one.
var memoryFactors = [scenarios]float64{Half: 0.5, Double: 2, Quadruple: 4, Adaptive: 1}

const (
	sampleKeys = 1000 // about how many keys of the full real cache are in the sample
	stripes    = 8
	tolerance  = 1.25             // the factor by which the limit or the best sampling rate may drift without effect
	halfLife   = 10 * time.Minute // the time in which a read's weight halves
	maxWarmUp  = time.Hour
)

// Cache describes the real cache. Sizes are in bytes.
type Cache struct {
	Policy eviction.Policy
	Limit  int64 // maxmemory; 0 if the cache evicts nothing
	Fixed  int64 // the memory in use that eviction cannot free
	Keys   int64 // how many keys the policy may evict
	Used   int64 // the memory of the evictable keys, with their tables and indexes
	Sizes  int64 // the sum of Value.Size over the evictable keys
}

// room returns the total Value.Size that would fit if the memory limit were multiplied by factor.
func (c Cache) room(factor float64) float64 {
	bytes := max(factor*float64(c.Limit)-float64(c.Fixed), 1)
	return bytes * float64(c.Sizes+1) / float64(c.Used+1)
}

// rate is the share of the keys to sample.
func (c Cache) rate() float64 {
	// The first few keys say little about the mean size, so they are averaged with some assumed ones.
	const assumedKeys, assumedSize = 500, 1000
	meanSize := float64(c.Used+assumedKeys*assumedSize) / float64(c.Keys+assumedKeys)
	return min(sampleKeys*meanSize/float64(max(c.Limit-c.Fixed, 1)), 1)
}

// Forecast predicts one cache's hit ratios by running small simulated caches, the miniatures, on a sample of its keys.
// It is safe for concurrent use. The zero value samples nothing.
type Forecast struct {
	_         [64]byte
	threshold atomic.Uint64 // see Samples; every command reads it, so it has a cache line of its own
	_         [64]byte
	stripes   [stripes]stripe

	mu     sync.Mutex // guards the rest, and is taken before the lock of a stripe
	start  Cache      // the real cache when the forecast last restarted
	rate   float64
	age    time.Duration // time since the forecast last restarted
	stored float64       // data added since the restart, relative to the largest scenario's capacity
	counts counts
}

// counts are sums over the reads of all keys, in which older reads weigh less.
type counts struct {
	reads, misses float64
	extraMisses   [scenarios]float64
}

// Samples reports whether the key with this hash is in the sample. Read, Write and Delete are only for such keys.
func (f *Forecast) Samples(hash uint64) bool { return ID(hash).draw() < f.threshold.Load() }

// Follow resizes the simulated caches to match the real cache c. Call it several times a second. Another policy or a
// clearly different limit restarts the forecast.
func (f *Forecast) Follow(c Cache) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if c.Policy != f.start.Policy || differ(float64(c.Limit), float64(f.start.Limit)) {
		f.start, f.rate, f.age, f.stored, f.counts = c, 0, 0, 0, counts{}
		f.threshold.Store(0)
		f.eachStripe((*stripe).stop)
	}
	if c.Limit == 0 {
		return
	}
	if differ(c.rate(), f.rate) {
		f.rate = c.rate()
		f.threshold.Store(uint64(f.rate * draws))
		f.forget(func(id ID) bool { return !f.Samples(uint64(id)) })
	}
	f.eachStripe(func(s *stripe) { s.resize(c, f.rate) })
}

func differ(a, b float64) bool { return max(a, b) > tolerance*min(a, b) }

func (f *Forecast) eachStripe(do func(*stripe)) {
	for i := range f.stripes {
		s := &f.stripes[i]
		s.mu.Lock()
		do(s)
		s.mu.Unlock()
	}
}

// MeanSize returns the mean Value.Size of the sampled keys in the cache. It fails if there are none.
func (f *Forecast) MeanSize() (bytes float64, ok bool) {
	var sum, keys int64
	f.eachStripe(func(s *stripe) {
		if s.miniatures != nil {
			m := s.miniatures[Double]
			sum += m.used
			keys += int64(m.Len())
		}
	})
	return float64(sum) / float64(max(keys, 1)), keys > 0
}

// Flush deletes the keys of a database from the simulated caches.
func (f *Forecast) Flush(db int) {
	f.forget(func(id ID) bool { return id == IDOf(uint64(id), db) })
}

// FlushAll deletes all keys from the simulated caches.
func (f *Forecast) FlushAll() { f.forget(func(ID) bool { return true }) }

func (f *Forecast) forget(matches func(ID) bool) {
	f.eachStripe(func(s *stripe) {
		for id, e := range s.entries {
			if matches(id) {
				s.delete(e)
			}
		}
	})
}

// Count takes the real hits and misses of all keys in the time since its last call, and updates the hit ratios.
func (f *Forecast) Count(hits, misses float64, elapsed time.Duration) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.age += elapsed
	c, decay := &f.counts, math.Exp2(-float64(elapsed)/float64(halfLife))
	c.reads = c.reads*decay + hits + misses
	c.misses = c.misses*decay + misses
	for i := range c.extraMisses {
		c.extraMisses[i] *= decay
	}
	f.eachStripe(func(s *stripe) {
		for i, extra := range s.extraMisses {
			c.extraMisses[i] += extra
		}
		f.stored += s.stored / stripes
		s.extraMisses, s.stored = [scenarios]float64{}, 0
	})
}

// ResetCounts makes the hit ratios disregard all reads so far. The miniatures keep their keys.
func (f *Forecast) ResetCounts() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.counts = counts{}
	f.eachStripe(func(s *stripe) { clear(s.extraMisses[:]) })
}

// HitRatio returns the share of the recent reads that would have hit in a scenario, from 0 to 1. It fails without
// recent reads, and until the miniatures are warm: clients have stored enough to fill the largest, or an hour has
// passed.
func (f *Forecast) HitRatio(s Scenario) (ratio float64, ok bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	warm := f.stored >= 1 || f.age >= maxWarmUp
	if f.rate == 0 || !warm || f.counts.reads < 1 {
		return 0, false
	}
	misses := f.counts.misses
	if s != Actual {
		misses += f.counts.extraMisses[s]
	}
	return min(max(1-misses/f.counts.reads, 0), 1), true
}
