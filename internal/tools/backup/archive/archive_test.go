package archive

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"sigrun/internal/base/rng"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/testkit"
	"sigrun/internal/tools/backup/store"
)

const content = "stands for an RDB file"

const folder = "/backups"

func folderIn(fs vfs.FS) Store { return Store{Store: store.Folder{FS: fs, Path: folder}} }

func onDisk(path string) Store { return Store{Store: store.Folder{FS: vfs.OS(""), Path: path}} }

// write stores two shards without a manifest.
func write(t *testing.T, b *Backup, keys int64) error {
	b.Shards = []Shard{{Keys: keys, Databases: 1}, {Databases: 1}}
	fill := func(w io.Writer) error {
		_, err := io.WriteString(w, content)
		return err
	}
	return errors.Join(b.WriteShard(t.Context(), 0, fill), b.WriteShard(t.Context(), 1, fill))
}

func tryTake(t *testing.T, s Store, name string, now time.Time, keys int64) (*Backup, error) {
	b, err := Begin(t.Context(), s, name, now)
	if err != nil {
		return nil, err
	}
	if err = write(t, b, keys); err == nil {
		err = b.Commit(t.Context(), io.Discard)
	}
	if err != nil {
		b.Abort(t.Context())
	}
	return b, err
}

func take(t *testing.T, s Store, keys int64) *Backup {
	t.Helper()
	b, err := tryTake(t, s, "main", time.Now(), keys)
	testkit.NoError(t, err)
	return b
}

func prune(t *testing.T, b *Backup, keep int) Pruned {
	t.Helper()
	p, err := b.Prune(t.Context(), keep, 0, io.Discard)
	testkit.NoError(t, err)
	return p
}

func TestExtraBackupsDoNotShortenTheSpan(t *testing.T) {
	s, now := onDisk(t.TempDir()), time.Now()
	var newest *Backup
	for _, age := range []time.Duration{73, 49, 25, 3, 2, 1, 0} {
		var err error
		newest, err = tryTake(t, s, "main", now.Add(-age*time.Hour), 1)
		testkit.NoError(t, err)
	}
	p, err := newest.Prune(t.Context(), 3, 48*time.Hour, io.Discard)
	if err != nil || len(p.Removed) != 1 || now.Sub(p.Removed[0].Time) < 72*time.Hour {
		t.Errorf("Prune removed %v, error %v, want one backup at least 72h old", p.Removed, err)
	}
}

// good returns the backups whose data comes back.
func good(t *testing.T, s Store) []*Backup {
	t.Helper()
	all, err := List(t.Context(), s)
	testkit.NoError(t, err)
	return slices.DeleteFunc(all, func(b *Backup) bool {
		var got strings.Builder
		for i := range b.Shards {
			if b.Extract(t.Context(), i, &got) != nil {
				return true
			}
		}
		return got.String() != content+content
	})
}

func ids(backups []*Backup) (ids []string) {
	for _, b := range backups {
		ids = append(ids, b.ID)
	}
	return ids
}

func want(t *testing.T, got []*Backup, backups ...*Backup) {
	t.Helper()
	if !slices.Equal(ids(got), ids(backups)) {
		t.Fatalf("got %v, want %v", ids(got), ids(backups))
	}
}

func TestFailureOrCrashAtEachStep(t *testing.T) {
	chance := rng.New(1)
	for step, reached := 0, true; reached; step++ {
		disk := vfs.NewMem()
		take(t, folderIn(disk), 1)
		outcomes := []vfs.FS{disk}
		left := step
		faulty := vfs.NewFaulty(disk, func(vfs.Op) vfs.Fault {
			left--
			if left != -1 {
				return vfs.Fault{}
			}
			for range 5 {
				outcomes = append(outcomes, disk.CrashClone(chance))
			}
			return vfs.Fault{Err: syscall.ENOSPC}
		})
		if b, err := tryTake(t, folderIn(faulty), "main", time.Now(), 1); err == nil {
			_, _ = b.Prune(t.Context(), 1, 0, io.Discard)
			if !slices.Contains(ids(good(t, folderIn(disk.CrashClone(chance)))), b.ID) {
				t.Fatalf("step %d: a committed backup is not durable", step)
			}
		}
		reached = left < 0

		for _, fs := range outcomes {
			listed, err := List(t.Context(), folderIn(fs))
			testkit.NoError(t, err)
			listed = slices.DeleteFunc(listed, func(b *Backup) bool { return b.Problem == ErrUnfinished })
			want(t, good(t, folderIn(fs)), listed...)
			if len(listed) == 0 {
				t.Fatalf("step %d: no backup is left", step)
			}
		}
	}
}

func TestDamageDisplacesNothing(t *testing.T) {
	disk := vfs.NewMem()
	s := folderIn(disk)
	oldest, victim, newest := take(t, s, 1), take(t, s, 1), take(t, s, 1)
	for _, name := range []string{victim.shardPath(1), victim.manifestPath()} {
		path := filepath.Join(folder, name)
		sound, err := vfs.ReadFile(disk, path)
		testkit.NoError(t, err)
		for i := range len(sound) - 1 { // a manifest can do without its last line end
			flipped := bytes.Clone(sound)
			flipped[i] ^= 1
			for _, damaged := range [][]byte{flipped, sound[:i]} {
				testkit.NoError(t, vfs.WriteFileAtomic(disk, path, damaged, 0o600))
				want(t, prune(t, newest, 2).Removed)
			}
		}
		testkit.NoError(t, vfs.WriteFileAtomic(disk, path, sound, 0o600))
	}
	want(t, prune(t, newest, 2).Removed, oldest)
}

