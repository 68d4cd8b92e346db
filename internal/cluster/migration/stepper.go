package migration

import (
	"sigrun/internal/base/hashslot"
	"sigrun/internal/cluster/topology"
)

// Stepper feeds events to a Machine and works out the consequences for the node's data: which keys are hidden, which
// are deleted, and which slots take no writes. Package slots and the simulation both use it. They supply only the keys,
// the connections and the cluster bus.
//
// The zero Stepper is ready once the functions of its Machine are set. Its first event is SetView.
type Stepper struct {
	Machine Machine
	Dirty   DirtySlots
}

// Host is the node on which a Stepper runs. No client runs during a step. The methods may call Step again, and must not
// wait for the network.
type Host interface {
	Keys

	// Dial, Snapshot, AwaitReplicas and Propagate perform the action of the Kind with the same name.
	Dial(j *Job) Link
	Snapshot(j *Job)
	AwaitReplicas(w ReplicaWait)
	Propagate(command []string)

	// Reserve, Grant, Claim and EndMigration forward to cluster.Admin. Grant and Claim save their result and report the
	// new view before they return.
	Reserve(source string, slots *hashslot.SlotSet)
	Grant(target string, slots *hashslot.SlotSet)
	Claim(slots *hashslot.SlotSet)
	EndMigration(slots *hashslot.SlotSet)
}

// Link is the connection of a running job.
type Link interface {
	// Send queues a command behind all writes so far.
	Send(command []string)
	// Observe tells the machine what has happened since the last step.
	Observe(m *Machine)
	Close()
}

// Restrictions are what clients may not do with some slots, from one step to the next.
type Restrictions struct {
	Hidden   *hashslot.SlotSet // slots whose keys no command sees
	Paused   *hashslot.SlotSet // slots whose writes must wait
	Exported *hashslot.SlotSet // slots being exported; no command may mix them with other slots
}

// Step reports an event to the machine, and carries out all that follows from it. The driver has
// updated the machine's Conditions.
func (s *Stepper) Step(h Host, event func(m *Machine)) Restrictions {
	m := &s.Machine
	for _, j := range m.jobs {
		if j.link != nil {
			j.link.Observe(m)
		}
	}
	event(m)

	s.cleanUp(h)
	s.Dirty.review(m, h)
	for a, ok := m.Next(); ok; a, ok = m.Next() {
		s.perform(h, a)
	}

	own := &m.view.Myself.Slots
	return Restrictions{
		Hidden:   m.Slots(Hidden).Union(s.Dirty.All()).Without(own),
		Paused:   m.Slots(Paused).Union(m.view.Unsettled.Intersect(own)),
		Exported: m.Slots(Exported),
	}
}

// SetView is the event that the owners of slots, or this node's role, have changed.
func (s *Stepper) SetView(keys Keys, v *topology.View) {
	before := s.Machine.view
	s.Machine.SetView(v)
	if before != nil {
		s.Dirty.follow(&s.Machine, keys, before)
	}
}

// Import is the event that a source has sent an ESTABLISH over link, and that Machine.CheckImport has
// accepted it. Old keys in these slots are deleted first, or they would come back to life.
func (s *Stepper) Import(keys Keys, name, source string, ranges Ranges, link Link) *Job {
	slots := ranges.Set()
	s.Dirty.condemn(slots)
	s.Dirty.deleteNow(keys, slots)

	j := s.Machine.Import(name, source, ranges)
	j.link = link
	return j
}

// Idle reports whether the driver can stop ticking until the next event.
func (s *Stepper) Idle() bool {
	unfinished := s.Machine.Slots(func(*Job) bool { return true })
	return unfinished.Empty() && s.Dirty.All().Empty()
}

// cleanUp has the keys of failed imports deleted, and ends these jobs afterwards.
func (s *Stepper) cleanUp(keys Keys) {
	m := &s.Machine
	for _, j := range m.jobs {
		if j.State != CleaningUp {
			continue
		}
		foreign := j.Slots.Without(&m.view.Myself.Slots)
		s.Dirty.condemn(foreign)
		if CountKeys(keys, foreign) == 0 && keys.MayDelete() {
			m.CleanedUp(j)
		}
	}
}

func (s *Stepper) perform(h Host, a Action) {
	j := a.Job
	switch {
	case a.Kind == Propagate:
		h.Propagate(a.Command)
	case s.Machine.Closed:
	case a.Kind == Dial:
		j.link = h.Dial(j)
	case j.link != nil: // otherwise the job has ended earlier in this step, or never had a connection
		s.performOnLink(h, a)
	}
}

func (s *Stepper) performOnLink(h Host, a Action) {
	m, j := &s.Machine, a.Job
	switch a.Kind {
	case Send:
		j.link.Send(a.Command)
	case Snapshot:
		h.Snapshot(j)
	case AwaitReplicas:
		h.AwaitReplicas(ReplicaWait{Job: j, view: m.view, reachable: m.Reachable, reserving: m.Reserving})
	case Reserve:
		h.Reserve(j.Source, j.Slots)
	case Grant:
		h.Grant(j.Target, j.Slots)
	case Claim:
		h.Claim(j.Slots)
	case Close:
		link := j.link
		j.link = nil
		link.Close()
		h.EndMigration(j.Slots)
	}
}

// ReplicaWait is an AwaitReplicas action in progress. The source is going to delete its keys, so neither a failover nor
// a power cut on the target may lose them. The driver polls Over, and then calls Machine.Replicated.
type ReplicaWait struct {
	Job *Job

	view      *topology.View
	reachable func(id string) bool
	reserving func(slots *hashslot.SlotSet) bool
}

// Progress describes how far the writes made before a ReplicaWait have been replicated and persisted.
type Progress struct {
	Online int  // replicas that had finished their full sync when the wait began
	Acked  int  // replicas that have acknowledged the writes
	Synced bool // the writes are fsynced to the AOF, or there is no AOF
}

// Over reports whether the import may go on. It may run outside a step, on any goroutine.
func (w ReplicaWait) Over(p Progress) bool {
	stored := p.Synced && p.Acked >= min(p.Online, w.reachableReplicas())
	return stored && !w.reserving(w.Job.Slots)
}

// reachableReplicas counts the replicas that the bus takes to be alive. Nobody waits for the others.
func (w ReplicaWait) reachableReplicas() (n int) {
	for _, node := range w.view.Nodes {
		if node.Primary == w.view.Myself && w.reachable(node.ID) {
			n++
		}
	}
	return n
}
