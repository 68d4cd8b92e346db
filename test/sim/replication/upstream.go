package replication

import (
	"bytes"
	"slices"
	"strings"
	"time"

	"sigrun/internal/repl"
	"sigrun/test/sim"
)

// upstream runs the links to the primary.
type upstream struct {
	s         *server
	links     []*link
	lastLink  repl.LinkID
	received  uint64
	loader    *link // one load runs at a time, and may outlast its link
	inPlace   bool  // that load has dropped the old data
	protected bool  // the data came from the present primary

	saved writeID // the last write of the copy that it saved for a primary that needs replicas
}

// job is what a link does with its input.
type job uint8

const (
	readLines job = iota
	receiveSnapshot
	loadSnapshot
	bufferStream
	applyStream
	hungUp
)

type link struct {
	id    repl.LinkID
	conn  *sim.Conn
	input []byte
	job   job
	frame repl.Load

	// What the oracle has to know about the replica at this end.
	asked           state // when it sent PSYNC
	forced          bool
	fromReplica     bool // its snapshot comes from the middle of a chain
	applied, synced writeID
}

func (u *upstream) find(a repl.Action, id repl.LinkID) *link {
	i := slices.IndexFunc(u.links, func(l *link) bool { return l.id == id })
	u.s.require(i >= 0, a, "there is no such link")
	_, closing := a.(repl.Hangup)
	u.s.require(closing || u.links[i].conn != nil, a, "the link is not open yet")
	return u.links[i]
}

// perform carries out an action if it is about links.
func (u *upstream) perform(action repl.Action) bool {
	s := u.s
	switch a := action.(type) {
	case repl.Dial:
		s.require(a.Link > u.lastLink && len(u.links) < 2, action, "it reuses an ID or has leaked a link")
		u.askRefusedPrimary(a.Addr)
		u.dial(a)
	case repl.Send:
		l := u.find(action, a.Link)
		if strings.Contains(a.Text, "PSYNC") {
			l.asked, l.forced = s.store.state, s.forced
		}
		l.conn.Write([]byte(a.Text))
	case repl.Load:
		l := u.assign(action, a.Link, receiveSnapshot)
		l.frame = a
		u.saveLastCopy()
		u.explain(l)
	case repl.Buffer:
		s.f.reached["dual channel"]++
		u.assign(action, a.Link, bufferStream)
	case repl.Apply:
		s.require(s.store.id != "" && !u.inPlace && len(u.links) == 1, action, "the sync is not complete")
		u.assign(action, a.Link, applyStream)
		u.protected = true
		u.witness()
	case repl.Hangup:
		u.hangUp(u.find(action, a.Link))
	default:
		return false
	}
	return true
}

func (u *upstream) assign(a repl.Action, id repl.LinkID, next job) *link {
	l := u.find(a, id)
	u.s.require(l.job == readLines || l.job == bufferStream && next == applyStream, a, "the link has another job")
	l.job = next
	u.s.soon(l.conn.Ready)
	return l
}

// askRefusedPrimary stands for a question on another connection. These fleets have no Sentinels.
func (u *upstream) askRefusedPrimary(addr repl.Addr) {
	primary := u.s.f.at(addr)
	if u.s.node.View().Link.Refusing && primary.server.Up() {
		u.s.node.Replica.SetNeeded(primary.settings.Primary.MinReplicas > 0)
	}
}

func (u *upstream) saveLastCopy() {
	needed := u.s.f.at(u.s.conditions.Primary).settings.Primary.MinReplicas > 0
	if u.s.node.Replica.MustSaveData() && needed {
		u.saved = u.s.store.data.Last
	}
}

// explain stands for the question on another connection, which a server that is down leaves open.
func (u *upstream) explain(l *link) {
	sender := u.s.f.at(u.s.conditions.Primary).server
	if !u.s.node.Replica.NeedsOrigin() || !sender.Up() {
		return
	}
	l.fromReplica = sender.conditions.Replica
	u.s.node.Replica.ReportOrigin(l.id, repl.Origin{
		Replica: l.fromReplica, PreviousID: sender.store.previousID, BranchedAt: sender.store.branchedAt,
	})
}

func (u *upstream) dial(a repl.Dial) {
	s, l := u.s, &link{id: a.Link}
	u.links, u.lastLink = append(u.links, l), a.Link
	s.Dial(s.f.at(a.Addr).Host, func(c *sim.Conn) {
		if c == nil {
			s.step(func(n *repl.Node) { n.Replica.Lost(l.id, "connection refused") })
			return
		}
		l.conn, s.f.links[c], c.Ready = c, l, func() { u.read(l) }
		if l.job == hungUp {
			c.Close()
		}
		s.step(func(n *repl.Node) { n.Replica.Connected(l.id) })
	})
}

func (u *upstream) hangUp(l *link) {
	if u.loader == l && l.job == receiveSnapshot {
		u.loader, u.inPlace = nil, false
	}
	l.job = hungUp
	if l.conn != nil {
		l.conn.Abort()
	}
	u.links = slices.DeleteFunc(u.links, func(o *link) bool { return o == l })
	u.s.soon(func() { u.s.step(func(n *repl.Node) { n.Replica.Lost(l.id, "closed by this server") }) })
}

