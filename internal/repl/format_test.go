package repl

import (
	"slices"
	"strings"
	"testing"
	"time"

	"sigrun/internal/sys/logs"
)

var oldRedis = Options{Addr: replicaAddr, EOF: true, PSync2: true}

func TestFormatFollowsReplica(t *testing.T) {
	diskless, disk := PrimarySettings{Diskless: true, FileVersion: 80}, PrimarySettings{FileVersion: 80}
	kept := PrimarySettings{FileVersion: 10, FileAuto: true}
	for _, c := range []struct {
		name     string
		options  Options
		settings PrimarySettings
		want     Format
	}{
		{"Valkey 9.0", Options{EOF: true, Version: 9}, diskless, Format{Version: 79}},
		{"Valkey 9.1", valkey9, diskless, Format{Version: 80}},
		{"Valkey 9.2", Options{EOF: true, Version: 9, MinorVersion: 2}, diskless, Format{Version: 80, Upgrade: 81}},
		{"Valkey 8", Options{EOF: true, Version: 8}, diskless, Format{Version: 11}},
		{"Redis 8", Options{EOF: true, Redis8: true}, diskless, Format{Version: 12, Upgrade: 14}},
		{"older Redis", oldRedis, diskless, Format{Version: 10}},
		{"a backup", Options{EOF: true, SnapshotOnly: true}, diskless, Format{Version: 11, Upgrade: 80}},
		{"a tool that needs the length", Options{}, diskless, Format{Version: 80, ToDisk: true}},
		{"repl-rdb-version", valkey9, PrimarySettings{Diskless: true, RDBVersion: 9}, Format{Version: 9}},
		{"by way of the disk", valkey9, disk, Format{Version: 80, ToDisk: true}},
		{"an old version spares the RDB file", oldRedis, disk, Format{Version: 10}},
		{"so does a filter", Options{EOF: true, Version: 10, NoKeys: true}, disk,
			Format{Version: 80, Upgrade: 81, NoKeys: true}},
		{"a newer version spares a file that keeps its version", valkey9, kept, Format{Version: 80}},
		{"a backup ignores the kept version", Options{EOF: true, SnapshotOnly: true}, kept,
			Format{Version: 11, Upgrade: 80}},
		{"a tool gets the kept version if that fits", Options{}, kept, Format{Version: 10, Upgrade: 80, ToDisk: true}},
	} {
		equal(t, c.name, chooseFormat(&c.options, false, 0, &c.settings), c.want)
	}
}

const (
	known   = "ERR wrong number of arguments for 'x' command"
	unknown = "ERR unknown command 'x'"
)

// identify adds a peer that does not name its version, and returns the version that it is given.
func (r *rig) identify(id PeerID, errors ...string) int {
	r.take()
	r.sync(Request{Peer: id, Options: oldRedis, ID: "?"})
	r.expect(Identify{Peer: id, Addr: replicaAddr, Commands: probeCommands()})
	r.Primary.Identified(id, errors)
	return r.take()[0].(TakeSnapshot).Format.Version
}

func TestUnnamedReplicaIsAsked(t *testing.T) {
	const denied = "NOAUTH Authentication required."
	for name, c := range map[string]struct {
		errors []string
		want   int
	}{
		"Redis 6.2":              {[]string{known, unknown, unknown, unknown, unknown, unknown}, 9},
		"Redis 7.0":              {[]string{known, known, unknown, unknown, unknown, unknown}, 10},
		"Redis 7.2":              {[]string{known, known, known, unknown, unknown, unknown}, 11},
		"Redis 7.4":              {[]string{known, known, known, known, unknown, unknown}, 12},
		"the primary itself":     {[]string{known, known, known, known, known, known}, 10},
		"Valkey 9":               {[]string{known, known, known, known, unknown, known}, 10},
		"a tool":                 {[]string{unknown, unknown, unknown, unknown, unknown, unknown}, 10},
		"a server that is quiet": {[]string{known, denied, denied, denied, denied, denied}, 10},
		"nobody":                 {nil, 10},
	} {
		equal(t, name, newPrimary(t).identify(1, c.errors...), c.want)
	}
}

func TestRedis8IsAsked(t *testing.T) {
	for want, answers := range map[int][][]string{
		12: {redis74, redis62, nil},
		14: {{known, known, known, known, known, unknown}},
	} {
		for _, errors := range answers {
			r := newPrimary(t)
			r.sync(Request{Peer: 1, Options: Options{Addr: replicaAddr, EOF: true, Redis8: true}, ID: "?"})
			r.expect(Identify{Peer: 1, Addr: replicaAddr, Commands: probeCommands()})
			r.Primary.Identified(1, errors)
			r.expect(TakeSnapshot{Format: Format{Version: want, Upgrade: 14}})
		}
	}
}

