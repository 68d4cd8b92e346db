package sharding

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/event"
	"sigrun/internal/base/rng"
	"sigrun/internal/cluster/route"
	"sigrun/internal/config"
	"sigrun/internal/exec"
	"sigrun/internal/quorum"
	"sigrun/internal/quorum/recovery"
	"sigrun/internal/quorum/shards"
	"sigrun/internal/sys/proc"
)

// moveSize returns about how many bytes one slot move should transfer. Moves are kept small, because a move's snapshot
// delays the group's snapshots, and the target cannot evict the arriving keys. All shards are assumed to have the same
// maxmemory.
func (s *Service) moveSize() int64 {
	const largest = 64 << 20
	if limit := s.MaxMemory(); limit > 0 {
		return min(limit/10, largest)
	}
	return largest
}

// leadership holds the state of one term in which this member is its shard's serving leader.
type leadership struct {
	s      *Service
	group  string // the group's original name; see recovery.Origin
	term   uint64
	ctx    context.Context // ends with the leadership
	cancel context.CancelFunc
	wakeup event.Wakeup // a step is due
	grown  event.Wakeup // the record has changed

	sizesWanted event.Wakeup // the machine wants the slot sizes measured

	// These change only while the keyspace is locked.
	machine   *shards.Machine
	stepping  *exec.World // the World in which the current step runs
	recordEnd uint64      // the feed's offset after the newest record
	exporter  *exporter   // nil unless slots are leaving
	importer  *importer   // nil unless slots are arriving

	links    links
	settings settings
	report   atomic.Pointer[report]

	mu        sync.Mutex                   // guards what follows
	committed *shards.Record               // the newest committed record
	seq       uint64                       // sequence number of the last status sent
	inbox     map[shards.ID]*shards.Status // received statuses that await the next step
}

// Lead implements member.Shards.
func (s *Service) Lead(w *exec.World, group string, term uint64) {
	t := &leadership{
		s: s, group: recovery.Origin(group), term: term, wakeup: event.NewWakeup(), grown: event.NewWakeup(),
		recordEnd: s.Feed.End(), committed: s.Current(), inbox: map[shards.ID]*shards.Status{},
		sizesWanted: event.NewWakeup(),
	}
	t.ctx, t.cancel = context.WithCancel(s.ctx)
	t.links.t, t.settings.t = t, t
	t.report.Store(new(report))
	t.machine = shards.New(shards.Config{
		Timeout:  s.timeout,
		MoveSize: s.moveSize,
		HasKeys:  func(in *shards.SlotSet) bool { return s.routing.hasKeys(t.stepping, in) },
		NewName:  func() string { return rng.Hex(40) },
		Logf:     s.Logf,
	}, s.Current(), proc.Uptime())
	s.leadership.Store(t)
	s.route(w)
	t.wakeup.Raise()
	t.start(t.run)
	t.start(t.announceCommits)
	t.start(t.replan)
}

// StepDown implements member.Shards.
func (s *Service) StepDown(w *exec.World) {
	if t := s.leadership.Swap(nil); t != nil {
		t.cancel()
		s.route(w)
	}
}

// start runs f on a new goroutine, unless the leadership is over. f must return soon after the leadership ends. The
// caller holds a worker lock, or is itself a goroutine created by start.
func (t *leadership) start(f func()) {
	if t.ctx.Err() == nil {
		t.s.running.Go(f)
	}
}

// step reports an event to the machine, and carries out what follows from it.
func (t *leadership) step(w *exec.World, event func(m *shards.Machine)) {
	t.advance(w, event)
	if !t.machine.Idle() || !t.s.routing.garbage.Empty() {
		t.wakeup.Raise()
	}
}

// advance reports an event, which may be nil, to the state machine and carries out the results. Unlike step, it does
// not wake the run loop.
func (t *leadership) advance(w *exec.World, event func(m *shards.Machine)) {
	s, m := t.s, t.machine
	t.stepping = w
	self := t.self()
	m.At(shards.Conditions{
		Now: proc.Uptime(), Wall: clock.Millis(s.Clock), Self: self,
		Stored: s.Member.StoredByAll(len(self.Members)-1, t.recordEnd), Committed: t.committedRecord(),
	})
	for _, status := range t.takeInbox() {
		m.Heard(status)
	}
	t.importer.observe(m)
	if event != nil {
		event(m)
	}
	if record := m.Advance(); record != s.Current() {
		s.counts.note(s.Current(), record)
		s.writeRecord(w, record)
		t.recordEnd = s.Feed.End()
		t.grown.Raise()
	}
	s.route(w)
	t.followExport()
	t.followImport()
	t.links.follow(m.Contacts())
	t.settings.follow(self.Settings)
	t.report.Store(newReport(m, s.Current(), &self))
	t.settings.changed.Fire()
	if t.report.Load().wantsSizes {
		t.sizesWanted.Raise()
	}
}

// event stops the world and steps the state machine. It fails if the leadership is over. The caller holds no worker
// lock.
func (t *leadership) event(event func(m *shards.Machine)) error {
	return t.whileLeading(func(w *exec.World) { t.step(w, event) })
}

// whileLeading calls f with the keyspace locked, or fails if the leadership is over.
func (t *leadership) whileLeading(f func(w *exec.World)) (err error) {
	t.s.update(func(w *exec.World) {
		if t.ctx.Err() != nil {
			err = errDeposed
			return
		}
		f(w)
	})
	return err
}

