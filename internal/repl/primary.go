package repl

import (
	"slices"
	"time"
)

// Primary is the side of a node that serves its replicas. Events about a peer that it has
// dropped are ignored.
type Primary struct {
	core     *core
	peers    []*peer // oldest first
	refusals refusals
	attempts attempts
	stats    Stats

	lastPeer      time.Duration // when there last was a peer
	lastPing      time.Duration
	lastKeepAlive time.Duration
	askedAt       int64 // the last GETACK covers the stream up to here
	timestamps    timestamps
	archive       archive
}

// Stats counts what has happened since the statistics were reset.
type Stats struct {
	Full, PartialOK, PartialFailed int64 // numbers of SYNC and PSYNC requests, by outcome
	OverLimit                      int64 // peers dropped for their output limit
}

func (p *Primary) find(id PeerID) *peer {
	for _, r := range p.peers {
		if r.id == id {
			return r
		}
	}
	return nil
}

// replicas yields the peers other than archivers. Only these count for WAIT, failover and min-replicas-to-write.
func (p *Primary) replicas(yield func(*peer) bool) {
	for _, r := range p.peers {
		if !r.options.Archiver && !yield(r) {
			return
		}
	}
}

// countReplicas counts the peers other than archivers.
func (p *Primary) countReplicas() (n int) {
	for range p.replicas {
		n++
	}
	return n
}

// Ack handles a REPLCONF ACK. durable is -1 if it had no FACK. It may run concurrently with writes.
func (p *Primary) Ack(id PeerID, applied, durable int64) {
	r := p.find(id)
	if r == nil || !r.mayAcknowledge() {
		return
	}
	r.lastAlive = p.core.at.Now
	if applied <= p.core.at.End { // an offset beyond the end would acknowledge future writes
		r.acked = max(r.acked, applied)
	}
	if durable <= p.core.at.End {
		r.durable = max(r.durable, durable)
	}
	if !r.everAcked {
		r.everAcked = true
		delete(p.refusals, r.options.Addr)
		delete(p.attempts, r.options.Addr)
	}
	if r.state == Buffering {
		p.putOnline(r)
	}
	if r.state == Online { // or else the acknowledgement has overtaken SnapshotSent
		p.startStream(r)
	}
}

func (p *Primary) putOnline(r *peer) {
	r.enter(Online, p.core.at.Now)
	p.core.noticef("Synchronization with replica %s succeeded", r.name())
}

func (p *Primary) startStream(r *peer) {
	if !r.streaming {
		r.streaming = true
		p.core.do(SendStream{Peer: r.id})
	}
}

// Acked counts the online replicas that have applied the stream up to offset, and those
// that have it in their AOF on disk.
func (p *Primary) Acked(offset int64) (applied, durable int) {
	for r := range p.replicas {
		if r.state != Online || !r.everAcked { // without an ACK, the replica may still be loading
			continue
		}
		if r.acked >= offset {
			applied++
		}
		if r.durable >= offset {
			durable++
		}
	}
	return applied, durable
}

// Observe reports the progress of a peer. The driver calls it for each peer before Tick.
func (p *Primary) Observe(id PeerID, seen Progress) {
	if r := p.find(id); r != nil {
		r.observe(seen, p.core.at.Now)
	}
}

// Closed is called when a peer's connection has closed. It may run concurrently with writes.
func (p *Primary) Closed(id PeerID) {
	switch r := p.find(id); {
	case r == nil || r.closed:
	case r.pinned: // keep the pin: a small snapshot may be loaded before the main channel's PSYNC arrives
		r.closed = true
		r.enter(SnapshotDone, p.core.at.Now)
	default:
		p.drop(r, false)
	}
}

// Failed drops a peer that the driver cannot serve. It may run concurrently with writes.
func (p *Primary) Failed(id PeerID, reason string) {
	if r := p.find(id); r != nil {
		p.core.warnf("SYNC failed for replica %s: %s", r.name(), reason)
		p.giveUp(r)
	}
}

// giveUp drops r. If r carries the snapshot of a dual-channel sync, the other connection
// goes too: it would collect the stream for a replica that hangs.
func (p *Primary) giveUp(r *peer) {
	for _, o := range p.peers {
		if o == r || o.state == Buffering && o.options.SnapshotPeer == r.id {
			p.drop(o, false)
		}
	}
}

func (p *Primary) drop(r *peer, flush bool) {
	p.core.noticef("Connection with replica %s lost.", r.name())
	p.remove(r, flush)
}

