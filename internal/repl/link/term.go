package link

import (
	"slices"

	"sigrun/internal/config"
	"sigrun/internal/repl"
	"sigrun/internal/repl/wire"
	"sigrun/internal/storage/feed"
)

// marksPerBacklog is about how many entries of primaryTerm.marks cover a full backlog.
const marksPerBacklog = 64

// primaryTerm describes the period in which the server was the primary of its current replication history. It is kept
// after a demotion until the next sync, so that the server can save the writes that its successor lacks.
type primaryTerm struct {
	held    bool   // false if the history began while the server was a replica
	watched bool   // a Sentinel has been heard since the server started
	start   uint64 // the feed offset at which the term began
	// marks are places in the backlog where a command starts and the database is known. The backlog itself may start
	// in the middle of a command.
	marks []feed.Pos
}

// newTerm resets d.term after the replication history has changed. REQUIRES: d.mu.
func (d *driver) newTerm() {
	at := d.Feed.SnapshotPos(nil)
	d.term = primaryTerm{held: !d.node.IsReplica(), watched: d.term.watched, start: at.Offset, marks: []feed.Pos{at}}
}

// SentinelHello takes a message that was published on wire.HelloChannel. The caller runs in a tick.
func (s *Service) SentinelHello(message []byte) {
	h, ok := wire.ParseHello(string(message))
	if !ok {
		return
	}
	s.d.concurrentStep(func(n *repl.Node) {
		n.SentinelHello(repl.Addr(h.Primary), h.ConfigEpoch)
		s.d.term.watched = true
		s.d.term.addMark(s.d.Feed, s.d.Config.Uint(config.ReplBacklogSize)/marksPerBacklog)
	})
}

// addMark marks the end of the feed, unless the last mark is within spacing bytes. It drops those that the backlog no
// longer reaches.
func (t *primaryTerm) addMark(f *feed.Feed, spacing uint64) {
	t.marks = slices.DeleteFunc(t.marks, func(p feed.Pos) bool { return p.Offset < f.Start() })
	at := f.SnapshotPos(nil)
	if len(t.marks) == 0 || at.Offset > t.marks[len(t.marks)-1].Offset+spacing {
		t.marks = append(t.marks, at)
	}
}
