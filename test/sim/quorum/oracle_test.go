package quorum

import (
	"bytes"
	"slices"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"sigrun/internal/quorum"
	"sigrun/test/sim"
)

const (
	losesNothing       sim.Invariant = "whatever was released is in the data of every later leader"
	readsAreFresh      sim.Invariant = "no reply is old"
	showsCommitted     sim.Invariant = "a member that does not lead shows only a committed prefix"
	oneLeader          sim.Invariant = "no two leaders serve at once"
	oneGroup           sim.Invariant = "only a recovery founds a second group"
	oldGroupYields     sim.Invariant = "members that reach a recovered group do not carry on the old one"
	snapshotsCommitted sim.Invariant = "a snapshot that a log names holds only committed data"
	refusalsAreVoid    sim.Invariant = "a refused request has changed nothing"
	answersHold        sim.Invariant = "an answered request is in effect on every later leader"
	answersAll         sim.Invariant = "a planned handover answers every command that ran"
	resumes            sim.Invariant = "writes resume within five timeouts after the faults"
	bearsOneFault      sim.Invariant = "three members go on while one of them has a fault"
	converges          sim.Invariant = "in the end all members vote, and have the same data"
	followsPriority    sim.Invariant = "in the end a member with the highest priority leads"
	sparesClients      sim.Invariant = "a preferred member that keeps failing gets the lead ever more rarely"
	restsWhenIdle      sim.Invariant = "an idle group writes nothing to its disks"
	needsMajority      sim.Invariant = "a group without a majority stops"
	keepsSoundFiles    sim.Invariant = "a member gives up its files only if they are damaged"
	outlivesRot        sim.Invariant = "a running member replaces files that rot, and loses nothing"
	syncsVotes         sim.Invariant = "a member has synced its vote before it asks for others, or tells it"
	keepsRunning       sim.Invariant = "no member ends its process"
	doesNotSpin        sim.Invariant = "the members do not keep each other busy"
	keepsContract      sim.Invariant = "a node keeps its contract with the driver"
)

// oracle remembers all that anybody was shown, and ends the run at the first contradiction.
type oracle struct {
	g         *group
	histories []*history    // one for each group that was founded, oldest first
	lastWrite time.Duration // when the newest write arrived that has been answered
	shares    []*share
	elections []string // by group and term

	recoveredAt time.Duration // when the latest group was recovered, or 0
	maySplit    bool          // a majority of the old group cannot reach the new one
}

// history is what is known of one group.
type history struct {
	group    string
	data     []byte // the longest prefix that a member has treated as committed
	released int    // how much of it a leader has
	term     uint64 // the latest in which commands ran
}

// snapshotName tells the snapshots of a log apart.
type snapshotName struct {
	group         string
	index, offset uint64
}

func (o *oracle) of(group string) *history {
	for _, h := range o.histories {
		if h.group == group {
			return h
		}
	}
	return nil
}

func (o *oracle) latest() *history { return o.histories[len(o.histories)-1] }

func (o *oracle) hasServed() bool { return len(o.histories) > 0 && o.latest().term != 0 }

func (o *oracle) isLatest(k *keyspace) bool {
	return k.group == o.latest().group && k.term == o.latest().term
}

// extend takes data as committed. It returns where they contradict the history, or else -1.
func (h *history) extend(data []byte) int {
	common := min(len(data), len(h.data))
	if bytes.Equal(data[:common], h.data[:common]) {
		h.data = append(h.data, data[common:]...)
		return -1
	}
	at := 0
	for data[at] == h.data[at] {
		at++
	}
	return at
}

// blame names the invariant that is broken if a leader lacks the byte at a position.
func (h *history) blame(at int) sim.Invariant {
	if at < h.released {
		return losesNothing
	}
	return showsCommitted
}

// shown checks what a follower's local clients can read from now on.
func (o *oracle) shown(k *keyspace) {
	if k.dirty {
		o.g.w.Failf(showsCommitted, "%v shows changes without an offset", k.p.m)
	}
	// The job that is running when a member finds its fork may still end.
	knewOfFork := k.knowsOfFork
	k.knowsOfFork = k.p.m.forked && k.p.m.timesLogged("keeps its old files") > 0
	if k.recovering || k.p.m.forked && !knewOfFork {
		return
	}
	if at := o.of(k.group).extend(k.bytes); at >= 0 {
		o.g.w.Failf(showsCommitted, "%v shows other data from byte %d on", k.p.m, at)
	}
	o.g.site.followCommits(o.g)
}

// released checks data that a leader lets its clients see.
func (o *oracle) released(k *keyspace, data []byte) {
	h := o.of(k.group)
	if at := h.extend(data); at >= 0 {
		o.g.w.Failf(h.blame(at), "%v releases other data from byte %d on", k.p.m, at)
	}
	h.released = max(h.released, len(data))
	o.g.site.followCommits(o.g)
}

func (o *oracle) answered(k *keyspace, r reply) {
	o.checkGroup(k, r.askedAt)
	o.released(k, r.saw)
	if len(r.saw) < r.atLeast {
		o.g.w.Failf(readsAreFresh, "%v answers from %d bytes, after %d were shown", k.p.m, len(r.saw), r.atLeast)
	}
	if r.wrote {
		o.lastWrite = max(o.lastWrite, r.askedAt)
	}
}