// remove forgets r and has the driver close its connection. It builds a new peers slice, so that callers may range over
// the old one.
func (p *Primary) remove(r *peer, flush bool) {
	p.peers = slices.DeleteFunc(slices.Clone(p.peers), func(o *peer) bool { return o == r })
	p.lastPeer = p.core.at.Now
	p.core.do(Drop{Peer: r.id, Flush: flush})
}

// dropAll disconnects all peers. It must be called whenever the replication ID changes.
func (p *Primary) dropAll() {
	for _, r := range p.peers {
		p.drop(r, false)
	}
	p.lastPeer = p.core.at.Now
	p.askedAt = -1
}

// pinGrace is how long a dual-channel sync keeps the backlog pinned after the snapshot was sent, waiting for the main
// connection's PSYNC.
const pinGrace = 5 * time.Second

// dropIfUnhealthy drops a peer that is dead or too far behind.
func (p *Primary) dropIfUnhealthy(r *peer) {
	c := p.core
	silent := c.since(r.lastAlive) > c.settings.Timeout
	// In a dual-channel sync, the snapshot connection shows whether the replica is alive for as long as it exists.
	awaitsFirstAck := r.state == Buffering && p.find(r.options.SnapshotPeer) == nil
	switch {
	case r.overLimit(&c.settings.Primary, c.at.Now):
		p.stats.OverLimit++
		c.warnf("Client id=%d addr=%s flags=S omem=%d cmd=psync "+
			"scheduled to be closed ASAP for overcoming of output buffer limits.", r.id, r.name(), r.progress.Retained)
	case r.state == SnapshotDone && c.since(r.changed) > pinGrace:
		c.noticef("Replica main channel failed to establish PSYNC within the grace period (%d seconds). "+
			"Freeing RDB client %d.", pinGrace/time.Second, r.id)
	case silent && (r.acknowledges() || r.state == SendingLog):
		c.warnf("Disconnecting timedout replica (streaming sync): %s", r.name())
	case silent && (r.getsSnapshot() || awaitsFirstAck):
		c.warnf("Disconnecting timedout replica (full sync): %s", r.name())
	default:
		return
	}
	p.giveUp(r)
}

func (p *Primary) tick() {
	for _, r := range p.peers {
		p.dropIfUnhealthy(r)
	}
	p.keepWaitersAlive()
	p.takeSnapshotIfDue()
}

// keepWaitersAlive sends a newline each second to the replicas that wait for a snapshot.
func (p *Primary) keepWaitersAlive() {
	c := p.core
	if c.since(p.lastKeepAlive) < time.Second {
		return
	}
	p.lastKeepAlive = c.at.Now
	for _, r := range p.peers {
		if r.awaitsSnapshot() {
			c.do(Reply{Peer: r.id, Text: keepAlive})
		}
	}
}

// pingIfDue appends a PING to the stream if it is time for one.
func (p *Primary) pingIfDue() {
	c := p.core
	pingDue := p.hasListeners() && c.since(p.lastPing) >= c.settings.Primary.PingPeriod
	// To a cluster, offset 0 means that a replica has never synced.
	emptyStream := c.at.End == 0 && slices.ContainsFunc(p.peers, (*peer).acknowledges)
	if pingDue || emptyStream {
		p.lastPing = c.at.Now
		c.append(pingCommand)
	}
}

// tickAsWriter does the periodic work of the node that appends to the stream.
func (p *Primary) tickAsWriter() {
	c, s := p.core, &p.core.settings.Primary
	p.pingIfDue()
	p.timestampIfDue()
	backlogExpired := len(p.peers) == 0 && s.BacklogTTL > 0 && c.since(p.lastPeer) > s.BacklogTTL
	if backlogExpired && c.history.Shared && c.group.role == noGroup {
		c.forgetHistory()
		c.noticef("Replication backlog freed after %d seconds without connected replicas.", s.BacklogTTL/time.Second)
	}
}

// goodReplicas counts the replicas that min-replicas-to-write counts.
func (p *Primary) goodReplicas() (n int) {
	n = p.core.group.Followers
	for r := range p.replicas {
		lag := p.core.since(r.lastAlive).Truncate(time.Second) // Valkey counts whole seconds
		if r.state == Online && lag <= p.core.settings.Primary.MaxLag {
			n++
		}
	}
	return n
}

// backlogStart is the lowest offset from which a replica can continue. The backlog reaches
// further back than its size while a peer still needs that part.
func (p *Primary) backlogStart() int64 {
	length := p.core.settings.Primary.BacklogSize
	for _, r := range p.peers {
		length = max(length, r.progress.Retained)
		if r.pinned {
			length = p.core.at.End
		}
	}
	return max(p.core.at.End-length, p.core.at.Start, p.core.history.first)
}
