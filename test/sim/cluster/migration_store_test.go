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
	"sigrun/internal/cluster/wire"
	"sigrun/internal/sys/logs"
	"sigrun/test/sim"
)

// store is the data of a process. It does what package slots does. Each slot has one key, a list
// to which clients add unique numbers.
type store struct {
	*server
	run *migrations
	// stream is the AOF and the replication stream: "ADD slot n", "DEL slot" and SYNCSLOTS commands.
	stream []string
	acked  int // how much of it the replica has
	lists  map[int][]int

	jobs     migration.Machine
	view     *topology.View
	revision uint64
	pipes    map[*migration.Job]*pipe
}

// pipe is one end of the connection of a job.
type pipe struct {
	*sim.Conn
	job       *migration.Job
	input     []byte
	streaming bool
	awaited   int // the replica has to get this far; 0 if nobody waits
}

func (r *migrations) open(s *server, stream []string) *store {
	st := &store{server: s, run: r, pipes: map[*migration.Job]*pipe{}, lists: map[int][]int{}, view: s.m.View()}
	st.jobs.Logf = func(_ logs.Level, format string, args ...any) { s.fleet.log(s, fmt.Sprintf(format, args...)) }
	st.jobs.Reachable = func(id string) bool {
		n, known := s.m.Member(id)
		return known && !n.Flags.Any(wire.Suspected|wire.Failed)
	}
	st.jobs.SetView(st.view)
	for _, command := range stream {
		st.replay(command)
	}
	s.After(0, st.tick)
	return st
}

func number(word string) int {
	n, _ := strconv.Atoi(word)
	return n
}

// rangesIn returns the slots of ESTABLISH.
func rangesIn(words []string) migration.Ranges {
	return migration.Ranges{{First: number(words[8]), Last: number(words[9])}}
}

func (st *store) replay(command string) {
	st.stream = append(st.stream, command)
	switch w := strings.Fields(command); {
	case w[0] == "ADD":
		st.lists[number(w[1])] = append(st.lists[number(w[1])], number(w[2]))
	case w[0] == "DEL":
		delete(st.lists, number(w[1]))
	case w[2] == "ESTABLISH":
		st.jobs.Track(w[6], rangesIn(w))
	default:
		st.jobs.Untrack(w[6], migration.State(w[4]), "")
	}
}

// add serves a client, and reports whether the write is acknowledged.
func (st *store) add(slot, n int) bool {
	if !st.writable().Has(slot) {
		return false
	}
	command := fmt.Sprint("ADD ", slot, n)
	st.replay(command)
	for _, j := range st.jobs.Jobs() {
		if p := st.pipes[j]; p != nil && p.streaming && j.Slots.Has(slot) {
			p.Write([]byte(command + "\n"))
		}
	}
	return true
}

func (st *store) tick() {
	st.event(func() {
		for _, j := range st.jobs.Jobs() {
			if p := st.pipes[j]; p != nil && j.Export {
				st.jobs.SetBacklog(j, int64(p.Unsent()))
			}
		}
		st.jobs.Tick()
	})
	st.pull()
	st.checkReplica()
	st.After(cluster.TickPeriod, st.tick)
}

// pull brings a replica up to date.
func (st *store) pull() {
	h := st.fleet.byID[st.role.Primary]
	if h == nil || !h.Running() || h.server.role.Primary != "" || st.ApartFor(h.Host) > 0 || st.w.Now() < st.lagUntil {
		return
	}
	primary := st.run.stores[h]
	if n := len(st.stream); n > len(primary.stream) || !slices.Equal(st.stream, primary.stream[:n]) {
		st.stream, st.lists = nil, map[int][]int{}
		st.jobs.Untrack("", migration.Failed, "Full resynchronization occurred")
	}
	for _, command := range primary.stream[len(st.stream):] {
		st.replay(command)
		st.run.replicated(h, command)
	}
	primary.acked = len(st.stream)
	primary.checkReplica()
}

// checkReplica answers AwaitReplicas. Nobody waits for a replica that seems dead.
func (st *store) checkReplica() {
	for _, j := range st.jobs.Jobs() {
		p := st.pipes[j]
		if p == nil || p.awaited == 0 || st.m.Reserving(j.Slots) {
			continue
		}
		alive := func(n *topology.Node) bool { return n.Primary == st.view.Myself && st.jobs.Reachable(n.ID) }
		stored := p.awaited <= st.acked || st.run.flaws.ignoreReplicas
		if stored || !slices.ContainsFunc(slices.Collect(maps.Values(st.view.Nodes)), alive) {
			p.awaited = 0
			st.event(func() { st.jobs.Replicated(j) })
		}
	}
}

// follow runs after each step of the cluster's machine.
func (st *store) follow() {
	if now := st.m.Revisions().View; now != st.revision {
		before := st.view.Myself.Primary
		st.revision, st.view = now, st.m.View()
		if before != nil && !st.view.Myself.Replica {
			st.run.replaced[st.fleet.byID[before.ID]] = true
		}
		st.event(func() { st.jobs.SetView(st.view) })
	}
	if p := st.fleet.byID[st.role.Primary]; p != nil && p.server.role.HoldWrites {
		st.pull() // the offset that it reports says that it has all writes
	}
}

