package sentinel

import "time"

// saveRetry is the pause after a failed save, unless somebody waits for the next.
const saveRetry = time.Second

// store tracks how much of the state is on disk. One save runs at a time, and the next one
// covers all changes that were made meanwhile.
type store struct {
	dirty, saving bool
	failing       bool
	retryAt       time.Duration

	waiting, next []func(saved bool) // for the running save, and for the one after it

	savingEpoch, savedEpoch int64
}

// whenSaved calls done once the present state is on disk, or has failed to get there.
func (s *store) whenSaved(done func(saved bool)) {
	switch {
	case s.dirty:
		s.next = append(s.next, done)
	case s.saving:
		s.waiting = append(s.waiting, done)
	default:
		done(true)
	}
}

// begin reports whether a save has to start now.
func (s *store) begin(now time.Duration, epoch int64) bool {
	if !s.dirty || s.saving || s.failing && now < s.retryAt && len(s.next) == 0 {
		return false
	}
	s.dirty, s.saving, s.savingEpoch = false, true, epoch
	s.waiting, s.next = s.next, nil
	return true
}

func (s *store) end(now time.Duration, saved bool) {
	waiting := s.waiting
	s.saving, s.failing, s.waiting = false, !saved, nil
	if saved {
		s.savedEpoch = s.savingEpoch
	} else {
		s.dirty, s.retryAt = true, now+saveRetry
	}
	for _, done := range waiting {
		done(saved)
	}
}
