package quorum

import (
	"slices"
	"time"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

// followers is what a leader knows about the other members.
type followers struct {
	t   *leadership
	all []*follower
	// recent holds the commit index at each of the last heartbeats, oldest first. A follower that has reached recent[0]
	// counts as caught up.
	recent [3]uint64
}

type follower struct {
	id         ID
	heardAt    time.Duration // time of the last message, or of this record's creation
	heard      bool
	broken     bool          // the link has broken since the last message
	refused    bool          // a probe was refused since the last message
	match      uint64        // highest log index that the follower has synced
	movedAt    time.Duration // when match last grew
	appendedAt time.Duration // when entries were last sent to the follower
	report     Report        // the follower's latest report
	silent     bool          // no message has arrived for a full timeout
	skew       int64         // milliseconds by which the follower's clock is ahead
	sending    bool          // a snapshot transfer is in progress
	sentAt     time.Duration // when the last snapshot transfer ended
	sentFrom   uint64        // log index of the last snapshot sent
	resendAt   time.Duration // earliest retry of a failed snapshot transfer
	deferred   bool          // a snapshot transfer is waiting for resendAt

	downloadedAt time.Duration // when the follower last reported progress on a snapshot
	appliedAt    time.Duration // when the follower last reported apply progress or no backlog
	unhealthyAt  time.Duration // when the follower was last unhealthy or unknown; see priority.go
}

// of returns the follower with the given ID, or nil if the ID is the leader's own or not a member's.
func (fs *followers) of(id ID) *follower {
	n := fs.t.n
	for _, f := range fs.all {
		if f.id == id {
			return f
		}
	}
	if _, ok := n.committed.meta.member(id); !ok || id == n.id {
		return nil
	}
	f := &follower{id: id, heardAt: n.now, movedAt: n.now, unhealthyAt: n.now}
	fs.all = append(fs.all, f)
	return f
}

func (fs *followers) received(m *pb.Message) {
	f, now := fs.of(ID(m.GetFrom())), fs.t.n.now
	if f == nil {
		return
	}
	f.heardAt, f.heard, f.broken, f.refused = now, true, false, false
	if m.GetType() == pb.MsgAppResp && !m.GetReject() && m.GetIndex() > f.match {
		f.match, f.movedAt = m.GetIndex(), now
	}
}

// unreachable counts a member as down until it is heard again, so that its address is probed at once.
func (fs *followers) unreachable(id ID) {
	if f := fs.of(id); f != nil {
		f.broken, f.unhealthyAt = true, fs.t.n.now
	}
}

// refused notes that nobody listens at an address.
func (fs *followers) refused(addr Addr) {
	member, _ := fs.t.n.committed.meta.memberAt(addr)
	if f := fs.of(member.ID); f != nil {
		f.refused = true
	}
}

func (fs *followers) reported(from ID, r *Report) {
	if f := fs.of(from); f != nil {
		if r.Downloaded > f.report.Downloaded {
			f.downloadedAt = fs.t.n.now
		}
		if r.Applied > f.report.Applied || r.Backlog == 0 {
			f.appliedAt = fs.t.n.now
		}
		f.report, f.skew = *r, skewOf(r, fs.t.n.cfg.Facts().Wall)
		fs.t.clocks.update()
	}
}

func (fs *followers) beat() {
	n := fs.t.n
	copy(fs.recent[:], fs.recent[1:])
	fs.recent[len(fs.recent)-1] = fs.t.commit
	fs.all = slices.DeleteFunc(fs.all, func(f *follower) bool {
		_, stays := n.committed.meta.member(f.id)
		if !stays {
			n.do(ClosePipes{f.id})
		}
		return !stays
	})
	for _, m := range n.committed.meta.Members {
		if f := fs.of(m.ID); f != nil {
			fs.checkSilence(m.Addr, f)
			if f.deferred && !f.silent {
				n.snapshots.send(f.id)
			}
		}
	}
	fs.report()
}

func (fs *followers) checkSilence(addr Addr, f *follower) {
	n := fs.t.n
	silent := n.now-f.heardAt >= n.cfg.Timeout
	switch {
	case silent && !f.silent:
		n.warnf("The member %s does not answer.", addr)
		n.do(ClosePipes{f.id})
	case !silent && f.silent:
		n.noticef("The member %s answers again.", addr)
	}
	f.silent = silent
}

// snapshotSent reports the outcome of a snapshot transfer to Raft, which then resumes replication to the follower.
func (fs *followers) snapshotSent(to ID, err error) {
	n, f := fs.t.n, fs.of(to)
	if f == nil {
		return
	}
	f.sending, f.sentAt = false, n.now
	status := raft.SnapshotFinish
	if err != nil {
		addr, _ := n.discovery.addrOf(to)
		n.warnf("The snapshot did not reach %s: %v", addr, err)
		status = raft.SnapshotFailure
		f.sentFrom, f.resendAt = 0, n.now+snapshotRetry*n.cfg.Timeout
	}
	n.raft.node.ReportSnapshot(uint64(to), status)
}

// report sends the leader's report to all followers.
func (fs *followers) report() {
	n := fs.t.n
	r := n.discovery.report()
	fs.t.clocks.update()
	r.Serving, r.Members, r.Clock.GroupTime = fs.t.serving, fs.statuses(), fs.t.clocks.groupTime()
	withHistory := *r
	withHistory.History = new(n.committed.history())
	for _, m := range n.committed.meta.Members {
		switch f := fs.of(m.ID); {
		case f == nil:
		case f.report.Terms == r.Terms:
			n.discovery.send(m.ID, Message{Report: r})
		default:
			n.discovery.send(m.ID, Message{Report: &withHistory})
		}
	}
}

// up reports whether a member, which may be the leader, has been heard lately.
func (fs *followers) up(m Member) bool {
	n := fs.t.n
	f := fs.of(m.ID)
	return m.ID == n.id || f != nil && f.heard && !f.broken && n.now-f.heardAt < n.cfg.Timeout
}

// mayBeAlive is like up, but tolerates a link that breaks for a moment. A member counts as dead only after a refused
// connection or a full timeout of silence.
func (fs *followers) mayBeAlive(m Member) bool {
	n := fs.t.n
	f := fs.of(m.ID)
	return m.ID == n.id || f != nil && !(f.broken && f.refused) && n.now-f.heardAt < n.cfg.Timeout
}

// heardSince reports whether all members that count as up have been heard after a time.
func (fs *followers) heardSince(since time.Duration) bool {
	return !slices.ContainsFunc(fs.t.n.committed.meta.Members, func(m Member) bool {
		f := fs.of(m.ID)
		return f != nil && fs.up(m) && f.heardAt <= since
	})
}

// caughtUp reports whether a member is up, could serve, and has the recent entries.
func (fs *followers) caughtUp(m Member) bool {
	n := fs.t.n
	if m.ID == n.id {
		return n.data.canServe()
	}
	f := fs.of(m.ID)
	return fs.up(m) && f.report.canServe() && f.match >= max(fs.recent[0], n.committed.meta.Index, 1)
}

// settled reports whether a member has caught up and has durably committed the current membership. Until then, the loss
// of another disk could leave it waiting for a voter that is gone.
func (fs *followers) settled(m Member) bool {
	n := fs.t.n
	commit := n.log.State().Commit
	if f := fs.of(m.ID); f != nil {
		commit = f.report.Commit
	}
	return fs.caughtUp(m) && commit >= n.committed.meta.Index
}

// holdsUpCommit reports whether a follower lacks an entry that has been waiting for its commit for a timeout.
func (fs *followers) holdsUpCommit(m Member) bool {
	t, f := fs.t, fs.of(m.ID)
	lacksNext := f != nil && t.commit < t.lastIndex && f.match <= t.commit
	return lacksNext && t.stuckFor() >= t.n.cfg.Timeout
}

// keepsUp reports whether a member's apply backlog is below Config.MaxBehind, so that writes need not wait for it.
func (fs *followers) keepsUp(m Member) bool {
	f := fs.of(m.ID)
	return f == nil || f.report.Backlog < fs.t.n.cfg.MaxBehind
}

// pausesAppends reports whether to pause appends to a follower, because it has too many unapplied entries and the
// others can commit without it. It catches up later like a member that was down: from the leader's log, or from a
// snapshot.
func (fs *followers) pausesAppends(id ID) bool {
	t := fs.t
	if f := fs.of(id); f == nil || !f.report.LogFull {
		return false
	}
	// Only commits count as progress here. Otherwise this follower's own progress would pause its appends again while a
	// commit is waiting for it.
	commitsGoOn := t.serving && t.n.now-t.committedAt < t.n.cfg.Timeout
	return commitsGoOn && t.n.committed.meta.majority(func(m Member) bool {
		f := fs.of(m.ID)
		return fs.up(m) && (f == nil || !f.report.LogFull)
	})
}

// anyVoterCatchesUp reports whether a lagging voter has received entries or snapshot bytes within the last timeout.
func (fs *followers) anyVoterCatchesUp() bool {
	n := fs.t.n
	catchingUp, _ := n.committed.meta.voters(func(m Member) bool {
		f := fs.of(m.ID)
		return f != nil && f.match < fs.t.commit && n.now-max(f.movedAt, f.downloadedAt) < n.cfg.Timeout
	})
	return catchingUp > 0
}

// hasRoom reports whether a member's disk is not known to be full.
func (fs *followers) hasRoom(m Member) bool {
	if m.ID == fs.t.n.id {
		return !fs.t.n.log.LowOnSpace()
	}
	f := fs.of(m.ID)
	return f == nil || !f.report.DiskFull
}

// isDamaged reports whether a member is known to have a bad file.
func (fs *followers) isDamaged(m Member) bool {
	if f := fs.of(m.ID); f != nil {
		return f.report.Damaged
	}
	return m.ID == fs.t.n.id && fs.t.n.log.Repair.InProgress()
}

// disksFull reports whether full disks leave no majority that can take writes.
func (fs *followers) disksFull() bool {
	meta := fs.t.n.committed.meta
	withRoom, all := meta.voters(fs.hasRoom)
	return withRoom < all && !meta.majority(func(m Member) bool { return fs.up(m) && fs.hasRoom(m) })
}

// allBehind reports whether every follower that could take over has an apply backlog of at least Config.MaxBehind. A
// failover would then take long. It returns false if there is no such follower.
func (fs *followers) allBehind() (behind bool) {
	for _, f := range fs.all {
		if f.silent || !f.report.canServe() {
			continue
		}
		if f.report.Backlog < fs.t.n.cfg.MaxBehind {
			return false
		}
		behind = true
	}
	return behind
}

// offset is how far a follower has synced the effects.
func (fs *followers) offset(f *follower) uint64 {
	if offset, ok := fs.t.effects.offsetAt(f.match); ok {
		return offset
	}
	return f.report.Applied + f.report.Backlog
}
