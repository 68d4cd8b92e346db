package quorum

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"sigrun/internal/base/invariant"
	"sigrun/internal/base/rng"
	"sigrun/internal/quorum/recovery"
	"sigrun/internal/quorum/wal"
	"sigrun/internal/sys/logs"
)

// Beat is the time between two heartbeats. All periodic work has this pace.
const Beat = 100 * time.Millisecond

// Defaults of Config, in bytes.
const (
	DefaultEntrySize = 1 << 20
	DefaultMaxBehind = 64 << 20
)

// Config is what a node needs to know. It does not change.
type Config struct {
	Members  []Addr        // the setting quorum-members
	Timeout  time.Duration // the election timeout; at least 3*Beat
	Layout   string        // the settings that shape the keyspace, as shown in messages
	HasFiles bool          // the server has data from before the group
	Serving  bool          // the server is serving its own data; it may bootstrap a group, but not join one

	Files recovery.Files // what an empty server has in its dir

	Random *rng.Source // the source of IDs and election delays
	Facts  func() Facts
	// SnapshotDue reports whether a log that has grown by so many bytes since its snapshot needs a new one.
	SnapshotDue func(growth, snapshotSize int64) bool
	// KeptLog returns how many bytes at the end of the log have to outlast a snapshot, unless the disk is full or the
	// files are damaged.
	KeptLog func() int64
	// BufferSize, unless 0, bounds the bytes of entries that the node reads at a time, has in flight to a follower, or
	// lets wait for the leader's disk. It is for a server with little memory. Entries then become smaller too, because
	// each is copied several times on its way, and nothing asks for room before those copies.
	BufferSize uint64

	// These are for tests. 0 means the default.
	Level, OldestLevel int

	EntrySize int           // maximum bytes of effects in one entry
	MaxBehind uint64        // bytes by which the commit, the leader's disk or the best follower's data may lag
	Probation time.Duration // initial time that a member must stay healthy before its priority counts
}

// checkFit returns why this server cannot be a member of a group, or nil.
func (c *Config) checkFit(meta *Metadata) error {
	switch {
	case meta.Level > c.Level:
		return fmt.Errorf("the group has the format level %d, but this release of Sigrun reads only %d: upgrade it",
			meta.Level, c.Level)
	case len(meta.Members) > 0 && !fitTogether(meta.Layout, c.Layout):
		return fmt.Errorf("the group has the settings %q, but this server has %q: change them back. With "+
			"cluster-enabled yes, set cluster-databases to the group's number of databases", meta.Layout, c.Layout)
	}
	return nil
}

// newID returns a random ID that is neither 0 nor one of the two highest values, which the Raft library reserves.
func (c *Config) newID() ID { return ID(c.Random.Uint64()>>1 + 1) }

// Node is one member. It is not safe for concurrent use.
type Node struct {
	cfg      Config
	log      *wal.Log
	now      time.Duration
	nextBeat time.Duration
	actions  []Action
	failed   bool

	id    ID
	group string // "" while the member is in no group
	self  Addr   // this member's address; zero while unknown

	committed  cursor      // the last committed entry that is on this member's disk
	raft       *consensus  // nil while there is no log, or during a recovery
	leadership *leadership // nil unless this member is the leader
	founding   *founding   // nil unless this member is bootstrapping a group
	disk       disk
	election   election
	data       data
	snapshots  snapshots
	compaction compaction
	discovery  discovery
	recoverer  recoverer
	forks      forks
	repairs    repairs
	clock      ownClock
	probation  probation
}

