package repl

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// Request is a PSYNC or SYNC command.
type Request struct {
	Peer     PeerID
	Options  Options
	Legacy   bool   // SYNC instead of PSYNC; ID, Next and Failover are unset
	ID       string // "?" asks for a full sync
	Next     int64  // offset of the first byte that the replica wants
	Failover bool
}

// sync serves a request, and reports whether its connection has become a peer.
func (p *Primary) sync(req Request) (accepted bool) {
	c := p.core
	r := &peer{id: req.Peer, options: req.Options, legacy: req.Legacy, durable: -1, underSoft: c.at.Now}
	c.noticef("Replica %s asks for synchronization", r.name())
	if p.mayContinueFromLog(req) {
		p.add(r, SeekingLog)
		c.do(SendLog{Peer: r.id, ID: req.ID, From: req.Next - 1})
		return true
	}
	if !req.Legacy {
		if p.canContinue(r, req.ID, req.Next-1) {
			p.continueStream(r, req.Next-1)
			return true
		}
		if req.ID != "?" {
			p.stats.PartialFailed++
		}
		if r.options.DualChannel && c.settings.DualChannel && c.settings.Primary.Diskless {
			c.noticef("Replica %s is capable of dual channel synchronization, and partial sync isn't possible. "+
				"Full sync will continue with dedicated RDB channel.", r.name())
			c.do(Reply{Peer: r.id, Text: "+DUALCHANNELSYNC\r\n"})
			return false
		}
	}
	p.stats.Full++
	p.add(r, Identifying)
	if !c.history.Shared && !r.options.isBackup() {
		c.startHistory(c.newOwnID())
		c.noticef("Replication backlog created, my new replication IDs are '%s' and '%s'", c.history.ID, NoID)
	}
	if versionUnknown(&r.options, r.legacy, &c.settings.Primary) && r.options.Addr.Port > 0 {
		c.do(Identify{Peer: r.id, Addr: r.options.Addr, Commands: probeCommands()})
	} else {
		p.awaitSnapshot(r, 0)
	}
	return true
}

// Identified answers Identify. errors has the error reply to each command, or is nil if the
// server did not answer.
func (p *Primary) Identified(id PeerID, errors []string) {
	r := p.find(id)
	if r == nil || r.state != Identifying {
		return
	}
	reads := versionRead(errors)
	switch {
	case reads == 0 && r.options.Redis8:
		p.core.noticef("Cannot detect the version of replica %s. Redis 8.8 and later need repl-rdb-version %d.",
			r.name(), rdbRedis88)
	case reads == 0:
		p.core.noticef("Cannot detect the version of replica %s. Redis 6.2 needs repl-rdb-version %d.",
			r.name(), rdbRedis5)
	case reads != rdbRedis70 && p.attempts.ignoresProbe(r.options.Addr):
		p.core.noticef("Replica %s keeps failing to sync. Ignoring its detected version for this attempt, in case "+
			"another server is answering on its port.", r.name())
		reads = 0
	default:
		p.core.noticef("Replica %s reads RDB version %d, as detected by probing its port", r.name(), reads)
	}
	p.awaitSnapshot(r, reads)
}

// awaitSnapshot queues r for a snapshot. reads is the RDB version detected by probing r, or 0.
func (p *Primary) awaitSnapshot(r *peer, reads int) {
	c, s := p.core, &p.core.settings.Primary
	r.format = chooseFormat(&r.options, r.legacy, reads, s)
	r.state = Waiting // not r.enter: repl-diskless-sync-delay counts from the request
	r.guessed = versionUnknown(&r.options, r.legacy, s)
	if slices.ContainsFunc(p.peers, func(o *peer) bool { return o.state == SendingLive }) {
		c.noticef("Current BGSAVE has socket target. Waiting for next BGSAVE for SYNC")
	}
	if !p.takeSnapshotIfDue() {
		c.noticef("Delay next BGSAVE for diskless SYNC")
	}
}

// NoID is how INFO and the log show a missing replication ID.
const NoID = "0000000000000000000000000000000000000000"

func (p *Primary) add(r *peer, state PeerState) {
	if len(p.peers) == 0 {
		p.lastPing, p.lastKeepAlive = p.core.at.Now, p.core.at.Now
	}
	r.enter(state, p.core.at.Now)
	p.peers = append(p.peers, r)
}

