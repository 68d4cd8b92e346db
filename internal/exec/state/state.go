// Package state holds the conditions that affect all clients at once: loading,
// a pause, a slow script, a failed disk. They share one word, so a command
// learns with a single load that none of them applies.
package state

import (
	"context"
	"sync"
	"sync/atomic"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/event"
	"sigrun/internal/base/invariant"
	"sigrun/internal/command"
)

// Bits is a set of conditions.
type Bits uint32

// The conditions of a server.
const (
	Loading     Bits = 1 << iota // the data set is being loaded
	MemoryLimit                  // the data has a limit
	DiskError                    // a write to disk failed
	Paused                       // CLIENT PAUSE; see State.Pause
	Importing                    // import-mode: nothing expires, nothing is evicted
	Stopping                     // the server is shutting down; see State.Stop
	Busy                         // a script is slow; see State.SetBusy
	Replaying                    // an AOF is loading; only its commands delete expired keys
	Replica                      // the server is a replica; its primary deletes expired keys
	WritesHeld                   // replication has paused writes; clients cannot unpause them
	Debugging                    // SCRIPT DEBUG SYNC has stopped a script halfway
	// FirstLoad means that an empty replica is loading a snapshot. Unlike during Loading, the server can be
	// reconfigured meanwhile.
	FirstLoad
	Exclusive   // a slow command holds all partitions while the loops run
	Throttled   // a quorum group has to catch up; writes wait, but keys still expire
	MemoryShort // the process is close to memory-limit; clients with unsent replies wait
	Congested   // memory is short, and writes wait so as not to add to it
	Exhausted   // no memory is left, and all requests wait until the governor has freed some
)

// keepsExpired are the conditions under which nobody deletes an expired key.
const keepsExpired = Paused | Importing | Replaying | Replica | WritesHeld

// State is the current conditions of one server. It is safe for concurrent use.
type State struct {
	bits        atomic.Uint32
	keepExpired func(keep bool)
	keepMu      sync.Mutex // orders the calls of keepExpired, so a stale one cannot win

	changed, unpaused, becameBusy event.Signal

	pausedUntil clock.Atomic[clock.UnixMilli]
	pausedReads atomic.Bool

	busyReply  atomic.Pointer[command.ReplyError]
	endScripts atomic.Bool
	fenced     atomic.Bool

	stopMu sync.Mutex
	stops  int // calls of Stop that have had no Resume
}

// New returns a state without any condition. It calls keepExpired whenever the
// answer to "must expired keys stay?" may have changed.
func New(keepExpired func(keep bool)) *State { return &State{keepExpired: keepExpired} }

// Load returns the current conditions.
func (s *State) Load() Bits { return Bits(s.bits.Load()) }

// Any reports whether at least one of the conditions holds.
func (s *State) Any(bits Bits) bool { return s.Load()&bits != 0 }

// Set sets or clears conditions.
func (s *State) Set(bits Bits, on bool) {
	var flipped Bits
	if on {
		flipped = bits &^ Bits(s.bits.Or(uint32(bits)))
	} else {
		flipped = bits & Bits(s.bits.And(^uint32(bits)))
	}
	if bits&keepsExpired != 0 {
		s.keepMu.Lock()
		s.keepExpired(s.Any(keepsExpired))
		s.keepMu.Unlock()
	}
	if flipped != 0 {
		s.Changed()
	}
}

// Events are the changes of a State for which requests wait.
type Events struct {
	Change   event.Event // any condition may have changed; see State.Changed
	Unpaused event.Event // CLIENT PAUSE has ended
	Busy     event.Event // a script has become slow enough for the BUSY error
}

// Next returns events that fire at the next changes of the state. Call it before testing a condition, so that no change
// is missed.
func (s *State) Next() Events {
	return Events{s.changed.Next(), s.unpaused.Next(), s.becameBusy.Next()}
}

// Changed makes the requests that wait for the server's state try again. Set calls it, and so does a service whose
// admission check may now decide otherwise. It never blocks.
func (s *State) Changed() { s.changed.Fire() }

// WaitFor blocks until condition returns true, and tests it again after each Changed. It returns false if ctx ends
// first. The caller holds no worker lock.
func (s *State) WaitFor(ctx context.Context, condition func() bool) bool {
	return s.changed.WaitFor(ctx, condition)
}

// Refresh sets or clears bit to match the result of holds. Other goroutines may set the bit at any time, after making
// holds return true. If that races with Refresh clearing the bit, the bit is clear for a moment, but set again before
// Refresh returns.
func (s *State) Refresh(bit Bits, holds func() bool) {
	if s.Any(bit) && !holds() {
		s.Set(bit, false)
	}
	if holds() { // check again: the condition may just have become true
		s.Set(bit, true)
		s.Changed() // the cause may have changed to one that blocks fewer commands
	}
}

// Stop keeps all clients waiting until every Stop has had its Resume. The caller
// has locked all partitions.
func (s *State) Stop() {
	s.stopMu.Lock()
	defer s.stopMu.Unlock()
	s.stops++
	s.Set(Stopping, true)
}

// Resume undoes one Stop.
func (s *State) Resume() {
	s.stopMu.Lock()
	defer s.stopMu.Unlock()
	invariant.Assert(s.stops > 0, "Resume without Stop")
	s.stops--
	if s.stops == 0 {
		s.Set(Stopping, false)
	}
}

// Pause holds back writes, or all commands, until a time. It
// never shortens or relaxes a pause that is in effect.
func (s *State) Pause(until clock.UnixMilli, all bool) {
	before, allBefore := s.PausedUntil()
	s.pausedUntil.Store(max(until, before))
	s.pausedReads.Store(all || allBefore)
	s.Set(Paused, true)
}

// EndPause ends a pause.
func (s *State) EndPause() {
	s.pausedUntil.Store(0)
	s.Set(Paused, false)
	s.unpaused.Fire()
}

// PausedUntil returns the end of the pause, or 0 without one.
// all is false if the pause holds back writes only.
func (s *State) PausedUntil() (until clock.UnixMilli, all bool) {
	if !s.Any(Paused) {
		return 0, false
	}
	return s.pausedUntil.Load(), s.pausedReads.Load()
}

// SetBusy sets Busy, with the error that clients get meanwhile.
func (s *State) SetBusy(refusal command.ReplyError) {
	s.busyReply.Store(&refusal)
	s.Set(Busy, true)
	s.becameBusy.Fire()
}

// BusyError returns the error that clients get while a script is slow, or nil.
func (s *State) BusyError() error {
	if !s.Any(Busy) {
		return nil
	}
	return *s.busyReply.Load()
}

// EndScripts makes the running scripts and all later ones end soon, and keeps their
// changes out of the feed. The server calls it just before it exits.
func (s *State) EndScripts() { s.endScripts.Store(true) }

// FenceScripts is like EndScripts, but can be turned off again. It is on from the moment that a quorum group deposes
// this server as leader until the server has become a follower.
func (s *State) FenceScripts(on bool) { s.fenced.Store(on) }

// ScriptsMustEnd reports whether EndScripts was called, or FenceScripts is on.
func (s *State) ScriptsMustEnd() bool { return s.endScripts.Load() || s.fenced.Load() }
