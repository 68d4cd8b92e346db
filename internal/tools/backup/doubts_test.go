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

func TestArchiveMayEndEarlyOnlyIfItsShardWasDown(t *testing.T) {
	at := func(d time.Duration) int64 { return d.Milliseconds() }
	for _, c := range []struct {
		end, downSince, segmentTime time.Duration
		isComplete                  bool
	}{
		{end: time.Hour - 10*time.Second, isComplete: true},
		{end: time.Minute},
		{end: 55 * time.Minute, segmentTime: 5 * time.Minute, isComplete: true},
		{end: 50 * time.Minute, segmentTime: 5 * time.Minute},
		{end: time.Minute, downSince: time.Minute + 3*time.Second, isComplete: true},
		{end: time.Minute, downSince: 30 * time.Minute},
	} {
		coordinator := &archive.ShardState{DownSince: map[int]int64{2: at(c.downSince)}}
		coordinator.Owner, coordinator.Time = 1, at(time.Hour)
		p := plan{states: []*archive.ShardState{coordinator},
			parts: []*archive.Part{&coordinator.Part, {Owner: 2, Time: at(c.end)}}}
		p.history.streams = []*archive.Stream{{Segments: []*archive.Segment{{Last: coordinator.Time}}}}
		p.history.backups = []*archive.Backup{{Manifest: archive.Manifest{SegmentTime: at(c.segmentTime)}}}
		if err := p.checkEnds(); (err == nil) != c.isComplete {
			t.Errorf("%+v: checkEnds = %v, want success: %v", c, err, c.isComplete)
		}
	}
}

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
		if _, err := s.plan(t.Context(), r); err == nil || !strings.Contains(err.Error(), "was running until") {
			t.Errorf("%s: got %v, want a refusal", name, err)
		}
		r.Latest = true
		if _, err := s.plan(t.Context(), r); err != nil {
			t.Errorf("%s with --until latest: %v", name, err)
		}
	}
}
