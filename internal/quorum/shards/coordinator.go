package shards

import (
	"fmt"
	"slices"
	"time"

	"sigrun/internal/sys/logs"
)

// The pause after a failed move grows with each failure in a row.
const (
	retryPause    = 500 * time.Millisecond
	maxRetryPause = 10 * time.Second
)

// changeMap replaces the map by a changed copy with the next version.
func (m *Machine) changeMap(edit func(next *Map)) {
	next := m.record.Map.next()
	edit(next)
	m.setMap(next)
}

func (m *Machine) changeShard(id ID, edit func(s *Shard)) {
	m.changeMap(func(next *Map) { edit(next.Shard(id)) })
}

func (m *Machine) leadsCluster() bool { return m.record.Shard == Coordinator && !m.record.awaitsMap() }

func (m *Machine) coordinatorHasWork() bool {
	if !m.leadsCluster() {
		return false
	}
	present := m.record.Map
	isUnsettled := func(s Shard) bool { return s.State != Active || s.Recovering }
	return present.Pending() > 0 || slices.ContainsFunc(present.Shards, isUnsettled) || len(m.record.Removed) > 0
}

func (m *Machine) advanceCoordinator() {
	if !m.leadsCluster() {
		return
	}
	m.forgetRemoved()
	m.closeMove()
	present := m.record.Map
	for i := range present.Shards {
		m.advanceShard(&present.Shards[i])
	}
	m.openMove()
}

// advanceShard updates a shard's entry in the map if its members or its state need to change.
func (m *Machine) advanceShard(s *Shard) {
	status := m.StatusOf(s.ID)
	isMoving := m.record.Map.Move.involves(s.ID)
	switch {
	case status != nil && !slices.Equal(status.addrs(), s.Members):
		m.changeShard(s.ID, func(s *Shard) { s.Members = status.addrs() })
	case s.Recovering && !isMoving:
		m.noticef("The recovered shard %d may serve its %d slots again.", s.ID, s.Slots.Len())
		m.changeShard(s.ID, func(s *Shard) { s.Recovering = false })
	case s.State == Joining && m.joinBlockedReason(s) == "":
		m.noticef("Shard %d has joined the cluster.", s.ID)
		m.changeShard(s.ID, func(s *Shard) { s.State = Active })
	case s.State == Draining && s.Slots.Empty() && !isMoving:
		m.noticef("Shard %d has no slots left, and is removed from the cluster.", s.ID)
		m.changeMap(func(next *Map) {
			next.Shards = slices.DeleteFunc(next.Shards, func(other Shard) bool { return other.ID == s.ID })
		})
		m.change(func(r *Record) { r.Removed = append(slices.Clone(r.Removed), *s) })
	}
}

func (m *Machine) forgetRemoved() {
	if r := m.record; len(r.Removed) > 0 && m.at.Committed.Map.version() == r.Map.Version {
		m.change(func(r *Record) { r.Removed = nil })
	}
}

// joinBlockedReason says what a new shard waits for before it may get slots, or is "".
//
// A recovered coordinator learns the shards from its own disk and from the other shards. If none of these knew the new
// shard, the coordinator would hand out its slots a second time.
func (m *Machine) joinBlockedReason(joiner *Shard) string {
	for _, other := range m.record.Others() {
		switch status := m.StatusOf(other.ID); {
		case status == nil || status.MapVersion < joiner.Since:
			return fmt.Sprintf("shard %d has not confirmed the new map", other.ID)
		case other.ID == joiner.ID && status.Settings != m.at.Self.Settings:
			return "it lacks the cluster's users and settings"
		}
	}
	if !m.at.Stored {
		return "a member of the coordinator is down or behind"
	}
	return ""
}

// closeMove ends the open move once its outcome is certain.
func (m *Machine) closeMove() {
	present := m.record.Map
	move := &present.Move
	if move.Number == 0 {
		return
	}
	source, target := present.Shard(move.Source), present.Shard(move.Target)
	sourceSays, targetSays := m.StatusOf(source.ID), m.StatusOf(target.ID)
	hasDecided := func(phase Phase) bool {
		return sourceSays != nil && !source.Recovering && sourceSays.Step.is(phase, move)
	}
	// Once the target knows the source's new group, it ignores the old group, which may have released the slots.
	sourceIsGone := source.Recovering && targetSays != nil && targetSays.MapVersion >= source.Since
	targetIs := func(phase Phase) bool { return targetSays != nil && targetSays.Step.is(phase, move) }
	// A recovered target does not advance the move itself.
	isStranded := hasDecided(Released) && target.Recovering && targetSays != nil
	keptCopy := isStranded && targetIs(Ready)
	switch {
	case targetIs(Owned), keptCopy:
		m.completeMove(move)
	case isStranded:
		m.abandonMove(move, "the target has lost its copy")
	case hasDecided(Cancelled):
		m.abandonMove(move, sourceSays.Step.Reason)
	case sourceIsGone:
		m.abandonMove(move, "the source has been recovered")
	}
}

func (m *Machine) completeMove(move *Move) {
	m.changeMap(func(next *Map) {
		source, target := next.Shard(move.Source), next.Shard(move.Target)
		source.Slots, target.Slots = *source.Slots.Without(&move.Slots), *target.Slots.Union(&move.Slots)
		next.Move, next.Completed, next.Failures, next.LastError = Move{}, move.Number, 0, ""
	})
	if m.record.Map.Pending() == 0 {
		m.noticef("All slots have reached their shards.")
	}
}

func (m *Machine) abandonMove(move *Move, reason string) {
	m.cfg.Logf(logs.Warning, "Move %s has failed, and will be tried again: %s.", move.describe(), reason)
	m.changeMap(func(next *Map) {
		next.Move, next.LastError = Move{}, reason
		next.Failures++
	})
	m.measured.isFresh = false
	m.retryAt = m.at.Now + min(retryPause*time.Duration(m.record.Map.Failures), maxRetryPause)
}

func (m *Machine) openMove() {
	present := m.record.Map
	if present.Move.Number != 0 || m.at.Now < m.retryAt || m.at.Wall < present.PausedUntil {
		return
	}
	if move, ok := m.nextMove(); ok {
		m.changeMap(func(next *Map) {
			next.Move = move
			next.Move.Number = next.Version
		})
	}
}

// BlockedReason says what a joining or recovering shard is waiting for, or returns "".
func (m *Machine) BlockedReason(s *Shard) string {
	switch {
	case !m.leadsCluster():
		return ""
	case s.Recovering:
		return "it has been recovered, and waits for the other party of the open move"
	case s.State == Joining:
		return m.joinBlockedReason(s)
	}
	return ""
}
