package backup

import (
	"io"
	"strings"
	"testing"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/testkit"
	"sigrun/internal/tools/backup/archive"
	"sigrun/internal/tools/backup/store"
	"sigrun/internal/tools/shared/report"
)

// addEmpty adds the backup of an empty server, and returns its ID.
func addEmpty(t *testing.T, s store.Store, at time.Time) string {
	b, err := archive.Begin(t.Context(), archive.Store{Store: s}, "main", at)
	testkit.NoError(t, err)
	b.Shards = []archive.Shard{{Databases: 1}}
	testkit.NoError(t, b.WriteShard(t.Context(), 0, func(w io.Writer) error {
		_, err := io.WriteString(w, "REDIS0009\xff\x00\x00\x00\x00\x00\x00\x00\x00")
		return err
	}))
	testkit.NoError(t, b.Commit(t.Context(), io.Discard))
	return b.ID
}

func TestBackupOfAnotherUser(t *testing.T) {
	disk, now := vfs.NewMem(), time.Now()
	foreign := addEmpty(t, store.Folder{FS: disk, Path: "/"}, now)
	var out strings.Builder
	s := Selection{Out: report.Printer{Out: &out, Err: &out, Clock: clock.Real}}
	s.Store.Store = store.Folder{Path: "/", FS: vfs.NewFaulty(disk, func(op vfs.Op) (f vfs.Fault) {
		if op.Kind == vfs.OpList && strings.Contains(op.Path, foreign) {
			f.Err = vfs.ErrPermission
		}
		return f
	})}
	if s.VerifyAll(t.Context(), Point{}) == nil {
		t.Error("VerifyAll succeeded without verifying any backup")
	}

	own := addEmpty(t, s.Store, now.Add(-time.Hour))
	err := s.VerifyAll(t.Context(), Point{})
	if err == nil || !strings.Contains(err.Error(), foreign) || !strings.Contains(out.String(), own+" is good") {
		t.Errorf("got %v after %q, want only %s to fail", err, &out, foreign)
	}
	if err := s.Verify(t.Context(), Point{}); err == nil || !strings.Contains(err.Error(), foreign+" is not readable") {
		t.Errorf("an older backup must not stand in for the newest: got %v", err)
	}
}