func (st *store) event(f func()) {
	st.jobs.Conditions = migration.Conditions{Now: st.Now(), Timeout: 20 * time.Second, HandoverTimeout: st.settings.ManualTimeout,
		NodeTimeout: nodeTimeout, MaxJobs: 10, WritesHeld: st.role.HoldWrites}
	f()
	st.cleanUp()
	for a, ok := st.jobs.Next(); ok; a, ok = st.jobs.Next() {
		st.perform(a)
	}
	st.jobs.Verify()
	if !st.run.flaws.neverPause {
		st.frozen = st.jobs.Slots(migration.Paused)
	}
}

func (st *store) cleanUp() {
	if st.view.Myself.Replica || st.role.HoldWrites {
		return
	}
	arriving := st.jobs.Slots(func(j *migration.Job) bool { return !j.Export && j.State != migration.CleaningUp })
	spared := arriving.Union(&st.view.Unsettled)
	for _, slot := range slices.Sorted(maps.Keys(st.lists)) {
		owner := st.view.Owner(slot)
		if owner != nil && owner != st.view.Myself && !spared.Has(slot) && !st.run.flaws.keepStrays {
			st.w.Logf("%s deletes slot %d", st.Name, slot)
			st.replay(fmt.Sprint("DEL ", slot))
		}
	}
	for _, j := range st.jobs.Jobs() {
		if j.State == migration.CleaningUp {
			st.jobs.CleanedUp(j)
		}
	}
}

func (st *store) perform(a migration.Action) {
	j, p := a.Job, st.pipes[a.Job]
	switch {
	case a.Kind == migration.Propagate:
		st.stream = append(st.stream, strings.Join(a.Command, " "))
	case a.Kind == migration.Dial:
		st.connect(j)
	case p == nil:
	case a.Kind == migration.Send:
		p.Write([]byte(strings.Join(a.Command, " ") + "\n"))
		st.run.sent(st, p)
	case a.Kind == migration.Snapshot:
		for _, slot := range slices.Sorted(maps.Keys(st.lists)) {
			for i := 0; j.Slots.Has(slot) && i < len(st.lists[slot]); i++ {
				p.Write(fmt.Appendln(nil, "ADD", slot, st.lists[slot][i]))
			}
		}
		p.streaming = !st.run.flaws.snapshotOnly
		st.jobs.SnapshotBegan(j)
	case a.Kind == migration.AwaitReplicas:
		p.awaited = len(st.stream)
	case a.Kind == migration.Grant:
		st.step(func() { st.m.Admin.Grant(j.Target, j.Slots) })
		st.file = st.snapshot()
	case a.Kind == migration.Reserve:
		st.step(func() { st.m.Admin.Reserve(j.Source, j.Slots) })
	case a.Kind == migration.Claim:
		st.step(func() { st.m.Admin.Claim(j.Slots) })
		st.file = st.snapshot()
		st.run.sent(st, p)
	case a.Kind == migration.Close:
		delete(st.pipes, j)
		p.Close()
		st.step(func() { st.m.Admin.EndMigration(j.Slots) })
	}
}

func (st *store) connect(j *migration.Job) {
	target := st.fleet.byID[j.Target]
	st.Dial(target.Host, func(c *sim.Conn) {
		if c == nil || !j.Running() {
			st.event(func() { st.jobs.Disconnected(j) })
			return
		}
		st.pipes[j] = st.listen(&pipe{Conn: c, job: j})
		st.run.stores[target].listen(&pipe{Conn: c.Other()})
		st.event(func() { st.jobs.Connected(j) })
	})
}

func (st *store) listen(p *pipe) *pipe {
	p.Ready = func() {
		var err error
		p.input, err = p.Read(p.input)
		whole := bytes.LastIndexByte(p.input, '\n') + 1
		for line := range strings.Lines(string(p.input[:whole])) {
			st.receive(p, strings.TrimSpace(line))
		}
		p.input = p.input[whole:]
		if err != nil && p.job != nil {
			st.event(func() { st.jobs.Disconnected(p.job) })
		}
	}
	return p
}

func (st *store) receive(p *pipe, line string) {
	switch w := strings.Fields(line); {
	case p.job == nil:
		slots := rangesIn(w).Set()
		if st.view.Myself.Replica || !slots.Without(&st.view.Nodes[w[4]].Slots).Empty() || slots.Overlaps(st.jobs.Slots(migration.Hidden)) {
			p.Write([]byte("-ERR\n"))
			return
		}
		p.Write([]byte("+OK\n"))
		st.event(func() { p.job = st.jobs.Import(w[6], w[4], rangesIn(w)); st.pipes[p.job] = p })
	case !p.job.Running():
	case w[0] == "ADD":
		st.jobs.Heard(p.job)
		st.replay(line)
	case w[0] == "CLUSTER":
		st.event(func() { st.jobs.Received(p.job, w[2]) })
	default:
		st.event(func() { st.jobs.Replied(p.job, line) })
	}
}
