package compress

import (
	"bytes"
	"math"
	"sync"
	"sync/atomic"

	"sigrun/internal/storage/codec"
)

// trainer decides when to train a dictionary, and collects the samples from the values that are being compressed. It
// does so at first, then at growing intervals, and whenever the data begins to compress differently.
//
// It is safe for concurrent use.
type trainer struct {
	// retryUntil is the sweep round until which incompressible values are tried again, because there is a new
	// dictionary.
	retryUntil atomic.Uint64

	mu sync.Mutex
	schedule
}

// schedule is the state of a trainer. All amounts are bytes of plain values. The zero value collects samples.
type schedule struct {
	samples  [][]byte
	sampled  int
	wait     int // bytes to compress before sampling starts again
	interval int // the value from which wait counts down

	seen, saved int64 // bytes compressed and saved in the current window
	// usual is the fraction of bytes saved in the first window after training. It is valid if windows > 0.
	usual   float64
	windows int
}

const (
	maxSample = 32 << 10 // bytes sampled per value; a dictionary helps little beyond that

	// A training costs as much as compressing 2 MB. A dictionary takes about 300 KB of memory, which the least gain for
	// which the codec adopts one only makes up for over 20 MB of values.
	firstInterval  = 32 << 20
	intervalGrowth = 4
	maxInterval    = 512 << 20

	window = 4 << 20
	drift  = 0.1 // a larger change in the fraction saved triggers retraining
)

// note records a committed batch, taking samples from it if they are needed. It reports whether the samples are
// complete.
func (t *trainer) note(b *batch) (complete bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.wait > 0 {
		t.watch(b.tally)
		return false
	}
	for _, it := range b.items {
		if t.sampled < codec.MostSamples {
			sample := bytes.Clone(it.flat[:min(len(it.flat), maxSample)])
			t.samples = append(t.samples, sample)
			t.sampled += len(sample)
		}
	}
	return t.sampled >= codec.MostSamples
}

// watch counts down to the next training, or ends the wait if the data has changed.
func (s *schedule) watch(result tally) {
	s.wait -= result.gathered
	s.seen += int64(result.gathered)
	s.saved += int64(result.gathered - result.encoded)
	if s.seen < window {
		return
	}
	part := float64(s.saved) / float64(s.seen)
	if s.windows == 0 {
		s.usual = part
	}
	s.seen, s.saved = 0, 0
	s.windows++
	if math.Abs(part-s.usual) > drift {
		s.wait = 0
	}
}

func (t *trainer) full() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.wait <= 0 && t.sampled >= codec.MostSamples
}

// take returns the samples if they are complete, or nil. If settle is true, codec.LeastSamples bytes are enough. A
// caller that gets samples must call trained afterwards.
func (t *trainer) take(settle bool) [][]byte {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.sampled < codec.LeastSamples || t.sampled < codec.MostSamples && !settle {
		return nil
	}
	samples := t.samples
	t.samples, t.sampled, t.wait = nil, 0, math.MaxInt
	return samples
}

// trained schedules the next training. adopted says whether the codec uses the new dictionary, and round is the current
// sweep round.
func (t *trainer) trained(adopted bool, round uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	interval := min(max(t.interval*intervalGrowth, firstInterval), maxInterval)
	if adopted {
		interval = firstInterval
		t.retryUntil.Store(round + 2) // the rest of this round, and a whole one
	}
	t.schedule = schedule{wait: interval, interval: interval}
}

// reset drops the samples, and starts again as for new data.
func (t *trainer) reset() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.schedule = schedule{}
}
