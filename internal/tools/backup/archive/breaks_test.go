package archive

import (
	"errors"
	"io"
	"testing"
	"time"

	"sigrun/internal/sys/vfs"
	"sigrun/internal/testkit"
	"sigrun/internal/tools/shared/replstream"
)

// takeFrom stores a backup whose first shard has the keys, the position, the members and the origin of another.
func takeFrom(t *testing.T, s Store, from Shard) *Backup {
	t.Helper()
	b, err := Begin(t.Context(), s, "main", time.Now())
	testkit.NoError(t, errors.Join(err, write(t, b, from.Keys)))
	first := &b.Shards[0]
	first.Position, first.Members, first.Origin = from.Position, from.Members, from.Origin
	first.Slots, b.Shards[1].Slots = [][2]int{{0, 99}}, [][2]int{{100, 16383}}
	testkit.NoError(t, b.Commit(t.Context(), io.Discard))
	return b
}

func at(id string, offset int64) replstream.Position {
	return replstream.Position{ID: id, Offset: offset}
}

// firstCause returns the cause of the oldest break in a store.
func firstCause(t *testing.T, s Store) Cause {
	t.Helper()
	backups, err := List(t.Context(), s)
	testkit.NoError(t, err)
	streams, err := ListStreams(t.Context(), s, "main")
	testkit.NoError(t, err)
	for _, b := range Breaks(t.Context(), backups, Periods(backups, streams)) {
		return b.Cause
	}
	return unbroken
}

func TestBreaksBetweenBackups(t *testing.T) {
	server := Shard{Position: at(idA, 100), Origin: Origin{Run: "1"}}
	members := []string{"a"}
	group := Shard{Position: at(idA, 100), Origin: Origin{Run: "1"}, Members: members}
	branched := func(offset int64) Shard {
		return Shard{Position: at(idB, 500), Origin: Origin{Run: "2", Branch: at(idA, offset)}}
	}
	for name, c := range map[string]struct {
		was, is Shard
		want    Cause
	}{
		"no history":    {Shard{Origin: Origin{Run: "1"}}, Shard{Origin: Origin{Run: "1", BeganEmpty: true}}, unbroken},
		"freed backlog": {server, Shard{Position: at(idB, 0), Origin: Origin{Run: "1"}}, unbroken},
		"other member":  {group, Shard{Position: at(idA, 100), Origin: Origin{Run: "2"}}, unbroken},
		"lagging copy":  {server, Shard{Position: at(idA, 99), Origin: Origin{Run: "2", IsReplica: true}}, unbroken},
		"clean restart": {server, branched(100), unbroken},
		"older release": {Shard{}, Shard{Origin: Origin{Run: "2", BeganEmpty: true}}, unbroken},
		"old file":      {server, branched(99), wentBack},
		"old disks":     {group, Shard{Position: at(idA, 99), Origin: Origin{Run: "2"}}, wentBack},
		"empty restart": {server, Shard{Origin: Origin{Run: "2", BeganEmpty: true}}, startedOver},
		"new group":     {group, Shard{Position: at(idB, 0), Origin: group.Origin, Members: members}, startedOver},
		"unnamed file":  {server, Shard{Origin: Origin{Run: "2"}}, unproven},
		"full sync":     {server, Shard{Position: at(idB, 0), Origin: Origin{Run: "1", IsReplica: true}}, unproven},
	} {
		s := folderIn(vfs.NewMem())
		c.was.Keys, c.is.Keys = 10, 20
		before := takeFrom(t, s, c.was)
		prune(t, takeFrom(t, s, c.is), 1)
		if got := firstCause(t, s); got != c.want {
			t.Errorf("%s: got the cause %q, want %q", name, got, c.want)
		}

		for range 3 {
			prune(t, takeFrom(t, s, c.is), 1)
		}
		left := good(t, s)
		if c.want == unbroken {
			want(t, left, left[len(left)-1])
		} else if len(left) != 3 || left[0].ID != before.ID || firstCause(t, s) != c.want {
			t.Errorf("%s: later backups have left %v, and the cause %q", name, ids(left), firstCause(t, s))
		}
	}
}

func TestDamagedBackupBeforeALossIsReplacedByAnOlderOne(t *testing.T) {
	disk := vfs.NewMem()
	s, old := folderIn(disk), Shard{Keys: 1, Origin: Origin{Run: "1"}}
	takeFrom(t, s, old)
	sound, damaged := takeFrom(t, s, old), takeFrom(t, s, old)
	noise := make([]byte, damaged.Shards[0].Size)
	testkit.NoError(t, vfs.WriteFileAtomic(disk, folder+"/"+damaged.shardPath(0), noise, 0o600))
	newest := takeFrom(t, s, Shard{Keys: 1, Origin: Origin{Run: "2", BeganEmpty: true}})
	prune(t, newest, 1)
	want(t, good(t, s), sound, newest)
}

func TestFailoverMayLoseWhatChangesNoData(t *testing.T) {
	for lost, want := range map[string]Cause{"PING 20;PUBLISH hello sentinel": unbroken, "PING 20;DEL b": wentBack} {
		r := newRecorder(t)
		r.base("")
		r.add(idA, "DEL a;PING 10")
		branch := r.at
		r.add(idA, lost)
		takeFrom(t, r.store, Shard{Keys: 1, Position: at(idB, 500), Origin: Origin{Run: "2", Branch: branch}})
		if got := firstCause(t, r.store); got != want {
			t.Errorf("without %s: got the cause %q, want %q", lost, got, want)
		}
	}
}
