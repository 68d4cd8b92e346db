package cluster

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"sigrun/internal/cluster"
	"sigrun/internal/cluster/migration"
	"sigrun/internal/cluster/topology"
	"sigrun/internal/sys/logs"
	"sigrun/test/sim"
)

// store is the data of a process. It takes the place of package slots around the real
// migration.Stepper, as its migration.Host. Each slot has one key, a list to which clients add unique
// numbers.
type store struct {
	node *server
	run  *migrations
	// stream is the AOF and the replication stream: "ADD slot n", "DEL slot" and SYNCSLOTS commands.
	stream []string
	acked  map[*host]int // how much of it each replica has
	lists  map[int][]int

	stepper migration.Stepper
	jobs    *migration.Machine // the stepper's state machine
	view    *topology.View
}

func (r *migrations) newStore(s *server) *store {
	st := &store{node: s, run: r, acked: map[*host]int{}, lists: map[int][]int{}}
	st.jobs = &st.stepper.Machine
	st.jobs.Logf = func(_ logs.Level, format string, args ...any) { s.fleet.log(s, fmt.Sprintf(format, args...)) }
	st.jobs.Reachable = s.m.Reachable
	st.jobs.Reserving = s.m.Reserving
	s.After(0, st.tick)
	return st
}

// The words of the SYNCSLOTS commands, as package migration writes them.
const (
	wordSubcommand = 2
	wordSource     = 4 // in SYNCSLOTS ESTABLISH
	wordState      = 4 // in SYNCSLOTS FINISH
	wordName       = 6
	wordFirstSlot  = 8
)

func number(word string) int {
	n, _ := strconv.Atoi(word)
	return n
}

// rangesIn returns the slots of ESTABLISH.
func rangesIn(words []string) migration.Ranges {
	return migration.Ranges{{First: number(words[wordFirstSlot]), Last: number(words[wordFirstSlot+1])}}
}

// load replays the AOF of the last process.
func (st *store) load(stream []string) {
	for _, command := range stream {
		st.replay(command)
	}
}

// replay runs a command, and appends it to the stream.
func (st *store) replay(command string) {
	st.stream = append(st.stream, command)
	switch words := strings.Fields(command); {
	case words[0] == "ADD":
		slot := number(words[1])
		st.lists[slot] = append(st.lists[slot], number(words[2]))
	case words[0] == "DEL":
		delete(st.lists, number(words[1]))
	case words[wordSubcommand] == "ESTABLISH":
		st.event(func() { st.jobs.Track(words[wordName], rangesIn(words)) })
	default:
		st.event(func() { st.jobs.Untrack(words[wordName], migration.State(words[wordState]), "") })
	}
}

// add serves a client, and reports whether the write is acknowledged.
func (st *store) add(slot, n int) bool {
	if !st.node.writable().Has(slot) {
		return false
	}
	command := fmt.Sprint("ADD ", slot, n)
	st.replay(command)
	for _, p := range st.pipes() {
		if p.streaming && p.job.Slots.Has(slot) {
			p.Write([]byte(command + "\n"))
		}
	}
	return true
}

// pipes returns the connections of the running jobs.
func (st *store) pipes() (all []*pipe) {
	for _, j := range st.jobs.Jobs() {
		if p, ok := j.Link().(*pipe); ok {
			all = append(all, p)
		}
	}
	return all
}

func (st *store) tick() {
	if !st.stepper.Idle() {
		st.event(st.jobs.Tick)
	}
	st.pollReplicas()
	st.node.After(cluster.TickPeriod, st.tick)
}

