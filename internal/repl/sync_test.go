package repl

import (
	"strings"
	"testing"
	"time"
)

func TestBoundsOfPartialSync(t *testing.T) {
	own := newPrimary(t).core.history.ID
	for _, c := range []struct {
		name          string
		id            string
		written, next int64
		want          Stats
	}{
		{"at the end", own, 200, 1201, Stats{PartialOK: 1}},
		{"past the end", own, 200, 1202, Stats{Full: 1, PartialFailed: 1}},
		{"at the start of the backlog", own, 200, 1101, Stats{PartialOK: 1}},
		{"before the backlog", own, 200, 1100, Stats{Full: 1, PartialFailed: 1}},
		{"at the branch", strings.ToUpper(idA), 50, 1001, Stats{PartialOK: 1}},
		{"past the branch", idA, 50, 1002, Stats{Full: 1, PartialFailed: 1}},
		{"before the restart", idA, 50, 1000, Stats{Full: 1, PartialFailed: 1}},
		{"another history", idB, 50, 1001, Stats{Full: 1, PartialFailed: 1}},
		{"no history", "?", 50, -1, Stats{Full: 1}},
	} {
		r := newPrimary(t)
		r.write(c.written)
		r.sync(Request{Peer: 1, Options: valkey9, ID: c.id, Next: c.next})
		equal(t, c.name, r.View().Stats, c.want)
	}
}

func TestReplicasShareDelayedSnapshot(t *testing.T) {
	r, format := newPrimary(t), Format{Version: 80}
	r.core.settings.Primary.DisklessDelay, r.core.settings.Primary.DisklessBatch = 5*time.Second, 3
	r.sync(Request{Peer: 1, Options: valkey9, ID: "?"})
	r.tickAfter(time.Second)
	r.sync(Request{Peer: 2, Options: Options{EOF: true, Version: 8}, ID: "?"})
	r.expect(Reply{Peer: 1, Text: "\n"})
	r.sync(Request{Peer: 3, Options: valkey9, Legacy: true})
	r.expect(TakeSnapshot{Format: format})
	r.Primary.SnapshotTaken(format, 0)
	r.expect(Reply{Peer: 1, Text: "+FULLRESYNC " + r.core.history.ID + " 1000\r\n"}, Retain{Peer: 1, From: 1000},
		Retain{Peer: 3, From: 1000}, SendSnapshot{Peers: []PeerID{1, 3}})
	r.tickAfter(5 * time.Second)
	r.expect(Reply{Peer: 2, Text: "\n"}, TakeSnapshot{Format: Format{Version: 11}})
}

func TestStreamWaitsForAckAfterMark(t *testing.T) {
	r := newPrimary(t)
	r.fullSync(1, valkey9)
	r.take()
	r.Primary.SnapshotSent(1)
	r.expect()
	applied, _ := r.Primary.Acked(0)
	equal(t, "replicas for WAIT", applied, 0)
	r.Primary.Ack(1, 1000, -1)
	r.expect(SendStream{Peer: 1})
}

func TestBackupLeavesNoBacklog(t *testing.T) {
	r := newRig(t, nil, nil)
	r.fullSync(1, Options{EOF: true, SnapshotOnly: true})
	r.take()
	r.Primary.SnapshotSent(1)
	r.expect(Drop{Peer: 1, Flush: true})
	equal(t, "idle", r.Idle(), true)
}

var snapshotChannel = Options{EOF: true, SnapshotOnly: true, SnapshotChannel: true}

func TestPinOutlastsItsConnectionBriefly(t *testing.T) {
	r := newPrimary(t)
	r.fullSync(2, snapshotChannel)
	r.expect(Reply{Peer: 2, Text: "$ENDOFF:1000 " + r.core.history.ID + " 0 2\r\n"},
		Retain{Peer: 2, From: 1000, Pin: true}, SendSnapshot{Peers: []PeerID{2}})
	r.Primary.Closed(2)
	r.tickAfter(pinGrace)
	equal(t, "pinned", r.Primary.Pinned(2), true)
	r.tickAfter(1)
	r.expect(Drop{Peer: 2})
}

func TestFrozenReplicaLosesBothChannels(t *testing.T) {
	r := newPrimary(t)
	r.fullSync(2, snapshotChannel)
	r.take()
	r.write(5000) // far more than the backlog
	r.sync(Request{Peer: 1, Options: Options{SnapshotPeer: 2}, ID: r.core.history.ID, Next: 1001})
	r.expect(Reply{Peer: 1, Text: "+CONTINUE\r\n"}, Retain{Peer: 1, From: 1000}, SendStream{Peer: 1}, Release{Peer: 2})
	r.tickAfter(time.Minute + 1)
	r.expect(Drop{Peer: 2}, Drop{Peer: 1})
}

func TestMainChannelTimesOutAfterTheSnapshot(t *testing.T) {
	r := newPrimary(t)
	r.fullSync(2, snapshotChannel)
	r.sync(Request{Peer: 1, Options: Options{SnapshotPeer: 2}, ID: r.core.history.ID, Next: 1001})
	r.Primary.SnapshotSent(2)
	r.take()
	r.tickAfter(time.Minute)
	r.expect()
	r.tickAfter(1)
	r.expect(Drop{Peer: 1})
}