// describeMove adds the present move to the state of routing.
func (t *leadership) describeMove(state *route.State) {
	if move := t.machine.Exporting(); move != nil {
		state.Exported = move.Slots
	}
	awaited, overdue := t.machine.Awaiting()
	state.Held, state.Awaited, state.Overdue = *t.machine.Holding(), *awaited, overdue
}

const (
	busyPeriod = 100 * time.Millisecond // interval between steps while the machine is not idle
	heartbeat  = time.Second            // interval between status messages if nothing changes
)

// run steps the state machine in the background, and deletes leftover keys in slots that the shard does not own. While
// there is nothing to do, it takes no lock.
func (t *leadership) run() {
	timer := clock.NewTimer(heartbeat)
	defer timer.Stop()
	for busy := false; ; {
		select {
		case <-t.ctx.Done():
			return
		case <-t.wakeup:
		case <-timer.C:
			if !busy && !t.isOutdated() {
				timer.Reset(heartbeat)
				continue
			}
		}
		hasGarbage := false
		_ = t.whileLeading(func(w *exec.World) { // the next round sees the end of the leadership
			t.advance(w, nil)
			hasGarbage = !t.s.routing.garbage.Empty()
			busy = hasGarbage || !t.machine.Idle()
		})
		if hasGarbage && t.s.sweeper.Sweep() {
			t.s.State.Changed() // an import may be waiting for the old keys to be deleted
			t.wakeup.Raise()
		}
		timer.Reset(heartbeat)
		if busy {
			timer.Reset(busyPeriod)
		}
	}
}

// isOutdated reports whether an idle machine needs a step: the last step saw a problem that may be over, or this is the
// coordinator and its members have changed.
func (t *leadership) isOutdated() bool {
	last := t.report.Load()
	return last.problem != "" ||
		t.s.Current().Shard == shards.Coordinator && !slices.Equal(t.self().Members, last.members)
}

// announceCommits tells the other shards of each record as soon as that is committed.
func (t *leadership) announceCommits() {
	for t.grown.Wait(t.ctx) {
		record := t.s.Current() // the record is already in the feed
		if t.awaitCommit(t.ctx) != nil {
			return
		}
		t.mu.Lock()
		t.committed = record
		t.mu.Unlock()
		t.links.announce()
	}
}

func (t *leadership) committedRecord() *shards.Record {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.committed
}

// awaitCommit returns nil once the feed is committed up to its present end, within this leadership.
func (t *leadership) awaitCommit(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(t.ctx, cancel)()
	wait := t.s.Member.Committed()
	committed := wait(ctx)
	if !committed || t.ctx.Err() != nil { // after the leadership, the feed may be another leader's
		return errDeposed
	}
	return nil
}

// status returns the status to send to another shard. receiver is that shard's last status, or nil if unknown. It needs
// no worker lock.
func (t *leadership) status(receiver *shards.Status) *shards.Status {
	self := t.self()
	t.mu.Lock()
	defer t.mu.Unlock()
	t.seq++
	status := shards.NewStatus(t.committed, self, t.seq, receiver)
	t.settings.attach(status, receiver)
	return status
}

// deliver passes a status on to the next step. It needs no worker lock. Most statuses repeat the last, and cause no
// step.
func (t *leadership) deliver(status *shards.Status) {
	t.mu.Lock()
	if waiting := t.inbox[status.Shard]; waiting == nil || !status.Precedes(waiting) { // a request may overtake a reply
		t.inbox[status.Shard] = status
	}
	t.mu.Unlock()
	if t.hasChanged(status) {
		t.wakeup.Raise()
	}
}

func (t *leadership) hasChanged(status *shards.Status) bool {
	return status.Shard != 0 && !status.Repeats(t.report.Load().statuses[status.Shard])
}

func (t *leadership) takeInbox() (all []*shards.Status) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, status := range t.inbox {
		all = append(all, status)
	}
	clear(t.inbox)
	return all
}

// self describes the group. It needs no worker lock.
func (t *leadership) self() shards.Self {
	s := t.s
	group, _ := s.Member.Status()
	self := shards.Self{
		Membership:     membershipOf(&group.Status),
		Databases:      s.Keyspace.Databases(),
		NotReadyReason: notReadyReason(&group.Status),
		CrossSlot:      s.Config.Bool(config.ClusterCrossSlot),
		Settings:       t.settings.digest(),
		HasKeys:        s.routing.withKeys.Load() > 0,
		Bytes:          s.dataBytes(),
	}
	self.SetLimit(s.Limit())
	self.Group, self.Term, self.Leader = t.group, t.term, group.Self.Addr // the group may be in a later term by now
	self.Arrivals = t.committedRecord().Arrivals
	return self
}

func membershipOf(group *quorum.Status) shards.Membership {
	r := shards.Membership{Group: recovery.Origin(group.Group), Term: group.Term, Leader: group.Leader}
	for _, m := range group.Members {
		r.Members = append(r.Members, shards.Member{
			Addr: m.Addr, LocalPort: m.LocalPort, Ports: m.Ports, Down: !m.TakesClients(),
		})
	}
	return r
}

func (s *Service) dataBytes() int64 {
	return s.Keyspace.DataSize()
}

// notReadyReason returns why the group cannot join a cluster now, or "". It checks every member, because one that
// cannot apply a shard record would exit.
func notReadyReason(group *quorum.Status) string {
	for _, m := range group.Members {
		switch {
		case m.Role == quorum.RoleDown:
			return fmt.Sprintf("the member %s is down. Start or remove it first", m.Addr)
		case !m.Sharded:
			return fmt.Sprintf("the member %s needs cluster-enabled yes and quorum-sharded yes", m.Addr)
		}
	}
	return ""
}
