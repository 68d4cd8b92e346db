package quorum

import (
	"slices"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"
)

// noticeDelay is how long followers may go without the news of a commit.
const noticeDelay = 5 * time.Millisecond

// notices holds back the leader's appends that have no entries.
//
// The library sends one to each follower after every commit, and each gets an answer. That would double the messages
// under load, although the next entry brings the same news a moment later. To the library, a notice that is replaced by
// a later append is merely a lost message.
type notices struct {
	t      *tenure
	held   []*pb.Message // at most one for each follower
	sendAt time.Duration
}

// hold sees each append that is about to leave, and reports whether it keeps it.
func (ns *notices) hold(m *pb.Message) bool {
	t := ns.t
	ns.held = slices.DeleteFunc(ns.held, func(old *pb.Message) bool { return old.GetTo() == m.GetTo() })
	somebodyWaits := !t.serving || !t.changes.idle() || t.handover != nil
	if len(m.GetEntries()) > 0 || somebodyWaits {
		return false
	}
	if ns.sendAt <= t.n.now { // an earlier time stays, so that the driver's timer is not set anew for each commit
		ns.sendAt = t.n.now + noticeDelay
	}
	ns.held = append(ns.held, m)
	return true
}

func (ns *notices) advance() {
	n := ns.t.n
	if n.now < ns.sendAt {
		return
	}
	for _, m := range ns.held {
		n.send(ID(m.GetTo()), Message{Raft: m})
	}
	clear(ns.held)
	ns.held = ns.held[:0]
}