// New returns a node for log. damage is the *wal.DamageError that wal.Open returned with it, or nil. now comes from a
// monotonic clock that keeps running while the machine is suspended. An error says why the server must not start.
func New(cfg Config, log *wal.Log, damage error, now time.Duration) (*Node, error) {
	cfg.Level, cfg.OldestLevel = cmp.Or(cfg.Level, Level), cmp.Or(cfg.OldestLevel, OldestLevel)
	cfg.BufferSize = cmp.Or(cfg.BufferSize, DefaultMaxBehind)
	cfg.EntrySize = cmp.Or(cfg.EntrySize, min(DefaultEntrySize, int(cfg.BufferSize/maxInflightEntries)))
	cfg.MaxBehind = cmp.Or(cfg.MaxBehind, DefaultMaxBehind)
	cfg.Probation = cmp.Or(cfg.Probation, DefaultProbation)
	n := &Node{cfg: cfg, log: log, now: now, nextBeat: now, committed: newCursor(position{meta: new(Metadata)})}
	n.disk.n, n.election.n, n.data.n, n.snapshots.n, n.compaction.n, n.discovery.n = n, n, n, n, n, n
	n.recoverer.n, n.forks.n, n.repairs.n, n.clock.n = n, n, n, n
	n.data.rescue.d = &n.data
	n.discovery.tooOld = map[ID]bool{}
	n.probation.length = cfg.Probation
	if cfg.Serving {
		n.data.state = standalone
	}
	err := damage
	switch {
	case err != nil:
	case log.Identity().Member == 0:
		n.id = n.cfg.newID()
	default:
		err = n.resume()
	}
	if isDamage(err) || errors.Is(err, errOtherHistory) {
		n.repairs.giveUpLog(err)
		return n, nil
	}
	n.recoverer.callRoll()
	return n, err
}

// resume restores the member's identity and state from the log, and starts Raft.
func (n *Node) resume() error {
	start, err := positionOf(n.log.Snapshot())
	if err != nil {
		return err
	}
	n.committed = newCursor(start)
	if err := n.committed.replay(n.log, n.log.State().Commit); err != nil {
		return err
	}
	if err := n.cfg.checkFit(n.committed.meta); err != nil {
		return err
	}
	identity := n.log.Identity()
	if self, ok := n.committed.meta.member(ID(identity.Member)); ok && !slices.Contains(n.cfg.Members, self.Addr) {
		return fmt.Errorf("the quorum directory belongs to the member %s of the group %.8s, but quorum-members does "+
			"not list that address: add it back. If addresses have changed, keep the directory and run sigrun quorum "+
			"move on every member", self.Addr, identity.Group)
	}
	n.id, n.group = ID(identity.Member), identity.Group
	n.compaction.settled, n.compaction.recent = start.index, start.index
	n.raft = newConsensus(n)
	n.election.start()
	return nil
}

// At begins a step of the state machine by setting the node's clock. now must never decrease.
func (n *Node) At(now time.Duration) {
	n.now = now
	n.clock.watch()
}

// Actions ends a step, and returns what the driver has to do. The slice is valid until the next step.
func (n *Node) Actions() []Action {
	if !n.failed {
		n.advance()
	}
	n.checkRoles()
	actions := n.actions
	n.actions = n.actions[:0]
	return actions
}

// checkRoles asserts that Raft, n.leadership and n.data agree on whether this member leads. They may differ within a
// step, but not at its end.
func (n *Node) checkRoles() {
	d, t := &n.data, n.leadership
	ranCommands := d.state == leading || d.state == resigned || d.state == doubtful
	invariant.Assert(!ranCommands || d.leadership != nil, "quorum: the data hold the writes of an unknown leadership")
	if t == nil {
		return
	}
	elected := n.raft != nil && n.raft.leads && n.raft.hard.Term == t.term
	invariant.Assert(elected && !t.ended, "quorum: a leadership has outlived its term")
	ownsData := d.state == leading && d.leadership == t
	invariant.Assert(!t.serving || ownsData, "quorum: a leader serves without its data")
}

// Deadline is when the driver has to make the next step at the latest, even without an event.
func (n *Node) Deadline() time.Duration {
	deadline := n.nextBeat
	others := [...]time.Duration{n.election.deadline, n.discovery.retryAt, n.leadership.deadline(), n.data.deadline()}
	for _, at := range others {
		if at > n.now {
			deadline = min(deadline, at)
		}
	}
	return deadline
}

