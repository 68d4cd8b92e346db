package loadgen

import (
	"math"
	"time"
)

// maxBurst is how much lost time a closed loop with a rate limit makes up for.
const maxBurst = 50 * time.Millisecond

// schedule says when the batches of one thread are due. The threads take turns.
type schedule struct {
	begin, end time.Duration
	open       bool
	gap        float64 // nanoseconds between this thread's batches; 0 for no pacing
	next       float64 // nanoseconds from begin to the next batch
}

func newSchedule(plan *Plan, thread int, begin, duration time.Duration) schedule {
	s := schedule{begin: begin, end: math.MaxInt64, open: plan.Open}
	if duration > 0 {
		s.end = begin + duration
	}
	if plan.Rate > 0 {
		step := float64(plan.Batch) * float64(time.Second) / plan.Rate
		s.gap = step * float64(plan.Threads)
		s.next = step * float64(thread+1)
	}
	return s
}

// due returns the time from which the next batch may be sent, and from which its latency counts.
func (s *schedule) due(now time.Duration) time.Duration {
	due := s.begin + time.Duration(s.next)
	if s.open {
		return due
	}
	return max(due, now)
}

// advance notes that a batch was sent.
func (s *schedule) advance(now time.Duration) {
	s.next += s.gap
	if !s.open {
		s.next = max(s.next, float64(now-s.begin-maxBurst))
	}
}
