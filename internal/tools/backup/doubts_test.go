package backup

import (
	"io"
	"strings"
	"testing"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/hashslot"
	"sigrun/internal/repl"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/testkit"
	"sigrun/internal/tools/backup/archive"
	"sigrun/internal/tools/backup/store"
	"sigrun/internal/tools/shared/replstream"
	"sigrun/internal/tools/shared/report"
)

func TestSelectionOfSlotsDoesNotHideAStaleArchive(t *testing.T) {
	s := Selection{Out: report.Printer{Out: io.Discard, Err: io.Discard, Clock: clock.Real}}
	s.Store.Store = store.Folder{FS: vfs.NewMem(), Path: "/"}
	now := time.Now()
	addEmpty(t, s.Store, now.Add(-time.Hour))

	// The stream of another shard shows that the cluster has kept running.
	id, content := strings.Repeat("a", 40), []byte(repl.Timestamp(now.UnixMilli()))
	segment := &archive.Segment{
		Start: replstream.Position{ID: id}, End: replstream.Position{ID: id, Offset: int64(len(content))},
		Previous: id, First: now.UnixMilli(), Last: now.UnixMilli(),
	}
	testkit.NoError(t, archive.NewStream(s.Store, "main", 2, now).Put(t.Context(), segment, segment.Encode(content)))

	for name, r := range map[string]Request{"all": {}, "--shard": {Shard: 1}, "--slots": {Slots: hashslot.All()}} {
		// The whole cluster may have gone down at once.
		testkit.NoError(t, s.Store.PutHead(t.Context(), "main", 1, archive.Head{LostAt: now.UnixMilli()}))
		if _, err := s.plan(t.Context(), r); err != nil {
			t.Errorf("%s, if no shard went on: %v", name, err)
		}
		testkit.NoError(t, s.Store.PutHead(t.Context(), "main", 1, archive.Head{LostAt: now.UnixMilli() - 1}))
		if _, err := s.plan(t.Context(), r); err == nil || !strings.Contains(err.Error(), "while others went on") {
			t.Errorf("%s: got %v, want a refusal", name, err)
		}
		r.Latest = true
		if _, err := s.plan(t.Context(), r); err != nil {
			t.Errorf("%s with --until latest: %v", name, err)
		}
	}
}
