package member

import (
	"fmt"
	"sync/atomic"

	"sigrun/internal/base/event"
	"sigrun/internal/config"
	"sigrun/internal/quorum"
	"sigrun/internal/quorum/spotcheck"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/sys/logs"
)

// samples compares the data of the members in the background; see package spotcheck. It only reports a difference,
// because it cannot tell which member is right.
type samples struct {
	d       *driver
	sampler spotcheck.Sampler // used only by the goroutine that calls send

	latest  atomic.Pointer[quorum.Sample] // the leader's newest sample; nil once handled
	arrived event.Wakeup
	verdict spotcheck.Verdict
}

// send sends the next sample to the followers, if this member leads.
func (s *samples) send() {
	d := s.d
	before := d.conditions()
	if !before.Serving {
		return
	}
	var sample *quorum.Sample
	s.unlessStalled(func(t *keyspace.Txn) {
		if !d.Local.Changed() && !t.HidesSlots() { // only the leader hides slots during a handover
			sample = new(s.sampler.Take(t))
			sample.Term, sample.Offset = before.Term, d.barrier.end()
		}
	})
	if sample != nil {
		s.verdict.Note(sample, true)
		d.step(func(n *quorum.Node) { n.SendSample(sample) })
	}
}

// unlessStalled runs f with all partitions locked, unless a slow command holds some. Waiting for that command would
// make all other clients wait too.
func (s *samples) unlessStalled(f func(t *keyspace.Txn)) {
	s.d.Keyspace.WithTxn(func(t *keyspace.Txn) {
		if !t.Locks.LockAllUnlessStalled().Exists() {
			defer t.Unlock()
			f(t)
		}
	})
}

// receive stores a sample from the leader, replacing any sample that has not been compared yet.
func (s *samples) receive(sample *quorum.Sample) {
	s.latest.Store(sample)
	s.arrived.Raise()
}

// dueAfter returns after how many of the next size bytes of effects a sample is due, or size if none is due sooner.
func (s *samples) dueAfter(size int) int {
	sample, end := s.latest.Load(), s.d.barrier.end()
	if sample == nil || sample.Offset < end {
		return size
	}
	return int(min(sample.Offset-end, uint64(size)))
}

// compareIfDue compares the latest sample with the local data, if they are at the sample's offset. It runs only on the
// goroutine that applies effects, so the data cannot change meanwhile.
func (s *samples) compareIfDue() {
	d, sample := s.d, s.latest.Load()
	if sample == nil || sample.Offset != d.barrier.end() {
		return
	}
	s.latest.CompareAndSwap(sample, nil)
	follows := d.barrier.mode.Load() == following && !d.barrier.hidden.Load()
	// In a later term, different effects may have led to the same offset.
	if follows && d.conditions().Term == sample.Term {
		s.unlessStalled(func(t *keyspace.Txn) { s.note(spotcheck.Compare(t, sample), sample) })
	}
}

func (s *samples) note(found *spotcheck.Difference, sample *quorum.Sample) {
	if found != nil && !s.verdict.Differs() {
		where := ""
		if found.Key != nil && !s.d.Config.Bool(config.HideUserDataFromLog) {
			where = fmt.Sprintf(" (%.200q)", found.Key)
		}
		s.d.tasks.logLines.add(func() {
			s.d.Logf(logs.Warning, "This member's data differ from the leader's: %s%s.", found.Text, where)
		})
	}
	s.verdict.Note(sample, found == nil)
}
