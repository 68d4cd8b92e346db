package shards

import "time"

// The source decides a move. It releases the slots only if the target has said over this leadership's own connection
// that it has all keys, and if nothing has changed in the slots since. The phase Ready in the target's status is not
// enough: that may be the copy from an earlier leader, and this leader may have taken more writes.
//
// The stream need not wait for the commit of what it carries. Released follows those effects in the same log, so it
// commits only if they do. Otherwise the target drops its copy, which nobody has seen.

// export is this leader's attempt to send the slots of the move in progress.
type export struct {
	move     Move
	holding  bool
	deadline time.Duration // when to cancel the move if commands are still blocked
}

// Exporting returns the move whose slots the driver has to send, or nil. It is read-only.
//
// The driver connects to the target, sends a snapshot of the slots and their later effects, and calls CaughtUp. Then it
// sends the rest and an end marker, and reports the reply to TargetReady. It may call ExportFailed at any time.
func (m *Machine) Exporting() *Move {
	if m.export == nil {
		return nil
	}
	return &m.export.move
}

// Holding returns the slots on which no command may run, and whose keys must not expire or be evicted. The set is
// read-only.
func (m *Machine) Holding() *SlotSet {
	if m.export == nil || !m.export.holding {
		return new(SlotSet)
	}
	return &m.export.move.Slots
}

func (m *Machine) exports(number uint64) bool {
	return m.export != nil && m.export.move.Number == number
}

// CaughtUp reports that the target has nearly all effects of a move. From now on, commands on the moving slots are
// blocked.
func (m *Machine) CaughtUp(number uint64) {
	if m.exports(number) && !m.export.holding {
		m.export.holding, m.export.deadline = true, m.at.Now+m.cfg.Timeout
	}
}

// TargetReady reports the target's reply to the end mark. changed says that the feed has had an effect on the slots
// since that mark.
func (m *Machine) TargetReady(number uint64, changed bool) {
	switch {
	case !m.exports(number):
	case changed || !m.export.holding:
		m.cancel("the slots have changed after their last keys were sent")
	default:
		move := m.export.move
		m.export = nil
		m.noticef("Released the slots of move %s.", move.describe())
		m.change(func(r *Record) { r.Slots, r.Step = *r.Slots.Without(&move.Slots), Step{Move: move, Phase: Released} })
	}
}

// ExportFailed reports that the slots of a move cannot be sent.
func (m *Machine) ExportFailed(number uint64, reason string) {
	if m.exports(number) {
		m.cancel(reason)
	}
}

// cancel aborts the move that is being sent. Blocked commands resume after the Cancelled record is logged.
func (m *Machine) cancel(reason string) {
	move := m.export.move
	m.export = nil
	m.noticef("Cancelled move %s: %s.", move.describe(), reason)
	m.change(func(r *Record) { r.Step = Step{Move: move, Phase: Cancelled, Reason: reason} })
}

// revokeRelease serves released slots again if the coordinator has ended their move and left them with the source. The
// coordinator does that only if the target's group is lost with its keys, so the source has the last copy.
func (m *Machine) revokeRelease() {
	r := m.record
	move := r.Step.Move
	if r.Step.Phase != Released || r.Recovered || !r.Map.hasClosed(&move) {
		return
	}
	if r.Map.Shard(r.Shard).Slots.Overlaps(&move.Slots) {
		const reason = "the target has lost its copy"
		m.noticef("Took back the slots of move %s: %s.", move.describe(), reason)
		m.change(func(r *Record) {
			r.Slots, r.Step = *r.Slots.Union(&move.Slots), Step{Move: move, Phase: Cancelled, Reason: reason}
		})
	}
}

func (m *Machine) advanceSource() {
	m.revokeRelease()
	r := m.record
	isUndecided := r.Shard != 0 && !r.Recovered && r.Map.Move.Source == r.Shard && r.Step.Number < r.Map.Move.Number
	switch {
	case !isUndecided:
		m.export = nil
	case !m.exports(r.Map.Move.Number):
		m.export = &export{move: r.Map.Move}
		if !r.Map.Move.Slots.Without(&r.Slots).Empty() {
			m.cancel("the source does not have these slots")
		}
	case m.export.holding && m.at.Now >= m.export.deadline:
		m.cancel("the target has not confirmed the last keys within quorum-timeout")
	}
}
