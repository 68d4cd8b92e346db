package repl

import "time"

// PeerState is how far a peer has come.
type PeerState uint8

// The states of a peer.
const (
	Identifying  PeerState = iota // the driver finds out which format it reads
	Waiting                       // for its snapshot to be taken
	Saving                        // its snapshot is being written to disk
	SendingFile                   // that file is being sent
	SendingLive                   // its snapshot is being sent while it is written
	Buffering                     // it collects the stream, and loads the snapshot of its other connection
	Online                        // it has its snapshot, or needed none
	SnapshotDone                  // it wanted only the snapshot
	SeekingLog                    // the driver looks for its offset in the group's log
	SendingLog                    // that log is being sent
)

var peerStateNames = [...]string{
	Identifying:  "wait_bgsave",
	Waiting:      "wait_bgsave",
	Saving:       "wait_bgsave",
	SendingFile:  "send_bulk",
	SendingLive:  "wait_bgsave",
	Buffering:    "bg_transfer",
	Online:       "online",
	SnapshotDone: "rdb_transmitted",
	SeekingLog:   "wait_bgsave",
	SendingLog:   "send_bulk",
}

// String returns the name that INFO shows.
func (s PeerState) String() string { return peerStateNames[s] }

// Progress is what the driver observes about a peer.
type Progress struct {
	Received, Sent uint64 // bytes on the connection so far
	Stalled        bool   // output waits for the socket
	Retained       int64  // bytes at the end of the stream that stay in memory for this peer
	Spilling       bool   // the driver moves these to disk, as fast as that takes them
}

// peer is a connection from a replica that has asked for data.
type peer struct {
	id      PeerID
	options Options
	state   PeerState
	format  Format // of its snapshot; zero after a partial sync
	history string // the ID under which the stream is kept for it; "" until then

	legacy    bool // it used SYNC, so it sends no acknowledgements
	guessed   bool // it does not name its version, so its format may be wrong
	streaming bool // SendStream was given
	pinned    bool // it keeps the stream for its other connection
	closed    bool // the connection is gone, and only the pin is left

	acked, durable int64 // as it last reported them
	everAcked      bool

	progress  Progress
	changed   time.Duration // when it entered its state
	lastAlive time.Duration
	underSoft time.Duration // when it was last seen below the soft limit
}

func (p *peer) name() string {
	if p.options.Addr.Port == 0 {
		return p.options.Addr.Host + ":<unknown-replica-port>"
	}
	return p.options.Addr.String()
}

func (p *peer) enter(state PeerState, now time.Duration) {
	p.state = state
	p.changed, p.lastAlive = now, now
}

// awaitsSnapshot reports whether p gets nothing but keep-alives, because its snapshot or log is not ready.
func (p *peer) awaitsSnapshot() bool {
	return p.state == Identifying || p.state == Waiting || p.state == Saving || p.state == SeekingLog
}

func (p *peer) getsSnapshot() bool { return p.state == SendingFile || p.state == SendingLive }

// mayAcknowledge reports whether p can have its data. A quick replica acknowledges before SnapshotSent is reported.
func (p *peer) mayAcknowledge() bool {
	return p.state == Online || p.state == Buffering || p.getsSnapshot()
}

// acknowledges reports whether p follows the stream and reports its offset.
func (p *peer) acknowledges() bool { return p.state == Online && !p.legacy }

// observe notes when the peer was last alive. An online peer has to send something. Any other peer
// only has to take what it is sent.
func (p *peer) observe(seen Progress, now time.Duration) {
	reading := !seen.Stalled || seen.Sent != p.progress.Sent
	if seen.Received != p.progress.Received || p.state != Online && reading {
		p.lastAlive = now
	}
	p.progress = seen
}

// overLimit reports whether p holds more of the stream in memory than it may. The backlog
// is kept anyway, so no limit is lower than its size.
func (p *peer) overLimit(s *PrimarySettings, now time.Duration) bool {
	held := p.progress.Retained
	if p.progress.Spilling {
		held -= s.SpillAllowance
	}
	over := func(limit int64) bool {
		return limit > 0 && held > max(limit, s.BacklogSize)
	}
	if !over(s.SoftLimit) {
		p.underSoft = now
	}
	return over(s.HardLimit) || now-p.underSoft > s.SoftLimitFor
}