func TestHangUpDoesNotChangeFormat(t *testing.T) {
	r := newPrimary(t)
	for id := PeerID(1); id < 4; id++ {
		equal(t, "version", r.identify(id), 10)
		r.Primary.SnapshotTaken(Format{Version: 10}, 0)
		r.Primary.Closed(id)
	}
	r.expectLog("Redis 6.2 needs repl-rdb-version 9")
}

var (
	redis62 = []string{known, unknown, unknown, unknown, unknown, unknown}
	redis70 = []string{known, known, unknown, unknown, unknown, unknown}
	redis74 = []string{known, known, known, known, unknown, unknown}
)

// startSync adds a peer that announces no version, takes its snapshot, and returns the chosen RDB version.
func (r *rig) startSync(id PeerID, errors []string) int {
	version := r.identify(id, errors...)
	r.Primary.SnapshotTaken(Format{Version: version}, 0)
	return version
}

func TestLossyVersionComesWithWarning(t *testing.T) {
	for name, c := range map[string]struct {
		errors []string
		warns  bool
	}{"6.2": {redis62, true}, "7.0": {redis70, true}, "no answer": {nil, true}, "7.4": {redis74, false}} {
		r := newPrimary(t)
		r.startSync(1, c.errors)
		warned := slices.ContainsFunc(r.Actions(), func(a Action) bool {
			entry, ok := a.(Log)
			return ok && entry.Level == logs.Warning && strings.Contains(entry.Text, "does not store")
		})
		equal(t, name, warned, c.warns)
	}
}

// Repeated sync failures may mean that the version probe reached another server. They may also have another cause, so
// only some attempts ignore the probe.
func TestProbeIsDoubtedAfterUnfinishedSyncs(t *testing.T) {
	r := newPrimary(t)
	for i, want := range []int{12, 12, 12, 10, 12, 12, 12, 10} {
		id := PeerID(i + 1)
		equal(t, "version", r.startSync(id, redis74), want)
		r.Primary.Closed(id)
	}
	r.expectLog("gets RDB version 10, which does not store")
}

func TestFinishedSyncConfirmsProbe(t *testing.T) {
	r := newPrimary(t)
	for id := PeerID(1); id < 9; id++ {
		equal(t, "version", r.startSync(id, redis74), 12)
		if id%3 == 0 {
			r.Primary.Ack(id, 0, -1)
		}
		r.Primary.Closed(id)
	}
}

func TestProbeIsDoubtedIfDataDoesNotFit(t *testing.T) {
	redis72 := []string{known, known, known, unknown, unknown, unknown}
	for _, c := range []struct {
		errors   []string
		versions []int
	}{
		{redis62, []int{9, 9, 9, 10, 9}},
		{redis72, []int{11, 11, 11, 11, 11}}, // an older version would not help
	} {
		r := newPrimary(t)
		for i, want := range c.versions {
			equal(t, "version", r.identify(PeerID(i+1), c.errors...), want)
			r.Primary.SnapshotImpossible(Format{Version: want}, "it does not fit")
		}
	}
}

func TestReplicaThatLeavesWhileItIsAsked(t *testing.T) {
	r := newPrimary(t)
	r.sync(Request{Peer: 1, Options: oldRedis, ID: "?"})
	r.take()
	r.tickAfter(time.Second)
	r.expect(Reply{Peer: 1, Text: keepAlive})
	r.Primary.Closed(1)
	r.Primary.Identified(1, nil)
	r.expect(Drop{Peer: 1})
}

func TestRefusalIsLoggedOnce(t *testing.T) {
	r := newPrimary(t)
	for id := PeerID(1); id < 4; id++ {
		r.Primary.SnapshotImpossible(Format{Version: r.identify(id)}, "it has\nfields")
		r.expect(Reply{Peer: id, Text: "-NOMASTERLINK Can't SYNC: it has fields\r\n"}, Drop{Peer: id, Flush: true})
	}
	equal(t, "warnings", strings.Count(r.log, "Refusing to synchronize"), 1)
}

func TestMemoryOfRefusalsIsBounded(t *testing.T) {
	r := refusals{}
	for port := range 2*maxRemembered + 1 {
		r.record(Addr{Port: port}, "why")
	}
	equal(t, "bounded", len(r) <= maxRemembered, true)
}
