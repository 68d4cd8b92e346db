package repl

import (
	"testing"
	"time"
)

var archiverOptions = Options{Version: 9, EOF: true, PSync2: true, Archiver: true}

// newArchivedLeader returns the leader of the group idB at offset 2000, with timestamps and an empty backlog.
func newArchivedLeader(t *testing.T) *rig {
	r := newPrimary(t)
	r.core.settings.Primary.Timestamps = true
	r.Group.Lead(Position{ID: idB, Offset: 2000})
	r.take()
	return r
}

// archiveAt begins a step at a time in seconds since the epoch.
func (r *rig) archiveAt(seconds int64) ArchiveView {
	m := r.core.at
	m.Wall = seconds * 1000
	r.At(m)
	return r.View().Archive
}

func TestAgeOfTheArchive(t *testing.T) {
	r := newArchivedLeader(t)
	equal(t, "on a new leader", r.archiveAt(100), ArchiveView{Expected: true})
	equal(t, "the age without an archiver", r.archiveAt(110).Age, 10*time.Second)
	r.sync(Request{Peer: 1, Options: archiverOptions, ID: idB, Next: 2001})
	r.Primary.AckStored(1, Stored{Offset: 1000})
	equal(t, "the age without a base", r.archiveAt(120).Age, 20*time.Second)

	stored := Stored{Offset: 1500, UnixMilli: 90_000}
	r.Primary.AckStored(1, stored)
	equal(t, "after a report", r.archiveAt(130), ArchiveView{true, stored, 40 * time.Second})
	r.Primary.AckStored(1, Stored{})
	r.attach(2)
	r.Primary.AckStored(2, Stored{Offset: 2000, UnixMilli: 130_000}) // a replica has no say
	r.Primary.Closed(1)
	equal(t, "after the archiver has left", r.archiveAt(140), ArchiveView{true, stored, 50 * time.Second})

	r.Group.Follow(Position{ID: idB, Offset: 2000})
	equal(t, "on a former leader", r.archiveAt(150), ArchiveView{})
	r.Group.Lead(Position{ID: idB, Offset: 2000})
	equal(t, "in its next term", r.archiveAt(160), ArchiveView{Expected: true})
	r.core.settings.Primary.Timestamps = false
	equal(t, "without timestamps", r.archiveAt(170), ArchiveView{})
}

func TestAgeOfTheArchiveOnAFollower(t *testing.T) {
	r := newArchivedLeader(t)
	r.Group.Follow(Position{ID: idB, Offset: 2000})
	r.Group.SetView(GroupView{LinkUp: true})
	r.sync(Request{Peer: 1, Options: archiverOptions, ID: idB, Next: 2001})
	r.archiveAt(100)
	r.Primary.AckStored(1, Stored{UnixMilli: 900_000})
	equal(t, "the age after a report from the future", r.archiveAt(110).Age, 10*time.Second)
	r.archiveAt(50)
	r.Primary.AckStored(1, Stored{UnixMilli: 45_000})
	equal(t, "the age after the clock went back", r.archiveAt(50).Age, 5*time.Second)
	r.Primary.Closed(1)
	equal(t, "after the archiver has left", r.archiveAt(60), ArchiveView{})
}
