package repl

import (
	"testing"
	"time"
)

var archiverOptions = Options{Version: 9, MinorVersion: 1, EOF: true, PSync2: true, Archiver: true}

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
	r.Primary.AckStored(2, Stored{Offset: 2000, UnixMilli: 130_000}) // ignored: peer 2 is no archiver
	r.Primary.Closed(1)
	equal(t, "after the archiver has left", r.archiveAt(140), ArchiveView{true, stored, 50 * time.Second})

	r.Group.Follow(Position{ID: idB, Offset: 2000})
	equal(t, "on a former leader", r.archiveAt(150), ArchiveView{})
	r.Group.Lead(Position{ID: idB, Offset: 2000})
	equal(t, "in its next term", r.archiveAt(160), ArchiveView{Expected: true})
	r.core.settings.Primary.Timestamps = false
	equal(t, "without timestamps", r.archiveAt(170), ArchiveView{})
}

func TestArchiverThatStoresNothingMakesNoArchiveExpected(t *testing.T) {
	r := newPrimary(t)
	r.sync(Request{Peer: 1, Options: archiverOptions, ID: r.core.history.ID, Next: r.core.at.End + 1})
	r.Primary.Ack(1, 0, -1)
	equal(t, "after a plain ACK", r.archiveAt(100), ArchiveView{})
	r.Primary.AckStored(1, Stored{Offset: 10})
	equal(t, "after a report", r.archiveAt(110), ArchiveView{true, Stored{Offset: 10}, 10 * time.Second})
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

func TestArchiverContinuesFromTheLog(t *testing.T) {
	r := newArchivedLeader(t)
	request := Request{Peer: 1, Options: archiverOptions, ID: idB, Next: 501}
	equal(t, "the reason for a full sync", r.Primary.ExplainFullSync(request), "")
	r.sync(request)
	r.expect(SendLog{Peer: 1, ID: idB, From: 500})
	r.Primary.LogFound(1)
	r.expect(Reply{Peer: 1, Text: "+CONTINUE " + idB + "\r\n"})
	r.Primary.Ack(1, 600, -1)
	equal(t, "done before the backlog", r.Primary.LogSent(1, 1999), false)
	r.expect()
	equal(t, "done in the backlog", r.Primary.LogSent(1, 2000), true)
	r.expect(Retain{Peer: 1, From: 2000}, SendStream{Peer: 1})
	equal(t, "statistics", r.View().Stats, Stats{PartialOK: 1})
	equal(t, "invariants", r.Check(), nil)
}

func TestArchiverBeforeTheLogGetsAFullSync(t *testing.T) {
	r := newArchivedLeader(t)
	r.sync(Request{Peer: 1, Options: archiverOptions, ID: idB, Next: 501})
	r.take()
	r.Primary.LogMissing(1, "it begins later")
	r.expect(TakeSnapshot{Format: r.Primary.find(1).format})
	equal(t, "statistics", r.View().Stats, Stats{Full: 1, PartialFailed: 1})
}

func TestArchiverThatStopsReadingTheLogIsDropped(t *testing.T) {
	r := newArchivedLeader(t)
	r.sync(Request{Peer: 1, Options: archiverOptions, ID: idB, Next: 501})
	r.Primary.LogFound(1)
	r.tickAfter(2 * time.Minute)
	equal(t, "archivers", r.View().Archivers, 0)
}

func TestFollowerRefusesAnArchiverThatIsAhead(t *testing.T) {
	r := newArchivedLeader(t)
	r.Group.Follow(Position{ID: idB, Offset: 2000})
	r.Group.SetView(GroupView{LinkUp: true})
	_, err := r.Sync(Request{Peer: 1, Options: archiverOptions, ID: idB, Next: 2002})
	equal[error](t, "Sync", err, Error("NOMASTERLINK Can't SYNC until this member has caught up with the archiver"))
}
