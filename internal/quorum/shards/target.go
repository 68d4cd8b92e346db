package shards

import "errors"

// The target never decides a move. Before it is Ready it may give up, because the source cannot have released. From
// then on it keeps its copy until it sees the source's decision or a map that has closed the move, however long that
// takes.

// The errors of BeginImport and EndImport.
var (
	// ErrNotYet says that the same request may succeed after a later step.
	ErrNotYet    = errors.New("the target does not know the move yet, or is still deleting old keys of these slots")
	errNotOpen   = errors.New("the target's map has no such move")
	errRecovered = errors.New("the target has been recovered, and the coordinator has not admitted it yet")
	errRepeated  = errors.New("a failover of the source has interrupted this move")
	errEnded     = errors.New("the target has given this move up")
)

// ErrReady is returned by Flushing while the shard has imported all keys of a move and awaits the source's decision.
var ErrReady = errors.New("the shard is about to take over slots")

// BeginImport reports that a source wants to send the slots of a move. Unless it fails, the driver applies the stream,
// and calls EndImport or ImportFailed.
func (m *Machine) BeginImport(move *Move) error {
	r := m.record
	switch {
	case r.Recovered:
		return errRecovered
	case r.Map.version() < move.Number:
		return ErrNotYet
	case r.Shard == 0 || move.Target != r.Shard || r.Map.Move != *move || r.Slots.Overlaps(&move.Slots):
		return errNotOpen
	case r.Step.Number >= move.Number:
		return errRepeated
	case m.cfg.HasKeys(&move.Slots):
		return ErrNotYet
	}
	m.importing = move.Number
	m.change(func(r *Record) { r.Step = Step{Move: *move, Phase: Importing} })
	return nil
}

// Importing returns the number of the move whose stream the driver may apply, or 0.
func (m *Machine) Importing() uint64 { return m.importing }

// EndImport reports the end mark of a stream. Unless it fails, the driver confirms the mark once the record is
// committed.
func (m *Machine) EndImport(number uint64) error {
	if m.importing != number {
		return errEnded
	}
	m.importing, m.readyAt = 0, m.at.Now
	m.setPhase(Ready)
	return nil
}

// ImportFailed reports that an incoming slot stream has ended without its end marker.
func (m *Machine) ImportFailed(number uint64) {
	if m.importing == number {
		m.importing = 0
	}
}

// Awaiting returns the slots that this shard is about to serve. Their clients should wait here, because the source may
// be sending them here already. overdue says that they have waited long enough, and should try again later. The set is
// read-only.
func (m *Machine) Awaiting() (slots *SlotSet, overdue bool) {
	if r := m.record; r.Step.Phase == Ready && !r.Recovered {
		return &r.Step.Slots, m.at.Now >= m.readyAt+m.cfg.Timeout
	}
	return new(SlotSet), false
}

// Flushing is called before a command that deletes keys without naming them, such as FLUSHALL. It aborts any slot
// import or export. It returns ErrReady if the command must not run, because the source relies on this shard's copy.
func (m *Machine) Flushing() error {
	if awaited, _ := m.Awaiting(); !awaited.Empty() {
		return ErrReady
	}
	m.importing = 0
	if m.export != nil {
		m.cancel("the source was flushed")
	}
	return nil
}

func (m *Machine) setPhase(phase Phase) { m.change(func(r *Record) { r.Step.Phase = phase }) }

func (m *Machine) advanceTarget() {
	r := m.record
	step := &r.Step
	if r.Recovered || r.Incoming().Empty() {
		m.importing = 0
		return
	}
	var decision Step
	// A recovered source's step may come from entries that never committed.
	if source := m.StatusOf(step.Source); source != nil && !source.Recovered {
		decision = source.Step
	}
	streamEnded := step.Phase == Importing && m.importing != step.Number
	switch {
	case step.Phase == Ready && decision.is(Released, &step.Move):
		m.noticef("Took over the slots of move %s.", step.describe())
		m.change(func(r *Record) { r.Slots, r.Step.Phase = *r.Slots.Union(&step.Slots), Owned })
	case streamEnded, decision.is(Cancelled, &step.Move), r.Map.hasClosed(&step.Move):
		m.importing = 0
		m.setPhase(Dropped)
	}
}
