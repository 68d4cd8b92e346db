package repl

// A member of a quorum group has more of the stream in its log on disk than in its backlog. An archiver continues from
// there, because a full sync would leave a gap in the archive. Nothing stays in memory for the archiver meanwhile, so
// no output limit applies until it has reached the backlog.

// mayContinueFromLog reports whether only the group's log could spare a request a full sync.
func (p *Primary) mayContinueFromLog(req Request) bool {
	return p.core.isGroupArchiver(req) && req.Next > 0 && req.Next-1 < p.backlogStart()
}

// isGroupArchiver reports whether an archiver asks to continue the history of this node's group.
func (c *core) isGroupArchiver(req Request) bool {
	return req.Options.Archiver && c.group.role != noGroup && req.ID == c.history.ID
}

// LogFound answers SendLog if the log has the offset, and grants a partial sync. It may run concurrently with writes.
func (p *Primary) LogFound(id PeerID) {
	if r := p.find(id); r != nil {
		r.enter(SendingLog, p.core.at.Now)
		p.grantPartialSync(r)
		p.core.noticef("Partial resynchronization request from %s accepted. Sending the group's log.", r.name())
	}
}

// LogMissing answers SendLog if the log lacks the offset. The peer gets a full sync.
func (p *Primary) LogMissing(id PeerID, reason string) {
	if r := p.find(id); r != nil {
		p.core.warnf("The archiver %s cannot continue, so its archive will have a gap: %s", r.name(), reason)
		p.stats.PartialFailed++
		p.stats.Full++
		p.awaitSnapshot(r, 0)
	}
}

// LogSent reports that a peer has been sent the log up to offset, and that the driver still has the stream from there
// in memory. It returns false if the driver has to send more of the log. It may run concurrently with writes.
func (p *Primary) LogSent(id PeerID, offset int64) (done bool) {
	r := p.find(id)
	if r == nil {
		return true
	}
	if offset < p.backlogStart() {
		return false
	}
	p.putOnline(r)
	p.retain(r, offset)
	p.startStream(r)
	return true
}
