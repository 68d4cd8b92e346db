package hotkeys

import (
	"sync/atomic"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/hashslot"
	"sigrun/internal/base/rng"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/telemetry/stats"
)

// Metric is something that a Session charges to keys.
type Metric int

// The values of Metric.
const (
	CPU Metric = iota // nanoseconds in commands
	Net               // bytes of requests and replies
	Metrics
)

// SessionOptions are the arguments of HOTKEYS START.
type SessionOptions struct {
	Tracks      [Metrics]bool
	Count       int               // number of keys to report
	Duration    time.Duration     // 0: until Stop
	SampleRatio uint64            // sample one in SampleRatio commands; at least 1
	Slots       *hashslot.SlotSet // nil: all
}

// Moment is a reading of the clock, and of the CPU time that the process has used.
type Moment struct {
	Millis clock.UnixMilli // Unix time
	Used   stats.Usages
}

// Session is a period in which commands are charged to their keys, as by Redis's HOTKEYS START. Each worker counts in a
// Tally of its own. A Session is safe for concurrent use.
type Session struct {
	SessionOptions
	Began Moment

	now       func() Moment
	ended     atomic.Pointer[Moment] // nil while the session runs
	stopTimer func()
}

// StartSession begins a session. cpu returns the CPU time of the process, and must be safe for concurrent use.
func StartSession(o SessionOptions, c clock.Clock, cpu func() stats.Usages) *Session {
	s := &Session{SessionOptions: o, stopTimer: func() {}}
	s.now = func() Moment { return Moment{clock.Millis(c), cpu()} }
	s.Began = s.now()
	if o.Duration > 0 {
		s.stopTimer = clock.AfterFunc(c, o.Duration, s.end)
	}
	return s
}

// Running reports whether s counts. s may be nil.
func (s *Session) Running() bool { return s != nil && s.ended.Load() == nil }

// Stop ends the session, unless it has ended.
func (s *Session) Stop() {
	s.stopTimer()
	s.end()
}

func (s *Session) end() {
	now := s.now()
	s.ended.CompareAndSwap(nil, &now)
}

// Until returns the end of the session, or the present while it runs.
func (s *Session) Until() Moment {
	if ended := s.ended.Load(); ended != nil {
		return *ended
	}
	return s.now()
}

// Totals are sums of one metric.
type Totals struct {
	All      uint64 // sum over all commands
	Selected uint64 // sum over commands in the session's slots
	Sampled  uint64 // the part of Selected that was sampled and charged to keys
}

// Tally is what one worker has counted of one metric. The zero value is empty.
type Tally struct {
	Totals
	keys summary
}

// countersPerKey is how many counters a Tally has for each key that is reported. The last ones in a full summary are
// mere noise.
const countersPerKey = 4

// Charge counts a command that has cost amount of metric m, and divides that evenly among its keys. slot is negative if
// the command has none. As in Redis, keys of the same name in different databases count as one.
func (s *Session) Charge(t *Tally, m Metric, amount uint64, keys []keyspace.Key, slot int, random *rng.Source) {
	t.All += amount
	if selected := s.Slots == nil || slot >= 0 && s.Slots.Has(slot); !selected {
		return
	}
	t.Selected += amount
	if random.Uint64n(s.SampleRatio) != 0 {
		return
	}
	t.Sampled += amount
	if !s.Tracks[m] {
		return
	}
	for _, k := range keys {
		u := Sample{Hash: k.Hash, Key: k.B, Weight: amount / uint64(len(keys))}
		t.keys.add(&u, max(width, countersPerKey*s.Count))
	}
}

// Sum adds tallies up. It returns their keys by descending guaranteed weight.
func Sum(tallies []*Tally) (sum Totals, tops []Top) {
	var all []summary
	for _, t := range tallies {
		sum.All += t.All
		sum.Selected += t.Selected
		sum.Sampled += t.Sampled
		all = append(all, t.keys)
	}
	return sum, rank(all)
}
