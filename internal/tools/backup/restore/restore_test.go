package restore

import (
	"io"
	"strings"
	"syscall"
	"testing"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/hashslot"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/testkit"
	"sigrun/internal/tools/backup/archive"
	"sigrun/internal/tools/backup/store"
	"sigrun/internal/tools/shared/report"
)

var quiet = Loader{Out: report.Printer{Out: io.Discard, Err: io.Discard, Clock: clock.Real}}

// backupOf returns a backup of one cluster shard, with sound checksums.
func backupOf(t *testing.T, file string) Source {
	s := archive.Store{Store: store.Folder{FS: vfs.NewMem(), Path: "/"}}
	b, err := archive.Begin(t.Context(), s, "main", time.Now())
	testkit.NoError(t, err)
	b.Shards = []archive.Shard{{Databases: 1, Slots: [][2]int{{0, 16383}}}}
	testkit.NoError(t, b.WriteShard(t.Context(), 0, func(w io.Writer) error {
		_, err := io.WriteString(w, file)
		return err
	}))
	return Source{Parts: []*archive.Part{{Period: b.Alone()[0], Slots: *hashslot.All()}}}
}

func TestVerifyLoadsValues(t *testing.T) {
	const head, tail = "REDIS0009\x02\x01k\x02", "\xff\x00\x00\x00\x00\x00\x00\x00\x00" // a set of two
	verify := func(members string) error {
		_, err := quiet.Verify(t.Context(), backupOf(t, head+members+tail))
		return err
	}
	testkit.NoError(t, verify("\x01a\x01b"))
	err := verify("\x01a\x01a")
	if err == nil || !strings.Contains(err.Error(), "cannot load") {
		t.Errorf("a set with a duplicate member: got %v, want a load error", err)
	}
}

func TestFailureLeavesDirectoryAsItWas(t *testing.T) {
	b := backupOf(t, "new")
	old := []string{"appendonly.aof", "dump.rdb", "nodes.conf"}
	for step, reached := 0, true; reached; step++ {
		disk := vfs.NewMem()
		testkit.NoError(t, disk.MkdirAll("/restored", 0o700))
		for _, name := range old {
			testkit.NoError(t, vfs.WriteFileAtomic(disk, "/restored/"+name, []byte("old"), 0o600))
		}
		left := step
		faulty := vfs.NewFaulty(disk, func(vfs.Op) (f vfs.Fault) {
			if left == 0 {
				f.Err = syscall.ENOSPC
			}
			left--
			return f
		})
		d := Directory{FS: faulty, Path: "/restored", Replace: true, Loader: quiet}
		failure := d.Restore(t.Context(), b)
		reached = left < 0

		want, oldFolder := map[string]string{}, ""
		if failure == nil || !reached {
			want["dump.rdb"], oldFolder = "new", "before-restore/"
		}
		for _, name := range old {
			want[oldFolder+name] = "old"
		}
		for name, content := range want {
			if got, _ := vfs.ReadFile(disk, d.join(name)); string(got) != content {
				t.Fatalf("step %d, %v: %s holds %q, want %q", step, failure, name, got, content)
			}
		}
		if entries, _ := disk.List(d.Path); len(entries) != 3 {
			t.Fatalf("step %d, %v: the directory has %v, want 3 entries", step, failure, entries)
		}
	}
}

func TestSnapshotOfAnyNameIsData(t *testing.T) {
	for _, header := range []string{"REDIS0011", "VALKEY080"} {
		disk := vfs.NewMem()
		testkit.NoError(t, vfs.WriteFileAtomic(disk, "/my.db", []byte(header+"old"), 0o600))
		testkit.NoError(t, vfs.WriteFileAtomic(disk, "/redis.env", []byte("REDIS_PORT=6379"), 0o600))
		d := Directory{FS: disk, Path: "/", Loader: quiet}
		if err := d.Restore(t.Context(), backupOf(t, header)); err == nil || !strings.Contains(err.Error(), "(my.db)") {
			t.Fatalf("%s: got %v, want an error naming my.db", header, err)
		}

		d.Replace = true
		testkit.NoError(t, d.Restore(t.Context(), backupOf(t, header)))
		for name, want := range map[string]string{"my.db": "", "dump.rdb": "", "before-restore/my.db": "old"} {
			if got, _ := vfs.ReadFile(disk, "/"+name); string(got) != header+want {
				t.Errorf("%s holds %q, want %q", name, got, header+want)
			}
		}
	}
}
