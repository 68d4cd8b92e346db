package quorum

import (
	"errors"
	"fmt"
	"slices"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"sigrun/internal/quorum/wal"
)

const (
	// suspicionRetry is the interval between probes of the leader after the link to it has broken. One probe is not
	// enough, because a dying process still accepts connections for a moment.
	suspicionRetry = 10 * time.Millisecond
	// probePeriod caps the backoff between two probes of a server that answers.
	probePeriod = time.Second
	// problemGracePeriod is how long a problem must last before it is logged. Most problems clear up once all servers
	// have started.
	problemGracePeriod = 2 * time.Second
)

// discovery probes the servers that this member is out of touch with. Without a leader it probes all addresses. A
// leader probes unresponsive members, and such a member probes the leader. From the answers a server learns its own
// address and whether it may bootstrap a group, a leader learns whom to admit, and a follower learns that its leader is
// dead.
type discovery struct {
	n        *Node
	contacts []*contact
	// sender is the member that sent the latest message. A new member knows no other address until it has a snapshot.
	sender     Member
	tooOld     map[ID]bool   // the servers below Config.OldestLevel, whose messages are ignored
	suspecting bool          // the link to the leader has broken
	retryAt    time.Duration // when to probe the suspected leader again
	own        problem       // what is wrong with this server
	group      problem       // what is wrong with a group that may still be serving
}

// contact is what is known about one address.
type contact struct {
	addr       Addr
	probing    bool
	probeAt    time.Duration // earliest time of the next probe
	pause      time.Duration
	hello      *Hello // the answer to the last probe, or nil
	seenAt     time.Duration
	problem    problem
	authFailed bool // the last probe has ended with ErrWrongSecret
}

// problem is something that an operator has to repair. It is logged once, and only if it persists.
type problem struct {
	text   string
	since  time.Duration
	logged bool
}

func (p *problem) set(n *Node, text string) {
	if text != p.text {
		*p = problem{text: text, since: n.now}
	}
	if text != "" && !p.logged && n.now-p.since >= problemGracePeriod {
		p.logged = true
		n.warnf("%s", text)
	}
}

// lasting returns the text once it has been logged, and "" before.
func (p *problem) lasting() string {
	if p.logged {
		return p.text
	}
	return ""
}

// report returns what this member tells others about itself, without the fields of a leader.
func (d *discovery) report() *Report {
	n := d.n
	return &Report{
		Facts:              n.cfg.Facts(),
		Term:               n.raft.hard.Term,
		Level:              n.cfg.Level,
		Commit:             n.log.State().Commit,
		Applied:            n.data.offset,
		Backlog:            n.data.backlog(),
		Loaded:             n.data.loaded(),
		DiskFull:           n.log.LowOnSpace(),
		LogFull:            n.compaction.isOverdue(),
		Damaged:            n.log.Repair.InProgress(),
		NeedsSnapshotStart: n.data.needsSnapshotStart,
		Terms:              n.committed.history().digest(),
		Clock:              ClockReport{Record: n.clock.record},
	}
}

// Hello returns the answer to another server's probe.
func (n *Node) Hello() Hello {
	meta, end := n.committed.meta, n.logEnd()
	return Hello{
		ID: n.id, Group: n.group, Belonged: n.discovery.belonged(),
		HasFiles: n.cfg.HasFiles, Serving: n.data.state == standalone,
		Self: n.discovery.ownAddr(), List: n.cfg.Members, Layout: n.cfg.Layout,
		Level: n.cfg.Level, Version: n.cfg.Facts().Version, InSight: n.cfg.Files.InSight,
		Term: n.raft.term(), Leads: n.leadership != nil, Members: meta.Members, MembersAge: meta.Index,
		Standing: n.recoverer.standing(), Shared: end.meta.Shared, SharedVersion: end.sharedVersion(),
	}
}

// logEnd returns the position after the last entry that can be read, whether or not that entry is committed.
func (n *Node) logEnd() position {
	end := n.committed
	if n.raft != nil {
		last, _ := n.log.LastIndex() // LastIndex never fails
		_ = end.readTo(n.log, last)  // a bad entry is reported when it is committed
	}
	return end.position
}