// event is slots.Service.Step.
func (st *store) event(f func()) {
	s := st.node
	st.jobs.Conditions = migration.Conditions{
		Now:             s.Now(),
		Timeout:         20 * time.Second,
		HandoverTimeout: s.settings.ManualTimeout,
		NodeTimeout:     nodeTimeout,
		MaxJobs:         10,
		Loading:         !s.started,
		WritesHeld:      s.role.HoldWrites,
	}
	paused := st.stepper.Step(st, func(*migration.Machine) { f() }).Paused
	st.jobs.Verify()

	switch {
	case st.run.flaws.neverPause:
		paused = &st.view.Unsettled
	case st.run.flaws.ignoreUnsettled:
		paused = st.jobs.Slots(migration.Paused)
	}
	s.route(paused)

	if _, dirty := st.stepper.Dirty.NextToDelete(0); dirty && !st.run.flaws.keepStrays {
		s.After(0, st.sweep)
	}
}

// sweep deletes dirty keys as soon as it may, which is the worst case.
func (st *store) sweep() {
	dirty := &st.stepper.Dirty
	for slot, ok := dirty.NextToDelete(0); ok && st.MayDelete(); slot, ok = dirty.NextToDelete(slot + 1) {
		st.DeleteKeys(slot)
	}
}

func (st *store) setView(v *topology.View) {
	if st.view != nil && st.view.Myself.Replica && !v.Myself.Replica {
		st.run.replaced[st.run.byID[st.view.Myself.Primary.ID]] = true
	}
	st.view = v
	st.event(func() { st.stepper.SetView(st, v) })
}

// pull brings a replica up to date.
func (st *store) pull(primary *store) {
	n := len(st.stream)
	sameHistory := n <= len(primary.stream) && slices.Equal(st.stream, primary.stream[:n])
	if !sameHistory {
		st.stream = nil
		clear(st.lists)
		st.event(st.jobs.DataReplaced)
	}
	clear(st.acked)

	for _, command := range primary.stream[len(st.stream):] {
		st.replay(command)
		st.run.replicated(primary.node.host, command)
	}
	primary.acked[st.node.host] = len(st.stream)
	primary.pollReplicas()
}

// AwaitReplicas implements migration.Host.
func (st *store) AwaitReplicas(wait migration.ReplicaWait) {
	p := wait.Job.Link().(*pipe)
	p.wait = &wait
	p.awaited = len(st.stream)
}

// pollReplicas ends the waits that are over. The simulated AOF is always durable.
func (st *store) pollReplicas() {
	for _, p := range st.pipes() {
		if p.wait == nil {
			continue
		}
		progress := migration.Progress{Synced: true}
		for _, h := range st.run.hosts {
			if h.server.role.Primary != st.node.id || st.run.flaws.ignoreReplicas {
				continue
			}
			progress.Online++
			if st.acked[h] >= p.awaited {
				progress.Acked++
			}
		}
		if p.wait.Over(progress) {
			p.wait = nil
			st.event(func() { st.jobs.Replicated(p.job) })
		}
	}
}

// CountKeys implements migration.Keys.
func (st *store) CountKeys(slot int) int { return len(st.lists[slot]) }

// DeleteKeys implements migration.Keys.
func (st *store) DeleteKeys(slot int) {
	if st.CountKeys(slot) > 0 {
		st.node.w.Logf("%s deletes slot %d", st.node.Name, slot)
		st.replay(fmt.Sprint("DEL ", slot))
	}
}

// MayDelete implements migration.Keys.
func (st *store) MayDelete() bool {
	s := st.node
	return s.started && s.role.Primary == "" && !s.role.HoldWrites
}

// Propagate implements migration.Host.
func (st *store) Propagate(command []string) {
	st.stream = append(st.stream, strings.Join(command, " "))
}

// Snapshot implements migration.Host.
func (st *store) Snapshot(j *migration.Job) {
	p := j.Link().(*pipe)
	for _, slot := range slices.Sorted(maps.Keys(st.lists)) {
		if !j.Slots.Has(slot) {
			continue
		}
		for _, n := range st.lists[slot] {
			p.Write(fmt.Appendln(nil, "ADD", slot, n))
		}
	}
	p.streaming = !st.run.flaws.snapshotOnly
	st.jobs.SnapshotBegan(j)
	st.jobs.SnapshotSent(j)
}

