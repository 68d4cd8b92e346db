package hotkeys

// Sketch has the heaviest keys among the samples of the current time span and the previous one. It is not safe for
// concurrent use. The zero value is empty.
type Sketch struct {
	now, before summary
	began       int64 // start of the current span, in Unix milliseconds
	begunBefore int64 // start of the previous span, in Unix milliseconds
}

const (
	width = 64     // counters
	span  = 60_000 // milliseconds
)

// Add counts a sample taken at now, in Unix milliseconds.
func (s *Sketch) Add(u *Sample, now int64) {
	s.turn(now)
	s.now.add(u, width)
}

// turn begins another span if the present one is over.
func (s *Sketch) turn(now int64) {
	switch age := now - s.began; {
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
func Merge(now int64, sketches ...*Sketch) (tops []Top, over int64) {
	var recent []summary
	for _, s := range sketches {
		if s.began == 0 || now-s.began >= 2*span {
			continue
		}
		since := s.began
		if s.begunBefore != 0 {
			since = s.begunBefore
		}
		over = max(over, now-since)
		recent = append(recent, s.now, s.before)
	}
	return rank(recent), over
}
