package repl

import "time"

// Conditions is what the node's state means for clients. The driver applies it at the end
// of each step.
type Conditions struct {
	Replica        bool
	Primary        Addr // set if Replica is true
	LinkDown       bool // a replica's data may be stale
	FailingOver    bool // Primary has yet to confirm that it takes over
	TooFewReplicas bool // min-replicas-to-write refuses writes
	HoldWrites     bool // nothing may enter the stream
	Replaced       bool // Sentinels have promoted a replica in place of this primary
}

// Conditions returns the present conditions.
func (n *Node) Conditions() Conditions {
	s, g := &n.core.settings.Primary, &n.core.group
	if g.follows() {
		return Conditions{Replica: true, Primary: g.Leader, LinkDown: !g.LinkUp}
	}
	return Conditions{
		Replica:        n.IsReplica(),
		Primary:        n.Replica.primary,
		LinkDown:       n.IsReplica() && n.Replica.state != Connected,
		FailingOver:    n.failover.state == HandingOver,
		TooFewReplicas: !n.IsReplica() && s.MaxLag > 0 && n.Primary.goodReplicas() < s.MinReplicas,
		HoldWrites:     n.holdsWrites(),
		Replaced:       n.replaced(),
	}
}

// View is what INFO and ROLE show.
type View struct {
	History      History
	Offset       int64
	BacklogStart int64 // the backlog holds the bytes after this offset
	Failover     FailoverState
	Draining     bool // a shutdown holds writes back
	Link         LinkView
	Peers        []PeerView // without archivers
	Archivers    int
	Archive      ArchiveView
	GoodPeers    int // replicas that count for min-replicas-to-write
	PinnedPeers  int // dual-channel syncs whose first connection has yet to ask for the stream
	Stats        Stats
}

// LinkView describes a replica's link to its primary.
type LinkView struct {
	State     LinkState
	Primary   Addr
	Silence   time.Duration // time since the primary was last heard from
	DownFor   time.Duration // negative if the link was never up
	LastError string        // one line; "" while the link is up
	Refusing  bool          // the replica refuses to sync from a primary that restarted empty

	FailedCommand string        // last replicated command that failed; cleared once the link is up for a minute
	RetryIn       time.Duration // time until the next attempt; 0 unless State is Retrying
}

// PeerView describes a connection from a replica.
type PeerView struct {
	ID       PeerID
	Addr     Addr
	State    PeerState
	Kind     string // replica, main-channel or rdb-channel
	Acked    int64
	Lag      time.Duration // time since the peer was last heard from; 0 unless Online
	Retained int64         // bytes of the stream kept in memory for the peer
}

// View describes the node as of the last At.
func (n *Node) View() View {
	c, r := &n.core, &n.Replica
	link := LinkView{
		State:         r.state,
		Primary:       r.primary,
		Silence:       c.since(r.attempt.lastHeard),
		DownFor:       -time.Second,
		LastError:     r.lastError,
		Refusing:      r.guard.refusing(),
		FailedCommand: r.diverged.latest(),
	}
	if r.state == Retrying {
		link.RetryIn = max(r.backoff.next-c.at.Now, 0)
	}
	if r.everUp {
		link.DownFor = c.since(r.changed)
	}

	if c.group.follows() {
		link = c.group.link()
	}

	v := View{
		History:      c.history,
		Offset:       c.at.End,
		BacklogStart: n.Primary.backlogStart(),
		Failover:     n.failover.state,
		Draining:     n.drain.active,
		Link:         link,
		Archivers:    n.Primary.countArchivers(),
		Archive:      n.Primary.archive.view(c.at.Wall),
		GoodPeers:    n.Primary.goodReplicas(),
		Stats:        n.Primary.stats,
	}
	for p := range n.Primary.replicas {
		if p.pinned {
			v.PinnedPeers++
		}
		if !p.closed {
			v.Peers = append(v.Peers, p.view(c.at.Now))
		}
	}
	return v
}

func (p *peer) view(now time.Duration) PeerView {
	v := PeerView{
		ID:       p.id,
		Addr:     p.options.Addr,
		State:    p.state,
		Kind:     "replica",
		Acked:    p.acked,
		Retained: p.progress.Retained,
	}
	switch {
	case p.options.SnapshotChannel:
		v.Kind = "rdb-channel"
	case p.state == Buffering:
		v.Kind = "main-channel"
	case p.state == Online:
		v.Lag = now - p.lastAlive
	}
	return v
}

// ResetStats clears Stats.
func (p *Primary) ResetStats() { p.stats = Stats{} }
