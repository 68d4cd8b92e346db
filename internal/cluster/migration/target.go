package migration

import (
	"errors"
	"slices"
	"time"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/cluster/topology"
	"sigrun/internal/sys/logs"
)

// CheckReady returns why a node with the view v cannot take part in any atomic migration, or nil.
// The text is Valkey's reply, without the code ERR.
func CheckReady(v *topology.View) error {
	switch {
	case v.Myself.Replica:
		return errors.New("Slot migration can only be used on primary nodes.")
	case len(v.Importing) > 0:
		return errors.New("Slots are being manually imported")
	case len(v.Migrating) > 0:
		return errors.New("Slots are being manually migrated")
	}
	return nil
}

// CheckImport returns why this node must reject an ESTABLISH from the node with ID from, or nil. The text is Valkey's
// reply, without the code ERR.
func (m *Machine) CheckImport(from string, slots *hashslot.SlotSet) error {
	if err := CheckReady(m.view); err != nil {
		return err
	}
	switch {
	case m.Slots(Hidden).Overlaps(slots):
		return errors.New("Slot is already being imported on the target by a different migration")
	case !m.owns(from, slots):
		return errors.New("Target node does not agree about current slot ownership")
	}
	return nil
}

// Import begins an import that CheckImport has accepted. The slots hold no keys here.
func (m *Machine) Import(name, from string, ranges Ranges) *Job {
	j := m.add(Job{Name: name, Source: from, Target: m.view.Myself.ID, Ranges: ranges, State: WaitingForAck})
	m.Logf(logs.Notice, "New slot import job created: %s.", j)
	m.do(Propagate, j, j.Establish()...)
	return j
}

// Track records an import announced in the primary's replication stream or in a loaded file.
func (m *Machine) Track(name string, ranges Ranges) {
	known := slices.ContainsFunc(m.jobs, func(j *Job) bool { return j.Name == name && !j.Finished() })
	if !known {
		m.add(Job{Name: name, Ranges: ranges, State: OnPrimary})
	}
}

// Untrack finishes an import recorded by Track. An empty name finishes all of them.
func (m *Machine) Untrack(name string, result State, why string) {
	for _, j := range m.jobs {
		if j.State == OnPrimary && (name == "" || j.Name == name) {
			m.finish(j, result, why)
		}
	}
}

// Replicated is called when an AwaitReplicas action has completed. It asks the source for the next phase of the
// handover.
func (m *Machine) Replicated(j *Job) {
	switch j.State {
	case ReceivingSnapshot:
		m.send(j, msgRequestPause)
		m.enter(j, WaitingForPaused, 0)
	case WaitingForPaused:
		m.send(j, msgRequestFailover)
		// A later claim might come after the source's pause, or after a replica has replaced this node.
		m.enter(j, FailoverRequested, min(m.HandoverTimeout, m.NodeTimeout/2))
	}
}

// CleanedUp reports that a job in the state CleaningUp has no keys left, except in slots that
// this node owns.
func (m *Machine) CleanedUp(j *Job) { target{m, j}.finish(Failed, j.Message) }

// target implements the state transitions of an import job.
type target struct {
	m *Machine
	j *Job
}

// receive handles a message, and reports whether it fits the state.
func (t target) receive(word string) bool {
	m, j := t.m, t.j
	awaitsReplicas := j.deadline != 0 // if already waiting, the message is a duplicate
	switch {
	case word == MsgSnapshotEOF && j.State == ReceivingSnapshot && !awaitsReplicas:
		t.awaitReplicas(m.Timeout) // do most of the waiting now, before writes are paused
	case word == msgPaused && j.State == WaitingForPaused && !awaitsReplicas:
		m.do(Reserve, j)
		t.awaitReplicas(m.HandoverTimeout)
	case word == msgFailoverGranted && j.State == FailoverRequested:
		deadline := j.deadline
		m.enter(j, FailoverGranted, 0)
		j.deadline = deadline // the same deadline applies to the claim
		t.proceed()
	default:
		return false
	}
	return true
}

// awaitReplicas starts waiting, for at most limit, until the replicas and the AOF have the imported keys. Otherwise a
// failover or power cut here could lose keys that the source is going to delete.
func (t target) awaitReplicas(limit time.Duration) {
	t.j.deadline = t.m.Now + limit
	t.m.do(AwaitReplicas, t.j)
}

// proceed takes the steps that depend on time or on the Conditions.
func (t target) proceed() {
	m, j := t.m, t.j
	switch {
	case j.State == OnPrimary && !m.view.Myself.Replica && !m.Loading:
		t.abandon("Process restarted")
	case m.overdue(j) && j.State == ReceivingSnapshot:
		t.abandon("Timed out waiting for the target's AOF or replicas to store the keys")
	case m.overdue(j) && j.State == WaitingForPaused:
		t.abandon("Timed out waiting for the target's AOF, its replicas or a majority of primaries")
	case m.overdue(j):
		t.abandon("Timed out during the handover")
	case j.State == FailoverGranted && !m.PreventFailover && !m.WritesHeld:
		m.do(Claim, j)
	}
}

// checkOwner ends the job when the slots have left the source, or this node has changed its role.
func (t target) checkOwner(promoted bool) {
	m, j := t.m, t.j
	me := m.view.Myself
	switch {
	case me.Replica && j.State != OnPrimary: // only the new primary may delete the keys
		m.enter(j, OnPrimary, 0)
		m.do(Close, j)
		j.Source, j.Target = "", ""
	case promoted:
		t.abandon("A failover occurred during slot import")
	case !j.Running() || m.owns(j.Source, j.Slots):
	case !m.owns(me.ID, j.Slots):
		t.abandon("Slots are no longer owned by source node")
	case j.State == FailoverGranted:
		t.finish(Success, "")
	default:
		t.abandon("Slots were unexpectedly assigned to myself during import")
	}
}

// abandon gives the job up. It ends when its keys are gone.
func (t target) abandon(why string) {
	t.j.Message = why
	t.m.enter(t.j, CleaningUp, 0)
	t.m.do(Close, t.j)
}

// finish ends the job here and on the replicas.
func (t target) finish(result State, why string) {
	t.m.finish(t.j, result, why)
	words := message("FINISH", "STATE", string(result), "NAME", t.j.Name)
	if why != "" {
		words = append(words, "MESSAGE", why)
	}
	t.m.do(Propagate, t.j, words...)
}
