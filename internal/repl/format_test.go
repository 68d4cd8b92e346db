package repl

import (
	"strings"
	"testing"
)

var oldRedis = Options{Addr: replicaAddr, EOF: true, PSync2: true}

func TestFormatFollowsReplica(t *testing.T) {
	diskless, disk := PrimarySettings{Diskless: true, FileVersion: 80}, PrimarySettings{FileVersion: 80}
	for _, c := range []struct {
		name     string
		options  Options
		settings PrimarySettings
		want     Format
	}{
		{"Valkey 9", valkey9, diskless, Format{Version: 80}},
		{"Valkey 8", Options{EOF: true, Version: 8}, diskless, Format{Version: 11}},
		{"Redis 8", Options{EOF: true, Redis8: true}, diskless, Format{Version: 12}},
		{"older Redis", oldRedis, diskless, Format{Version: 10}},
		{"a backup", Options{EOF: true, SnapshotOnly: true}, diskless, Format{Version: 11, Upgrade: true}},
		{"a tool that needs the length", Options{}, diskless, Format{Version: 80, ToDisk: true}},
		{"repl-rdb-version", valkey9, PrimarySettings{Diskless: true, RDBVersion: 9}, Format{Version: 9}},
		{"by way of the disk", valkey9, disk, Format{Version: 80, ToDisk: true}},
		{"an old version spares the RDB file", oldRedis, disk, Format{Version: 10}},
		{"so does a filter", Options{EOF: true, Version: 9, NoKeys: true}, disk, Format{Version: 80, NoKeys: true}},
	} {
		equal(t, c.name, new(formats).choose(&peer{options: c.options}, &c.settings), c.want)
	}
}

func TestRejectedSnapshotLowersVersion(t *testing.T) {
	r := newPrimary(t)
	equal(t, "first", r.fullSync(1, oldRedis).Version, 10)
	r.Primary.Closed(1)
	equal(t, "after a hang-up", r.fullSync(2, oldRedis).Version, 9)
	r.Primary.Ack(2, 1000, -1)
	r.Primary.Closed(2)
	equal(t, "after a success", r.fullSync(3, oldRedis).Version, 10)
}

// The replica is a Redis 6.2, and the data has functions. No version suits both.
func TestHopelessReplicaCostsFewSnapshots(t *testing.T) {
	r, snapshots := newPrimary(t), 0
	for id := PeerID(1); id <= 300; id++ {
		r.sync(Request{Peer: id, Options: oldRedis, ID: "?"})
		if format := r.take()[0].(TakeSnapshot).Format; format.Version == 9 {
			r.Primary.SnapshotImpossible(format, "it has\nfunctions")
			r.expect(Reply{Peer: id, Text: "-NOMASTERLINK Can't SYNC: it has functions\r\n"}, Drop{Peer: id, Flush: true})
		} else {
			snapshots++
			r.Primary.SnapshotTaken(format, 0)
			r.Primary.Closed(id)
			r.take()
		}
	}
	equal(t, "snapshots", snapshots, 10)
	equal(t, "warnings", strings.Count(r.log, "Refusing to synchronize"), 1)
}

func TestMemoryOfReplicasIsBounded(t *testing.T) {
	var m map[Addr]bool
	for port := range 2*maxRemembered + 1 {
		remember(&m, Addr{Port: port}, true)
	}
	equal(t, "bounded", len(m) <= maxRemembered, true)
}