func TestKeepIgnoresClocksAndOtherSources(t *testing.T) {
	s := folderIn(vfs.NewMem())
	other, err := tryTake(t, s, "other", time.Now(), 1)
	testkit.NoError(t, err)
	for _, years := range []int{0, 10, -20, 0} {
		b, err := tryTake(t, s, "main", time.Now().AddDate(years, 0, 0), 1)
		testkit.NoError(t, err)
		prune(t, b, 1)
		want(t, good(t, s), b, other)
	}
}

func TestRunsAtOnceLeaveABackup(t *testing.T) {
	for range 20 {
		s := folderIn(vfs.NewMem())
		var runs sync.WaitGroup
		for range 3 {
			b, err := Begin(t.Context(), s, "main", time.Unix(1e9, 0))
			testkit.NoError(t, err)
			runs.Go(func() {
				err := errors.Join(write(t, b, 1), b.Commit(t.Context(), io.Discard))
				if _, pruning := b.Prune(t.Context(), 1, 0, io.Discard); err != nil || pruning != nil {
					t.Errorf("writing the backup: %v; pruning: %v; want no errors", err, pruning)
				}
			})
		}
		runs.Wait()
		if left := good(t, s); len(left) != 1 {
			t.Fatalf("remaining backups = %v, want exactly one", ids(left))
		}
	}
}

// A run stands still before each of its file operations in turn, while another run commits its backup and prunes.
func TestRunOvertakenAtEachStep(t *testing.T) {
	finish := func(b *Backup) error {
		if err := errors.Join(write(t, b, 1), b.Commit(t.Context(), io.Discard)); err != nil {
			return err
		}
		_, err := b.Prune(t.Context(), 1, 0, io.Discard)
		return err
	}
	began := time.Unix(1e9, 0)
	for _, lead := range []time.Duration{-time.Second, time.Second} {
		for step, reached := 0, true; reached; step++ {
			disk := vfs.NewMem()
			take(t, folderIn(disk), 1)
			fast, err := Begin(t.Context(), folderIn(disk), "main", began.Add(lead))
			testkit.NoError(t, err)
			slow, err := Begin(t.Context(), folderIn(disk), "main", began)
			testkit.NoError(t, err)

			left := step
			slow.store = folderIn(vfs.NewFaulty(disk, func(vfs.Op) vfs.Fault {
				if left == 0 {
					testkit.NoError(t, finish(fast))
				}
				left--
				return vfs.Fault{}
			}))
			if err := finish(slow); err != nil {
				t.Fatalf("overtaken at step %d: %v", step, err)
			}
			reached = left < 0

			newest := slow
			if reached && lead > 0 {
				newest = fast
			}
			want(t, good(t, folderIn(disk)), newest)
		}
	}
}

func TestPruneRemovesOnlyAbandonedFiles(t *testing.T) {
	s := store.Folder{FS: vfs.OS(""), Path: t.TempDir()}
	now, past := time.Now(), time.Now().Add(-2*abandonedAfter)
	dead := newID(past)
	files := []struct {
		name     string
		modified time.Time
		stays    bool
	}{
		{dead + "/shard-1.rdb.zst", past, false},
		{dead + "/shard-2.rdb.zst.partial", past, false},
		{dead + "/shard-1.rdb.zst.copy", past, true},
		{"mine/shard-1.rdb.zst", past, true},
		{"dump.rdb", past, true},
		{newID(past) + "/manifest.json", past, true}, // written by a later release
		{newID(past) + "/shard-1.rdb.zst.partial", now, true},
		{newID(now) + "/shard-1.rdb.zst.partial", past, true},
	}
	for _, f := range files {
		path := filepath.Join(s.Path, f.name)
		testkit.NoError(t, os.MkdirAll(filepath.Dir(path), 0o700))
		testkit.NoError(t, os.WriteFile(path, []byte(`{"format":99}`), 0o600))
		testkit.NoError(t, os.Chtimes(path, f.modified, f.modified))
	}
	prune(t, take(t, Store{Store: s}, 1), 1)
	for _, f := range files {
		if vfs.Exists(s.FS, filepath.Join(s.Path, f.name)) != f.stays {
			t.Errorf("%s exists after pruning = %t, want %t", f.name, !f.stays, f.stays)
		}
	}
}

// A backup owned by another user, such as root, must not block new backups or pruning.
func TestBackupOfAnotherUserStopsNothing(t *testing.T) {
	for _, denied := range []vfs.OpKind{vfs.OpList, vfs.OpOpen, vfs.OpRemove} {
		disk := vfs.NewMem()
		take(t, folderIn(disk), 1)
		foreign := take(t, folderIn(disk), 1)
		s := folderIn(vfs.NewFaulty(disk, func(op vfs.Op) (f vfs.Fault) {
			if op.Kind == denied && strings.Contains(op.Path, foreign.ID) {
				f.Err = vfs.ErrPermission
			}
			return f
		}))
		newest := take(t, s, 1)
		prune(t, newest, 1)
		left := ids(good(t, folderIn(disk)))
		if len(left) != 2 || !slices.Contains(left, foreign.ID) || !slices.Contains(left, newest.ID) {
			t.Errorf("%v denied: remaining backups = %v, want %s and %s", denied, left, foreign.ID, newest.ID)
		}
	}
}

func TestEmptiedSourceKeepsItsLastFullBackup(t *testing.T) {
	s := folderIn(vfs.NewMem())
	add := func(keys int64) *Backup { return takeFrom(t, s, Shard{Keys: keys}) }
	add(1000)
	full, empty := add(990), add(0)
	prune(t, empty, 1)
	for range 2 {
		b := add(0)
		want(t, prune(t, b, 1).Spared, full, empty)
		want(t, good(t, s), full, empty, b)
	}
	refilled := add(1)
	prune(t, refilled, 1)
	want(t, good(t, s), refilled)
}
