package cluster

import (
	"cmp"
	"time"

	"sigrun/internal/cluster/topology"
)

// Stepper feeds events to a Machine and decides when the results take effect: which packets have to wait for
// nodes.conf, when routing and replication are out of date, and when writes may be acknowledged meanwhile. Package bus
// and the simulation both use it and add only the I/O, so the simulation tests the order in which a real server does
// things.
//
// A Stepper is not safe for concurrent use.
type Stepper struct {
	// Machine may be read between steps.
	Machine *Machine

	transport Transport
	saved     uint64     // the revision of nodes.conf on disk
	outbox    []Outgoing // in the order of sending
	applied   appliedState
}

// Transport carries out the actions of a step. Its methods neither block nor call the Stepper.
type Transport interface {
	Log(Log)
	Dial(Dial)
	Hangup(Hangup)
	// Encode serializes a packet for Outgoing.Bytes. It runs within the step, because a pub/sub packet refers to the
	// publisher's memory.
	Encode(Send) []byte
	// Transmit sends a packet that no longer has to wait. Its link may have closed meanwhile.
	Transmit(Outgoing)
}

// Outgoing is a packet on its way from the machine to its link.
type Outgoing struct {
	Send
	Bytes []byte

	revision uint64 // the revision of nodes.conf that must be durable before sending
}

// appliedState is what the rest of the server has been told.
type appliedState struct {
	view uint64 // revision of the routing view
	role Role
	down bool
	term uint32 // Lease.Term
}

// Pending says what a step has left for the driver to do soon, outside the step. The driver also
// does both after each tick.
type Pending struct {
	Save   bool // packets wait for nodes.conf: see Unsaved and Saved
	Update bool // routing or replication is out of date: see NextUpdate
}

// NewStepper returns a Stepper that owns m.
func NewStepper(m *Machine, t Transport) *Stepper { return &Stepper{Machine: m, transport: t} }

// Step reports an event to the machine, and carries out the actions that follow. The times are
// those of Machine.At.
func (s *Stepper) Step(now, wall time.Duration, event func(m *Machine)) Pending {
	m := s.Machine
	m.At(now, wall)
	event(m)

	for _, action := range m.Actions() {
		switch a := action.(type) {
		case Log:
			s.transport.Log(a)
		case Dial:
			s.transport.Dial(a)
		case Hangup:
			s.transport.Hangup(a)
		case Send:
			out := Outgoing{Send: a, Bytes: s.transport.Encode(a), revision: m.Revisions().MustSave}
			s.outbox = append(s.outbox, out)
		}
	}
	s.flushOutbox()

	return Pending{
		Save:   len(s.outbox) > 0,
		Update: s.toApply() != s.applied || m.WantsFastTick(),
	}
}

// flushOutbox sends the queued packets whose revision of nodes.conf is on disk. A node that announced an epoch or a
// vote and then lost it in a crash could vote twice.
func (s *Stepper) flushOutbox() {
	for len(s.outbox) > 0 && s.outbox[0].revision <= s.saved {
		out := s.outbox[0]
		s.outbox[0] = Outgoing{}
		s.outbox = s.outbox[1:]
		s.transport.Transmit(out)
	}
}

// Unsaved returns the revision of Machine.File, and whether the disk has an older one.
func (s *Stepper) Unsaved() (revision uint64, unsaved bool) {
	revision = s.Machine.Revisions().File
	return revision, revision != s.saved
}

// Saved reports that a revision of nodes.conf is durable, and sends the packets that waited for it.
// The driver makes one save at a time.
func (s *Stepper) Saved(revision uint64) {
	s.saved = revision
	s.flushOutbox()
}

func (s *Stepper) toApply() appliedState {
	m := s.Machine
	return appliedState{view: m.Revisions().View, role: m.Role(), down: m.Down(), term: m.Lease().Term}
}

// Lease returns the write lease to enforce on clients: Machine.Lease, adjusted for routing that lags behind the
// machine. It may change with Step and with NextUpdate.
func (s *Stepper) Lease() Lease {
	lease := s.Machine.Lease()
	switch {
	case lease.Term != s.applied.term:
		// Routing still admits writes, and a slow script can keep it from changing.
		return Lease{Until: Expired, Term: s.applied.term}
	case s.applied.down:
		lease.Until = Forever // routing rejects writes anyway, so don't make them wait
	}
	return lease
}

// Update is a state of the machine that routing and replication have to follow.
type Update struct {
	view          *topology.View // nil if it has not changed
	oldRole, role Role
}

// NextUpdate returns the present state. With forceView, it has a view even if that has not changed.
// No client may run from this call until Update.Apply has returned.
func (s *Stepper) NextUpdate(forceView bool) Update {
	before := s.applied
	s.applied = s.toApply()
	u := Update{oldRole: before.role, role: s.applied.role}
	if forceView || s.applied.view != before.view {
		u.view = s.Machine.View()
	}
	return u
}

// Server is the routing and replication state that an Update is applied to. Its methods may call Stepper.Step.
type Server interface {
	// View returns the view that is in effect, or nil.
	View() *topology.View
	// SetView puts a view into effect for routing.
	SetView(v *topology.View)
	// SetRole makes replication follow role, and then reports its state to Machine.Observe. v has the
	// address of the primary.
	SetRole(old, role Role, v *topology.View)
	// Save makes nodes.conf durable before it returns. After an error the server is going to end.
	Save() error
}

// Apply brings a server's routing and replication up to date. It does not use the Stepper, so the caller need not lock
// the Stepper.
func (u Update) Apply(s Server) {
	old := s.View()

	// After a crash the node must still know that it has taken writes for new slots.
	gainsSlots := u.view != nil && old != nil && !u.view.Myself.Slots.Without(&old.Myself.Slots).Empty()
	if gainsSlots {
		if err := s.Save(); err != nil {
			return
		}
	}

	// Clients are redirected before a demotion, and served only after a promotion.
	if u.view != nil && u.view.Myself.Replica {
		s.SetView(u.view)
	}
	s.SetRole(u.oldRole, u.role, cmp.Or(u.view, old))
	if u.view != nil && !u.view.Myself.Replica {
		s.SetView(u.view)
	}
}
