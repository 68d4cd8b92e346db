package repl

import (
	"cmp"
	"slices"
	"time"
)

// Stored says how much of the stream an archiver's store has confirmed.
type Stored struct {
	Offset    int64 // the end of the last segment
	UnixMilli int64 // the latest time that can be restored; 0 if there is none
}

// ArchiveView describes the archive of a node's stream.
type ArchiveView struct {
	// Expected is true on a primary with repl-timestamps, and on any node while an archiver reads from it that
	// reports what it has stored. Otherwise the other fields are zero.
	Expected bool
	Stored
	// Age is the time since Stored.UnixMilli. Until an archiver reports that time, it counts from when Expected became
	// true, so an archiver that never comes looks like one that has stopped.
	Age time.Duration
}

// archive is what archivers have reported. It outlasts their connections, but not the node's time as a primary.
type archive struct {
	expected      bool
	expectedSince int64 // milliseconds since the epoch
	stored        Stored
}

// trackArchive recomputes whether an archive is expected.
func (n *Node) trackArchive() {
	p := &n.Primary
	addsTimestamps := n.core.settings.Primary.Timestamps && !n.IsReplica() && !n.Group.Follows()
	p.expectArchive(addsTimestamps || slices.ContainsFunc(p.peers, func(r *peer) bool { return r.stores }))
}

// expectArchive sets whether an archive is expected, and resets the archivers' reports when that changes.
func (p *Primary) expectArchive(expected bool) {
	if expected != p.archive.expected {
		p.archive = archive{expected: expected, expectedSince: p.core.at.Wall}
	}
}

func (p *Primary) countArchivers() int { return len(p.peers) - p.countReplicas() }

// AckStored records how much an archiver has stored. With several archivers, the one that is furthest ahead counts. It
// may run concurrently with writes.
func (p *Primary) AckStored(id PeerID, s Stored) {
	r := p.find(id)
	if r == nil || !r.options.Archiver {
		return
	}
	r.stores = true
	p.expectArchive(true)
	// A time in the future, as after a correction of the clock, would hide all later reports.
	now := p.core.at.Wall
	s.UnixMilli = min(s.UnixMilli, now)
	if last := p.archive.stored.UnixMilli; s.UnixMilli >= last || last > now {
		p.archive.stored = s
	}
}

// view describes the archive as of now, in Unix milliseconds.
func (a *archive) view(now int64) ArchiveView {
	if !a.expected {
		return ArchiveView{}
	}
	age := max(now-cmp.Or(a.stored.UnixMilli, a.expectedSince), 0)
	return ArchiveView{Expected: true, Stored: a.stored, Age: time.Duration(age) * time.Millisecond}
}
