package link

import (
	"io"

	"sigrun/internal/exec"
	"sigrun/internal/exec/session"
	"sigrun/internal/repl"
)

// Group is the quorum group of a server. Its followers count as replicas that have synced.
type Group interface {
	// Followers describes the group's followers. The caller owns the slice.
	Followers() []repl.PeerView
	// Synced counts the followers that have the stream up to offset on disk.
	Synced(offset uint64) int
	// Hurry tells the group that a client is waiting for more followers to sync.
	Hurry()
	// OpenLog returns the committed stream of the history id from an offset on. Both it and the reader may wait for the
	// disk. The reader fills its buffer if it can, and may have more after io.EOF.
	OpenLog(id string, offset uint64) (io.Reader, error)
}

// Membership is how a quorum group sets the role of a server. It is safe for concurrent use.
type Membership struct{ d *driver }

// Join puts g in charge of the server's role from the first Step on.
func (s *Service) Join(g Group) Membership {
	s.d.group.Store(&g)
	return Membership{s.d}
}

// Step reports a change of the role. Replication appends nothing to the feed during event.
func (m Membership) Step(w *exec.World, event func(repl.Membership)) {
	m.d.step(w, func(n *repl.Node) { event(n.Group) })
}

// SetView updates what replication knows about the group's leader and followers. It needs no worker lock.
func (m Membership) SetView(v repl.GroupView) {
	m.d.concurrentStep(func(n *repl.Node) { n.Group.SetView(v) })
}

// Attach starts a stream that applies the group's effects, with database db selected. A member follows no other
// primary, so it can use replication's exec.Applier.
func (m Membership) Attach(p session.Peer, db int) *exec.Stream { return m.d.up.applier.Attach(p, db) }