// AsSource returns this group's name, members and settings version as of the last committed entry.
func (n *Node) AsSource() Source {
	return Source{Group: n.group, Members: n.committed.meta.Members, Version: n.committed.sharedVersion()}
}

// belonged reports whether this server belongs to a group, or has in the past.
func (d *discovery) belonged() bool { return d.n.group != "" || d.n.id == 0 || d.n.log.Belonged() }

func (d *discovery) contact(addr Addr) *contact {
	for _, c := range d.contacts {
		if c.addr == addr {
			return c
		}
	}
	c := &contact{addr: addr}
	d.contacts = append(d.contacts, c)
	return c
}

func (d *discovery) heard(id ID, addr Addr) {
	if !addr.IsZero() {
		d.sender = Member{Addr: addr, ID: id}
	}
}

// addrOf returns the address of the member with the given ID.
func (d *discovery) addrOf(id ID) (Addr, bool) {
	if member, ok := d.n.committed.meta.member(id); ok {
		return member.Addr, true
	}
	if id == d.sender.ID && id != 0 {
		return d.sender.Addr, true
	}
	return Addr{}, false
}

// targets returns the addresses that need probes now.
func (d *discovery) targets() (addrs []Addr) {
	n := d.n
	if n.leadership == nil && n.raft != nil && n.raft.leader != 0 {
		if leader, known := d.addrOf(n.raft.leader); known && n.election.isUnheard() {
			return []Addr{leader}
		}
		return nil
	}
	for _, m := range n.committed.meta.Members {
		inTouch := m.ID == n.id || n.leadership != nil && n.leadership.followers.up(m)
		if !inTouch {
			addrs = append(addrs, m.Addr)
		}
	}
	if _, isMember := n.committed.meta.member(n.id); isMember {
		return append(addrs, n.recoverer.possibleMembers()...)
	}
	for _, addr := range n.cfg.Members {
		if !slices.Contains(addrs, addr) { // including our own, in case its DNS record was stale
			addrs = append(addrs, addr)
		}
	}
	return addrs
}

func (d *discovery) beat() {
	targets := d.targets()
	for _, addr := range targets {
		if c := d.contact(addr); d.n.now >= c.probeAt {
			d.probe(c)
		}
	}
	d.contacts = slices.DeleteFunc(d.contacts, func(c *contact) bool {
		return !c.probing && !slices.Contains(targets, c.addr)
	})
	d.own.set(d.n, d.ownProblem())
	d.group.set(d.n, d.groupProblem())
}

func (d *discovery) probe(c *contact) {
	if !c.probing {
		c.probing = true
		d.n.do(Probe{c.addr})
	}
}

func (d *discovery) suspectLeader() { d.suspecting = true }

func (d *discovery) advance() {
	n := d.n
	if !d.suspecting || n.raft == nil || n.now < d.retryAt {
		return
	}
	if addr, ok := d.addrOf(n.raft.leader); ok {
		d.retryAt = n.now + suspicionRetry
		d.probe(d.contact(addr))
	}
}

// Probed reports the end of a Probe. hello is nil after an error.
func (n *Node) Probed(addr Addr, hello *Hello, err error) {
	d := &n.discovery
	c := d.contact(addr)
	c.probing, c.hello, c.authFailed = false, hello, errors.Is(err, ErrWrongSecret)
	if hello != nil {
		c.seenAt = n.now
		d.noteLevel(hello.ID, hello.Level)
	}
	if errors.Is(err, ErrRefused) { // refused probes are cheap, and the server may be back at any moment
		c.pause = 0
	}
	c.probeAt = n.now + c.pause
	c.pause = min(c.pause+Beat/4, probePeriod)
	if n.recoverer.rollCall.Probed(addr) {
		d.probe(c)
	}
	n.recoverer.yieldIfReplaced(addr, hello)
	if hello != nil && hello.ID == n.id && n.id != 0 {
		d.foundSelf(c)
		return
	}
	if addr == n.self && n.founding == nil {
		n.self = Addr{}
	}
	blockedReason := d.blockedReason(addr, hello, err)
	c.problem.set(n, blockedReason)
	switch {
	case n.leadership != nil:
		if errors.Is(err, ErrRefused) {
			n.leadership.followers.refused(addr)
		}
		n.leadership.changes.found(addr, candidate(addr, hello, blockedReason))
	case n.raft != nil:
		d.checkLeader(addr, hello, err)
	default:
		d.bootstrapIfFirst()
	}
}

