package link

import "sigrun/internal/storage/feed"

// tenure is the server's time as the primary of its present history. It outlasts a demotion,
// until the next sync.
type tenure struct {
	held    bool
	watched bool   // a Sentinel has been heard since the server started
	start   uint64 // in the feed
	// marks are places in the backlog where a command starts and the database is known. The
	// backlog itself starts anywhere.
	marks []feed.Pos
}

// newTenure follows each change of the history. REQUIRES: d.mu.
func (d *driver) newTenure() {
	at := d.Engine.Feed.Cut(nil)
	d.tenure = tenure{held: !d.node.IsReplica(), watched: d.tenure.watched, start: at.Offset, marks: []feed.Pos{at}}
}