// The reasons for a full sync, in words for an operator.
const (
	noData         = "it has no data to continue from"
	diverged       = "it has writes of the former primary that this one lacks"
	otherHistory   = "its data is from another primary, or from before a restart"
	outsideBacklog = "the backlog does not cover what it missed; see repl-backlog-size"
	onlySnapshot   = "it asked for a snapshot, as a backup does"
)

// blockedReason returns the reason why a replica at this position needs a snapshot, or "".
func (p *Primary) blockedReason(id string, offset int64) string {
	h := &p.core.history
	switch {
	case id == "?":
		return noData
	case !h.contains(id, offset) && strings.EqualFold(id, h.PreviousID):
		return diverged
	case !h.contains(id, offset):
		return otherHistory
	case !h.Shared || offset < p.backlogStart() || offset > p.core.at.End:
		return outsideBacklog
	}
	return ""
}

// ExplainFullSync returns a sentence on why a request would need a snapshot. It returns "" for a partial sync, and for
// the second connection of a dual-channel sync.
func (p *Primary) ExplainFullSync(req Request) string {
	reason := ""
	switch {
	case req.Options.SnapshotChannel, p.mayContinueFromLog(req):
	case req.Legacy || req.Options.isBackup():
		reason = onlySnapshot
	default:
		reason = p.blockedReason(req.ID, req.Next-1)
	}
	if reason == "" {
		return ""
	}
	return (&peer{options: req.Options}).name() + ": " + reason
}

// canContinue reports whether a replica at this position can do without a snapshot.
func (p *Primary) canContinue(r *peer, id string, offset int64) bool {
	c, h := p.core, &p.core.history
	switch p.blockedReason(id, offset) {
	case noData:
		c.noticef("Full resync requested by replica %s", r.name())
	case diverged:
		c.noticef("Partial resynchronization not accepted: "+
			"Requested offset for second ID was %d, but I can reply up to %d", offset+1, h.BranchedAt+1)
	case otherHistory:
		c.noticef("Partial resynchronization not accepted: Replication ID mismatch "+
			"(Replica asked for '%s', my replication IDs are '%s' and '%s')",
			printable(id), h.ID, cmp.Or(h.PreviousID, NoID))
	case outsideBacklog:
		c.noticef("Unable to partial resync with replica %s for lack of backlog (Replica request was: %d).",
			r.name(), offset+1)
	default:
		return true
	}
	return false
}

// retain keeps the stream after offset for r, under the present ID.
func (p *Primary) retain(r *peer, offset int64) {
	r.history = p.core.history.ID
	p.core.do(Retain{Peer: r.id, From: offset, Pin: r.pinned})
}

func (p *Primary) grantPartialSync(r *peer) {
	c := p.core
	p.stats.PartialOK++
	text := "+CONTINUE\r\n"
	if r.options.PSync2 {
		text = "+CONTINUE " + c.history.ID + "\r\n"
	}
	c.do(Reply{Peer: r.id, Text: text})
}

// continueStream grants a partial sync from the backlog.
func (p *Primary) continueStream(r *peer, offset int64) {
	c := p.core
	p.add(r, Online)
	p.grantPartialSync(r)
	p.retain(r, offset)
	p.startStream(r)
	c.noticef("Partial resynchronization request from %s accepted. "+
		"Sending %d bytes of backlog starting from offset %d.", r.name(), c.at.End-offset, offset+1)

	// In a dual-channel sync, r now holds the stream that its other connection has pinned.
	if second := p.find(r.options.SnapshotPeer); second != nil && second.pinned {
		r.state = Buffering
		second.pinned = false
		c.do(Release{Peer: second.id})
		if second.state == SnapshotDone {
			p.remove(second, true)
		}
	}
}

// Pinned reports whether id is the snapshot connection of a dual-channel sync whose main connection has yet to send
// PSYNC.
func (p *Primary) Pinned(id PeerID) bool {
	r := p.find(id)
	return r != nil && r.pinned
}

// waiting returns the peers that wait for a snapshot of this format.
func (p *Primary) waiting(format Format) []*peer {
	other := func(r *peer) bool { return r.state != Waiting || r.format != format }
	return slices.DeleteFunc(slices.Clone(p.peers), other)
}

