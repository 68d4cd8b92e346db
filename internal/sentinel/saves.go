package sentinel

import (
	"time"

	"sigrun/internal/sentinel/conf"
)

// saveRetry is the pause after a failed save, unless somebody waits for the next.
const saveRetry = time.Second

// saves tracks how much of the state is on disk. It works like a group commit: one save runs at a time, and the next
// one covers all changes that were made meanwhile.
type saves struct {
	dirty   bool // there are changes that the running save lacks
	running bool
	failing bool // the last save has failed
	retryAt time.Duration

	awaitRunning []func(saved bool)
	awaitNext    []func(saved bool)

	runningEpoch int64 // the epoch in the file being written
	savedEpoch   int64 // the epoch in the file on disk
}

// whenSaved calls done once the present state is on disk, or has failed to get there.
func (s *saves) whenSaved(done func(saved bool)) {
	switch {
	case s.dirty:
		s.awaitNext = append(s.awaitNext, done)
	case s.running:
		s.awaitRunning = append(s.awaitRunning, done)
	default:
		done(true)
	}
}

// due reports whether a save has to start now.
func (s *saves) due(now time.Duration) bool {
	backingOff := s.failing && now < s.retryAt && len(s.awaitNext) == 0
	return s.dirty && !s.running && !backingOff
}

func (s *saves) begin(epoch int64) {
	s.dirty = false
	s.running = true
	s.runningEpoch = epoch
	s.awaitRunning, s.awaitNext = s.awaitNext, nil
}

func (s *saves) end(now time.Duration, saved bool) {
	s.running = false
	s.failing = !saved
	if saved {
		s.savedEpoch = s.runningEpoch
	} else {
		s.dirty = true
		s.retryAt = now + saveRetry
	}

	waiting := s.awaitRunning
	s.awaitRunning = nil
	for _, done := range waiting {
		done(saved)
	}
}

// file returns what has to survive a restart.
func (c *core) file() conf.File {
	f := conf.File{Settings: c.settings, ID: c.id, CurrentEpoch: c.epoch}
	for _, g := range c.groups {
		saved := conf.Group{Policy: g.policy, Name: g.name, VoteEpoch: g.ballot.Epoch}
		saved.Primary, saved.ConfigEpoch = g.Primary()
		for _, s := range g.servers() {
			if s != g.serving() {
				saved.Replicas = append(saved.Replicas, c.shown(s.addr))
			}
		}
		for _, p := range g.peers {
			saved.Peers = append(saved.Peers, conf.Peer{Addr: c.shown(p.addr), ID: p.runID})
		}
		f.Groups = append(f.Groups, saved)
	}
	return f
}