// advance lets each part react to the step's events and to the time.
func (n *Node) advance() {
	n.raft.drain() // process role changes first, so that no part acts on a stale role
	if n.now >= n.nextBeat {
		n.nextBeat = n.now + n.election.beatPeriod()
		n.leadership.beat()
		n.snapshots.beat()
		n.discovery.beat()
		n.disk.beat()
	}
	n.discovery.advance()
	n.election.advance()
	n.leadership.advance()
	// The parts above may have campaigned or proposed, and those below act on the outcome.
	n.raft.drain()
	n.recoverer.advance()
	n.founding.advance()
	n.snapshots.advance()
	n.data.advance()
	n.disk.advance() // last, so that the appends of this step can share one sync
}

// Receive reports a message from another member. It ignores one that is not for Conditions.Self. The driver must then
// close the connection, so that the sender learns of the loss and looks the address up again.
func (n *Node) Receive(m Message) {
	if m.Report != nil {
		n.discovery.noteLevel(m.From, m.Report.Level)
	}
	if m.To != n.id || n.id == 0 || n.discovery.tooOld[m.From] {
		return
	}
	if n.group == "" {
		n.discovery.invited(m)
		return
	}
	if m.Group != n.group || n.raft == nil || !n.recoverer.admitsMessage() {
		return
	}
	n.discovery.heard(m.From, m.FromAddr)
	if m.Report != nil && m.Report.History != nil {
		n.forks.compare(m.Envelope, *m.Report.History)
	}
	switch {
	case m.Report != nil && n.forks.separates(m.From):
		n.forks.yieldToMajority(m.Report)
	case n.forks.separates(m.From):
	case m.Sample != nil:
		n.do(CheckSample{m.Sample})
	case m.Report != nil && n.leadership != nil:
		n.leadership.reported(m.From, m.Report)
	case m.Report != nil:
		n.election.reported(m.From, m.Report)
	case m.Raft != nil && ID(m.Raft.GetFrom()) == m.From && ID(m.Raft.GetTo()) == n.id:
		n.election.noteCampaign(m.Raft)
		n.raft.receive(m.Raft)
	}
}

// Unreachable reports that the link to an address has broken, or has dropped messages.
func (n *Node) Unreachable(a Addr) {
	member, ok := n.committed.meta.memberAt(a)
	switch {
	case !ok || n.raft == nil || member.ID == 0:
	case n.leadership != nil:
		n.raft.node.ReportUnreachable(uint64(member.ID))
		n.leadership.followers.unreachable(member.ID)
	case member.ID == n.raft.leader:
		n.discovery.suspectLeader()
	}
}

// leave stops taking part in the consensus.
func (n *Node) leave() {
	n.leadership.end()
	n.raft = nil
	n.election.stop()
}

// fail ends the node for good.
func (n *Node) fail(err error) {
	n.leave()
	n.failed = true
	n.do(Fail{err})
}

func (n *Node) do(a Action) { n.actions = append(n.actions, a) }

func (n *Node) noticef(format string, args ...any) {
	n.do(Log{logs.Notice, fmt.Sprintf(format, args...)})
}

func (n *Node) warnf(format string, args ...any) {
	n.do(Log{logs.Warning, fmt.Sprintf(format, args...)})
}

// The errors of requests. With all but ErrUnknown, the request has changed nothing.
var (
	ErrUnknown     = errors.New("the leader was deposed before it learned the outcome")
	ErrNotLeader   = errors.New("this member is not the leader; connect to any member's main port to reach the leader")
	ErrHandingOver = errors.New("the leader is handing over")
	ErrNoSuccessor = errors.New("no other member is loaded, up to date and able to take over; see INFO quorum")
	ErrNotMember   = errors.New("no member has this address")
	ErrIsMember    = errors.New("a member has this address already")
	ErrIsLeader    = errors.New("this is the leader's address; run FAILOVER first")
	ErrTooMany     = errors.New("a group has at most 7 members")
	ErrNoMajority  = errors.New("this would leave the group without a live majority")
	ErrNoData      = errors.New("this member has none of the group's data")
	ErrNoFolder    = errors.New("this member's quorum directory has been removed; see quorum_problem in INFO quorum")
	ErrFounding    = errors.New("this member is already creating a group")
)

// The errors of a probe that a node tells apart. A driver may wrap them.
var (
	ErrRefused     = errors.New("connection refused")
	ErrWrongSecret = errors.New("the two servers do not trust each other")
)
