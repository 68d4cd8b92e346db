package replication

import (
	"bytes"
	"slices"
	"strings"
	"time"

	"sigrun/internal/net/resp"
	"sigrun/internal/repl"
	"sigrun/internal/repl/drive"
	"sigrun/test/sim"
)

// upstream runs the links to the primary.
type upstream struct {
	s         *Server
	links     []*link
	lastLink  repl.LinkID
	received  uint64
	loader    *link // one load runs at a time, and may outlast its link
	inPlace   bool  // the running load has dropped the old data
	protected bool  // the data came from the present primary

	needed bool    // the primary has depended on this replica, at some question since the last sync
	saved  WriteID // the last write of the copy that the replica has saved for such a primary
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

// link is a connection to the primary. It implements drive.Link.
type link struct {
	u     *upstream
	id    repl.LinkID
	conn  *sim.Conn
	input []byte
	job   job
	frame repl.Load
	plan  drive.LoadPlan
	acks  drive.AckPacer

	// What the oracle has to know about the replica at this end.
	asked           state // when it sent PSYNC
	forced          bool
	fromReplica     bool // the snapshot comes from another replica
	applied, synced WriteID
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
	case repl.Buffer:
		s.f.reached["dual channel"]++
		u.assign(action, a.Link, bufferStream)
	case repl.Apply:
		s.require(s.store.id != "" && !u.inPlace && len(u.links) == 1, action, "the sync is not complete")
		u.assign(action, a.Link, applyStream)
		u.protected = true
		u.needed = false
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

func (l *link) ConcurrentStep(event func(n *repl.Node)) { l.u.s.concurrentStep(event) }

// Ask stands for another connection. It gets its replies at once, unless the primary is down.
func (l *link) Ask(addr repl.Addr, commands ...[]string) (replies []resp.Reply) {
	primary := l.u.s.f.at(addr).Server
	if !primary.Up() {
		return nil
	}
	for _, command := range commands {
		var r resp.Reply
		switch command[0] {
		case "INFO":
			r.Text = primary.describe(primary.node.View())
		case "PUBSUB": // asked only by a replica that refuses its primary
			l.u.needed = l.u.needed || primary.Settings.Primary.MinReplicas > 0 || primary.subscribers() > 0
			r.Elems = []resp.Reply{{Text: command[2]}, {Text: itoa(primary.subscribers())}}
		case "HELLO": // asked only for the origin of a snapshot; INFO has told the role
			l.fromReplica = primary.Conditions().Replica
		}
		replies = append(replies, r)
	}
	return replies
}

func (s *Server) subscribers() int {
	if s.Sentinels == nil {
		return 0
	}
	return s.Sentinels.Subscribers()
}

func (l *link) CountKeys() int64 { return l.u.s.store.data.keys() }

func (l *link) CountExpired() int64 { return 0 } // keys do not expire here

// SaveLastCopy excuses the loss of the data before the oracle, but only if the primary has really depended on this
// replica. It may have stopped doing so since it was asked.
func (l *link) SaveLastCopy() bool {
	if l.u.needed {
		l.u.saved = l.u.s.store.data.Last
	}
	return true
}

func (u *upstream) dial(a repl.Dial) {
	l := &link{u: u, id: a.Link}
	u.links = append(u.links, l)
	u.lastLink = a.Link
	u.s.After(0, func() {
		drive.BeforeDial(l, a.Addr)
		u.connect(l, a.Addr)
	})
}

func (u *upstream) connect(l *link, addr repl.Addr) {
	s := u.s
	s.Dial(s.f.at(addr).Host, func(c *sim.Conn) {
		if c == nil {
			s.step(func(n *repl.Node) { n.Replica.Lost(l.id, "connection refused") })
			return
		}
		l.conn = c
		s.f.links[c] = l
		c.Ready = func() { u.read(l) }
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
	l.input = input
	for l.job == readLines {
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
	rest, ackWanted := u.s.execute(l.input)
	applied := len(l.input) - len(rest)
	l.input = rest
	u.witness()
	if l.acks.Due(applied, ackWanted) {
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
	if u.loader != l {
		u.loader = l
		l.plan = drive.BeforeLoad(l, l.id)
	}
	if size < 0 {
		size = bytes.Index(l.input, []byte(l.frame.Mark))
	}
	if size < 0 || len(l.input) < size {
		return
	}
	snapshot, parsed := parseSnapshot(l.input[:size])
	s.require(parsed == size, l.frame, "that is no snapshot")
	l.job = loadSnapshot
	l.input = l.input[size+len(l.frame.Mark):]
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
			l.job = readLines
			u.protected = true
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
	newKeys := snapshot.data.keys()
	if s.loadInPlace && !l.plan.CountKeys && newKeys > 0 { // a real server would have to download it first
		newKeys = -1
	}
	s.step(func(n *repl.Node) { allowed = n.Replica.Discard(l.id, l.plan.LiveKeys(old.data.keys()), newKeys) })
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