func (d *discovery) foundSelf(c *contact) {
	n := d.n
	c.hello = nil
	if own := d.ownAddr(); !own.IsZero() && own != c.addr {
		c.problem.set(n, fmt.Sprintf("%s and %s both lead to this server. If addresses have just changed then wait "+
			"for DNS to update. Otherwise list each member once in quorum-members. If these are two servers then one "+
			"is using a copy of this member's directory. Stop that server and start it empty only while "+
			"quorum_leader names a leader.", own, c.addr))
		return
	}
	c.problem.set(n, "")
	n.self = c.addr
	d.bootstrapIfFirst()
}

// candidate returns the identity that a leader may admit at an address, or 0.
func candidate(addr Addr, hello *Hello, blockedReason string) ID {
	if hello == nil || blockedReason != "" || hello.Self != addr {
		return 0
	}
	return hello.ID
}

// checkLeader expires the election timer early if a probe shows that the leader's process has died or restarted.
func (d *discovery) checkLeader(addr Addr, hello *Hello, err error) {
	n := d.n
	leader, known := d.addrOf(n.raft.leader)
	if !d.suspecting || !known || addr != leader {
		return
	}
	restarted := hello != nil && (hello.ID != n.raft.leader || !hello.Leads && hello.Term >= n.raft.hard.Term)
	if restarted || errors.Is(err, ErrRefused) {
		d.suspecting = false
		n.election.expire()
	}
}

// bootstrapIfFirst bootstraps a group if this server is first in quorum-members, and no listed server has ever belonged
// to a group. A majority is not enough: two members that have lost their disks would then start again from nothing.
func (d *discovery) bootstrapIfFirst() {
	n := d.n
	isFirst := n.self == n.cfg.Members[0]
	if !isFirst || d.belonged() || n.founding != nil || d.overlooked(n.self, n.cfg.Files.InSight) != "" {
		return
	}
	for _, addr := range n.cfg.Members[1:] {
		hello := d.contact(addr).hello
		if hello == nil || hello.Belonged || hello.Self != addr || d.blockedReason(addr, hello, nil) != "" {
			return
		}
	}
	n.founding = newFounding(n, nil)
}

// invited joins the group of a leader that has admitted this server's identity.
func (d *discovery) invited(m Message) {
	n := d.n
	fromLeader := m.Raft.GetType() == pb.MsgApp || m.Raft.GetType() == pb.MsgHeartbeat
	if !fromLeader || n.founding != nil || n.data.state == standalone {
		return
	}
	n.noticef("Joining the group of %s.", m.FromAddr)
	if n.cfg.HasFiles {
		n.warnf("This server has data files, which the group does not load. A new group loads files only from " +
			"the first server in quorum-members.")
	}
	n.group = m.Group
	log, identity := n.log, wal.Identity{Group: m.Group, Member: uint64(n.id)}
	n.disk.run(nil, func() error { return log.Restart(identity, wal.State{}, nil) }, func() {
		n.raft = newConsensus(n)
		n.election.start()
	})
}

// ownAddr is this member's address, as far as it knows.
func (d *discovery) ownAddr() Addr {
	if member, ok := d.n.committed.meta.member(d.n.id); ok {
		return member.Addr
	}
	return d.n.self
}

// envelope returns the Envelope for a message from this member to another.
func (d *discovery) envelope(to ID) Envelope {
	return Envelope{Group: d.n.group, From: d.n.id, To: to, FromAddr: d.ownAddr()}
}

// send fills in m's envelope and sends m to a member. It drops m if the member's address is unknown.
func (d *discovery) send(to ID, m Message) {
	if addr, ok := d.addrOf(to); ok {
		m.Envelope = d.envelope(to)
		d.n.do(Send{To: addr, Message: m})
	}
}
