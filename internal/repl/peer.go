package repl

import "time"

// PeerState is the stage of a replica's sync, as its primary sees it.
type PeerState uint8

// The states of a peer.
const (
	Identifying  PeerState = iota // the driver is probing which RDB version the peer reads
	Waiting                       // waiting for a snapshot to start
	Saving                        // the snapshot is being written to disk
	SendingFile                   // the snapshot file is being sent
	SendingLive                   // the snapshot is being streamed (diskless sync)
	Buffering                     // dual channel: the peer buffers the stream while loading the snapshot
	Online                        // the sync is complete
	SnapshotDone                  // a dual-channel snapshot connection has finished its transfer
	SeekingLog                    // the driver is searching the quorum group's log for the peer's offset
	SendingLog                    // the quorum group's log is being sent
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
	Spilling       bool   // the driver is moving the retained bytes to disk as fast as it can
}

// peer is a connection from a replica that has asked for data.
type peer struct {
	id      PeerID
	options Options
	state   PeerState
	format  Format // snapshot format; zero after a partial sync
	history string // replication ID of the stream retained for the peer; "" until Retain

	legacy    bool // the peer used SYNC, so it sends no acknowledgements
	guessed   bool // the peer announced no version, so format may be wrong
	streaming bool // the SendStream action has been issued
	pinned    bool // this snapshot connection pins the backlog for the main connection
	closed    bool // the connection is gone, and only the pin is left

	acked, durable int64 // highest offsets reported as applied (ACK) and fsynced (FACK)
	everAcked      bool
	stores         bool // the peer is an archiver that has reported a stored position

	progress  Progress
	changed   time.Duration // when state last changed
	lastAlive time.Duration
	underSoft time.Duration // when the peer was last seen below the soft output limit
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

// mayAcknowledge reports whether an ACK from p is valid in its state. A fast replica can acknowledge before the driver
// calls SnapshotSent.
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
