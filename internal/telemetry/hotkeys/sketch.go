package hotkeys

import (
	"sigrun/internal/base/clock"
)

// Sketch has the heaviest keys among the samples of the current time span and the previous one. It is not safe for
// concurrent use. The zero value is empty.
type Sketch struct {
	now, before summary
	began       clock.UnixMilli // start of the current span
	begunBefore clock.UnixMilli // start of the previous span
}

const (
	width = 64     // counters
	span  = 60_000 // milliseconds
)

// Add counts a sample taken at now.
func (s *Sketch) Add(u *Sample, now clock.UnixMilli) {
	s.turn(now)
	s.now.add(u, width)
}

// turn begins another span if the present one is over.
func (s *Sketch) turn(now clock.UnixMilli) {
	switch age := now.MillisSince(s.began); {
	case age >= 0 && age < span:
		return
	case age < 0 || age >= 2*span: // the clock went back, or there were no samples for a whole span
		s.before = s.before[:0]
		s.begunBefore = now
	default:
		s.before, s.now = s.now, s.before
		s.begunBefore = s.began
	}
	s.now = s.now[:0]
	s.began = now
}

// Reset forgets everything.
func (s *Sketch) Reset() { *s = Sketch{} }

// Merge combines sketches. It returns their keys by descending guaranteed weight, and
// the period that they cover in milliseconds.
func Merge(now clock.UnixMilli, sketches ...*Sketch) (tops []Top, over int64) {
	var recent []summary
	for _, s := range sketches {
		if s.began == 0 || now.MillisSince(s.began) >= 2*span {
			continue
		}
		since := s.began
		if s.begunBefore != 0 {
			since = s.begunBefore
		}
		over = max(over, now.MillisSince(since))
		recent = append(recent, s.now, s.before)
	}
	return rank(recent), over
}