// takeSnapshotIfDue asks for the snapshot of the oldest peer that has waited long enough.
// The delay lets replicas that come together share one. A backup or an archiver has nobody to wait for.
func (p *Primary) takeSnapshotIfDue() bool {
	s := &p.core.settings.Primary
	waiting := slices.DeleteFunc(slices.Clone(p.peers), func(r *peer) bool { return r.state != Waiting })
	batchFull := s.DisklessBatch > 0 && len(waiting) >= s.DisklessBatch
	for _, r := range waiting {
		delayed := s.Diskless && !r.format.ToDisk && !r.options.isBackup() && !r.options.Archiver
		if !delayed || batchFull || p.core.since(r.changed) >= s.DisklessDelay {
			p.core.do(TakeSnapshot{Format: r.format})
			return true
		}
	}
	return false
}

// SnapshotTaken answers TakeSnapshot. db is the stream's selected database, or -1.
func (p *Primary) SnapshotTaken(format Format, db int) {
	c := p.core
	method := "normal sync"
	state, target := SendingLive, "replicas sockets"
	if format.ToDisk {
		state, target = Saving, "disk"
	}
	var ids []PeerID
	for _, r := range p.waiting(format) {
		ids = append(ids, r.id)
		r.enter(state, c.at.Now)
		if r.guessed {
			p.attempts.count(r.options.Addr)
			p.warnOfLoss(r)
		}
		switch {
		case r.options.SnapshotChannel:
			method = "dual-channel"
			r.pinned = true
			c.do(Reply{Peer: r.id, Text: fmt.Sprintf("$ENDOFF:%d %s %d %d\r\n", c.at.End, c.history.ID, db, r.id)})
		case !r.legacy:
			c.do(Reply{Peer: r.id, Text: fmt.Sprintf("+FULLRESYNC %s %d\r\n", c.history.ID, c.at.End)})
		}
		if r.pinned || !r.options.SnapshotOnly {
			p.retain(r, c.at.End)
		}
	}
	c.noticef("Starting BGSAVE for SYNC with target: %s using: %s", target, method)
	c.do(SendSnapshot{Peers: ids})
}

// warnOfLoss tells the operator if the format that was guessed for r drops anything.
func (p *Primary) warnOfLoss(r *peer) {
	if loss, lossy := losses[r.format.Version]; lossy {
		p.core.warnf("Replica %s gets RDB version %d, which does not store %s. If it supports a newer version, set "+
			"replica-announce-ip and replica-announce-port on the replica, or repl-rdb-version on this server.",
			r.name(), r.format.Version, loss)
	}
}

// SnapshotImpossible answers TakeSnapshot if the format cannot hold the data.
func (p *Primary) SnapshotImpossible(format Format, reason string) {
	reason = printable(reason)
	for _, r := range p.waiting(format) {
		if p.refusals.record(r.options.Addr, reason) {
			p.core.warnf("Refusing to synchronize replica %s: %s", r.name(), reason)
		}
		if r.guessed && format.Version <= rdbRedis70 { // ignoring the probe would not lower the version
			p.attempts.count(r.options.Addr)
		}
		p.stats.Full = max(p.stats.Full-1, 0)
		// With this code a replica logs the reason and asks again a second later. With any
		// other it would fall back to SYNC, and then retry without a pause.
		p.core.do(Reply{Peer: r.id, Text: "-NOMASTERLINK Can't SYNC: " + reason + "\r\n"})
		p.remove(r, true)
	}
}

// SnapshotSaved is called when a peer's snapshot file is complete, before the driver sends it. It may run concurrently
// with writes.
func (p *Primary) SnapshotSaved(id PeerID) {
	if r := p.find(id); r != nil && r.state == Saving {
		r.enter(SendingFile, p.core.at.Now)
	}
}

// SnapshotSent is called when the last byte of a peer's snapshot is queued. It may run concurrently with writes.
func (p *Primary) SnapshotSent(id PeerID) {
	switch r := p.find(id); {
	case r == nil:
	case r.pinned:
		r.enter(SnapshotDone, p.core.at.Now)
	case r.options.SnapshotOnly || r.options.SnapshotChannel:
		p.core.noticef("RDB transfer completed, rdb only replica (%s) should be disconnected asap", r.name())
		p.remove(r, true)
	case r.format.ToDisk || r.everAcked:
		p.putOnline(r)
		p.startStream(r)
	default: // wait for an ACK: the replica detects the EOF mark only if nothing follows it
		p.core.noticef("Streamed RDB transfer with replica %s succeeded (socket). "+
			"Waiting for REPLCONF ACK from replica to enable streaming", r.name())
		p.putOnline(r)
	}
}