// checkGroup finds a leader of an old group that takes on work after a recovery.
func (o *oracle) checkGroup(k *keyspace, at time.Duration) {
	if k.group != o.latest().group && at > o.recoveredAt && !o.maySplit {
		o.g.w.Failf(oldGroupYields, "%v serves in the old group", k.p.m)
	}
}

func (o *oracle) checkVote(p *process, m quorum.Message) {
	kind := m.Raft.GetType()
	votes := kind == pb.MsgVote || kind == pb.MsgVoteResp && !m.Raft.GetReject()
	if votes && p.log.Identity().Member == uint64(m.From) && p.log.State().Term < m.Raft.GetTerm() {
		o.g.w.Failf(syncsVotes, "%v sends %v for term %d", p.m, kind, m.Raft.GetTerm())
	}
}

// elected finds a term that is won twice. Even the same member must not, for it may have forgotten its entries.
func (o *oracle) elected(p *process, term string) {
	election := p.node.Hello().Group + " " + term
	if slices.Contains(o.elections, election) {
		o.g.w.Failf(oneLeader, "%v is the second to win term %s", p.m, term)
	}
	o.elections = append(o.elections, election)
}

func (o *oracle) leadBegins(k *keyspace, j quorum.Lead) {
	p, h := k.p, o.of(j.Group)
	k.expect(j.Offset <= k.offset() && (!k.dirty || k.running), "the data are not as the node says")
	o.checkGroup(k, o.g.w.Now())
	data := k.upTo(j.Offset)
	switch {
	case j.Term < h.term: // this leader was replaced before it began
		return
	case j.Term == h.term:
		o.g.w.Failf(oneLeader, "%v is the second leader of term %d", p.m, j.Term)
	case len(data) < len(h.data):
		o.g.w.Failf(h.blame(len(data)), "%v leads with %d of %d bytes", p.m, len(data), len(h.data))
	}
	o.released(k, data)
	if h.term != 0 && p.now()-p.electedAt < 250*time.Millisecond {
		o.g.note(p.m, "skipped the wait for the lease")
	}
	h.term = j.Term
	o.checkLeases()
	o.checkShares(k, j.Term)
	o.g.operator.checkSeats(p, j.Term)
}

// checkLeases finds a leader that would still answer reads on its own, although a later one has begun.
func (o *oracle) checkLeases() {
	for _, m := range o.g.machines {
		p := m.proc
		if p != nil && p.data.leads() && p.now() < p.data.leaseUntil && p.data.term < o.of(p.data.group).term {
			o.g.w.Failf(oneLeader, "%v still has the lease of term %d", m, p.data.term)
		}
	}
}

// checkLog looks at the snapshot that a log names, if that has changed. The first one of a group begins its history.
func (o *oracle) checkLog(p *process) {
	s := p.log.Snapshot()
	name := snapshotName{p.log.Identity().Group, s.Index, s.Offset}
	if p.dead || s.Index == 0 || name == p.checked {
		return
	}
	p.checked = name
	_, payload, err := p.readSnapshot()
	check(err)
	h := o.of(name.group)
	switch {
	case h == nil:
		o.founded(p.m, name.group, payload)
	case !bytes.HasPrefix(h.data, payload):
		o.g.w.Failf(snapshotsCommitted, "%v names %d bytes, and %d are committed", p.m, len(payload), len(h.data))
	default:
		o.g.count(p.m, "snapshot named")
	}
}

func (o *oracle) founded(m *machine, group string, data []byte) {
	op := &o.g.operator
	switch {
	case len(o.histories) == 0:
		if !bytes.HasPrefix(m.files, data) || len(data) == 0 && len(m.files) > 0 {
			o.g.w.Failf(losesNothing, "%v founds the group without its files", m)
		}
	case op.survivor != m:
		o.g.w.Failf(oneGroup, "%v founds another group", m)
	case !bytes.HasPrefix(data, op.survived):
		o.g.w.Failf(losesNothing, "%v recovers %d bytes, but had %d", m, len(data), len(op.survived))
	default:
		o.recoveredAt = o.g.w.Now()
		o.g.note(m, "recovered")
		op.forgetOldGroup()
	}
	o.histories = append(o.histories, &history{group: group, data: data, released: len(data)})
	o.g.site.founded(o.g)
}

// share is a request to set a shared setting that no other request sets.
type share struct {
	name    string
	refused bool
	term    uint64 // in which it was answered, or 0
}

func (k *keyspace) has(s *share) bool { return k.shared != nil && k.shared.Settings[s.name] != nil }

func (o *oracle) configured(k *keyspace) {
	for _, s := range o.shares {
		if s.refused && k.has(s) {
			o.g.w.Failf(refusalsAreVoid, "%v has the setting %s", k.p.m, s.name)
		}
	}
}

// checkShares checks that k has all that was answered up to a term.
func (o *oracle) checkShares(k *keyspace, term uint64) {
	for _, s := range o.shares {
		if s.term != 0 && s.term <= term && !k.has(s) {
			o.g.w.Failf(answersHold, "%v lacks the setting %s", k.p.m, s.name)
		}
	}
}