// Reserve implements migration.Host.
func (st *store) Reserve(source string, slots *topology.SlotSet) {
	st.node.step(func() { st.node.m.Admin.Reserve(source, slots) })
}

// Grant implements migration.Host.
func (st *store) Grant(target string, slots *topology.SlotSet) {
	st.node.change(func() { st.node.m.Admin.Grant(target, slots) })
}

// Claim implements migration.Host.
func (st *store) Claim(slots *topology.SlotSet) {
	p := st.pipes()[0] // a round has one job
	st.node.change(func() { st.node.m.Admin.Claim(slots) })
	st.run.sent(st, p)
}

// EndMigration implements migration.Host.
func (st *store) EndMigration(slots *topology.SlotSet) {
	st.node.step(func() { st.node.m.Admin.EndMigration(slots) })
}

// pipe is one end of the connection of a job. It carries one command per line.
type pipe struct {
	*sim.Conn // nil while it is being dialed
	store     *store
	job       *migration.Job // nil until ESTABLISH has arrived
	input     []byte

	streaming bool                   // an export passes new writes on
	wait      *migration.ReplicaWait // an import's wait for replicas, or nil
	awaited   int                    // the replicas have to get this far in the stream
}

// Dial implements migration.Host.
func (st *store) Dial(j *migration.Job) migration.Link {
	near := &pipe{store: st, job: j}
	target := st.run.byID[j.Target]
	st.node.Host.Dial(target.Host, func(c *sim.Conn) {
		if c == nil || !j.Running() {
			st.event(func() { st.jobs.Disconnected(j) })
			return
		}
		far := &pipe{store: target.server.store}
		far.attach(c.Other())
		near.attach(c)
		st.event(func() { st.jobs.Connected(j) })
	})
	return near
}

// Send implements migration.Link.
func (p *pipe) Send(command []string) {
	p.Write([]byte(strings.Join(command, " ") + "\n"))
	p.store.run.sent(p.store, p)
}

// Observe implements migration.Link.
func (p *pipe) Observe(m *migration.Machine) {
	if p.job.Export && p.Conn != nil {
		m.SetBacklog(p.job, int64(p.Unsent()))
	}
}

// Close implements migration.Link.
func (p *pipe) Close() {
	if p.Conn != nil {
		p.Conn.Close()
	}
}

func (p *pipe) attach(c *sim.Conn) {
	p.Conn = c
	c.Ready = p.read
}

func (p *pipe) read() {
	var err error
	p.input, err = p.Read(p.input)
	whole := bytes.LastIndexByte(p.input, '\n') + 1
	for line := range strings.Lines(string(p.input[:whole])) {
		p.receive(strings.TrimSpace(line))
	}
	p.input = p.input[whole:]
	if err != nil && p.job != nil {
		p.store.event(func() { p.store.jobs.Disconnected(p.job) })
	}
}

func (p *pipe) receive(line string) {
	st := p.store
	switch words := strings.Fields(line); {
	case p.job == nil:
		p.establish(words)
	case !p.job.Running():
	case words[0] == "ADD":
		st.jobs.Heard(p.job)
		st.replay(line)
	case words[0] == "CLUSTER":
		st.event(func() { st.jobs.Received(p.job, words[wordSubcommand]) })
	default:
		st.event(func() { st.jobs.Replied(p.job, line) })
	}
}

func (p *pipe) establish(words []string) {
	st := p.store
	source := words[wordSource]
	ranges := rangesIn(words)
	if err := st.jobs.CheckImport(source, ranges.Set()); err != nil {
		p.Write(fmt.Appendln(nil, "-ERR", err))
		return
	}
	p.Write([]byte("+OK\n"))
	st.event(func() { p.job = st.stepper.Import(st, words[wordName], source, ranges, p) })
}