func (u *upstream) read(l *link) {
	if l.job == hungUp || l.job == loadSnapshot {
		return
	}
	input, err := l.conn.Read(l.input)
	u.received += uint64(len(input) - len(l.input))
	for l.input = input; l.job == readLines; {
		line, rest, whole := bytes.Cut(l.input, []byte("\n"))
		if !whole {
			break
		}
		l.input = rest
		u.s.step(func(n *repl.Node) { n.Replica.Line(l.id, strings.TrimSuffix(string(line), "\r")) })
	}
	switch {
	case l.job == applyStream:
		u.apply(l)
	case l.job == receiveSnapshot && u.loader != nil && u.loader != l:
		return // endLoad comes back
	case l.job == receiveSnapshot:
		u.receive(l)
	}
	if err != nil && l.job != loadSnapshot {
		u.s.step(func(n *repl.Node) { n.Replica.Lost(l.id, err.Error()) })
	}
}

func (u *upstream) apply(l *link) {
	var ackWanted bool
	l.input, ackWanted = u.s.execute(l.input)
	u.witness()
	if ackWanted {
		l.conn.Write([]byte(repl.Ack(u.s.store.offset, u.s.store.durable())))
	}
}

// witness records for the oracle what the replica really has.
func (u *upstream) witness() {
	for _, l := range u.links {
		if l.job == applyStream {
			l.applied, l.synced = u.s.store.data.Last, u.s.store.synced.data.Last
		}
	}
}

// receive starts to load the snapshot once all of it has arrived.
func (u *upstream) receive(l *link) {
	s, size := u.s, int(l.frame.Size)
	u.loader = l
	if size < 0 {
		size = bytes.Index(l.input, []byte(l.frame.Mark))
	}
	if size < 0 || len(l.input) < size {
		return
	}
	snapshot, parsed := parseSnapshot(l.input[:size])
	s.require(parsed == size, l.frame, "that is no snapshot")
	l.job, l.input = loadSnapshot, l.input[size+len(l.frame.Mark):]
	if s.loadInPlace {
		u.inPlace = u.discard(l, snapshot)
		if !u.inPlace {
			u.endLoad(l, "refused")
			return
		}
	}
	s.After(s.f.w.UpTo(2*time.Second), func() { u.commit(l, snapshot, size) })
}

func (u *upstream) commit(l *link, snapshot state, size int) {
	s := u.s
	switch {
	case u.inPlace && !s.Disk.Fits(size):
		s.f.reached["failed load"]++
		u.endLoad(l, "no space left on device")
	case !u.inPlace && !u.discard(l, snapshot):
		u.endLoad(l, "refused")
	default:
		s.f.reached["full sync"]++
		s.f.loads++
		s.store.replace(snapshot.data)
		if l.job != hungUp {
			l.job, u.protected = readLines, true
		}
		u.endLoad(l, "")
		s.step(func(n *repl.Node) { n.Replica.Loaded(l.id, snapshot.db) })
	}
}

func (u *upstream) endLoad(l *link, failure string) {
	u.loader, u.inPlace = nil, false
	if failure != "" {
		u.s.step(func(n *repl.Node) { n.Replica.LoadFailed(l.id, failure) })
	}
	for _, next := range u.links {
		if next.conn != nil {
			u.s.soon(next.conn.Ready)
		}
	}
}

// discard drops the old data if the node allows it.
func (u *upstream) discard(l *link, snapshot state) (allowed bool) {
	s, old := u.s, u.s.store.state
	s.mayForget = true
	owed := l.fromReplica && l.job != hungUp
	s.step(func(n *repl.Node) { allowed = n.Replica.Discard(l.id, old.data.keys(), snapshot.data.keys()) })
	if !allowed {
		if owed {
			s.f.w.Failf(converges, "%s refuses to follow the middle of a chain", s.Name)
		}
		return false
	}
	s.require(l.job != hungUp && s.store.id == "", l.frame, "the data still belongs to a history")
	protected := u.protected && !l.fromReplica // the replica next to the primary has to refuse
	protected = protected && u.saved != old.data.Last && !u.receivedNoWrite(old)
	if protected && old.data.keys() > 0 && snapshot.data.Last == 0 && snapshot.id != s.lastHistory {
		s.f.w.Failf(keepsData, "%s drops %d keys for a primary that has never seen a write", s.Name, old.data.keys())
	}
	if protected && u.isStaleRemnant(snapshot, old) {
		s.f.w.Failf(keepsData, "%s drops %d keys for an old state with %d",
			s.Name, old.data.keys(), snapshot.data.keys())
	}
	s.store.replace(dataset{})
	return true
}

// receivedNoWrite reports whether the replica's position lies before the first write of its history.
// Any keys then come from an injected failure, and no client has written them.
func (u *upstream) receivedNoWrite(old state) bool {
	received, known := u.s.f.seen[repl.Position{ID: u.s.lastHistory, Offset: old.offset}]
	return known && received.Last == 0
}

// isStaleRemnant reports whether a snapshot of a new history would take the replica back to an
// earlier state of its own, with fewer than half of its keys.
func (u *upstream) isStaleRemnant(snapshot, old state) bool {
	s := u.s
	received := s.f.seen[repl.Position{ID: s.lastHistory, Offset: old.offset}].Last
	earlier := snapshot.data.Last < received && s.f.includes(received, snapshot.data.Last)
	behind := snapshot.id != s.lastHistory && snapshot.offset <= old.offset
	return earlier && behind && 2*snapshot.data.keys() < old.data.keys()
}

func (u *upstream) observe(n *repl.Node) {
	n.Replica.Observe(u.received, u.loader != nil && u.loader.job == loadSnapshot)
}
