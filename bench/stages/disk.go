package stages

import (
	"io"
	"slices"
	"strings"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"sigrun/bench/rig"
	"sigrun/internal/base/clock"
	"sigrun/internal/quorum"
	"sigrun/internal/quorum/wal"
	"sigrun/internal/storage/aof"
	"sigrun/internal/storage/feed"
	"sigrun/internal/sys/logs"
	"sigrun/internal/sys/vfs"
	"sigrun/test/harness"
)

// AOF measures the writer with appendfsync everysec, beside plain writes of the same bytes. Both end with a sync, since
// the disk has to take the bytes at some time.
func AOF(l Load) Cost {
	f := feed.New(0)
	config := aof.Config{FS: vfs.OS(l.Dir), Dir: "aof", Name: "aof", Logf: func(logs.Level, string, ...any) {}}
	w := aof.NewWriter(aof.Options{Config: config, Feed: f, Clock: clock.Real}, &aof.Manifest{})
	harness.Must(w.Start(aof.LoadResult{}, false, func(io.Writer) error { return nil }))
	effects, ticks := l.sets(tickWrites), l.Count/tickWrites+1
	var took time.Duration
	for range ticks {
		end := f.Append(0, effects)
		took += timed(func() { w.Flush(end) })
	}
	took += timed(func() { harness.Must(w.Close()) })
	writes := float64(ticks * tickWrites)
	return Cost{float64(took) / writes, float64(l.plainWrites(effects, ticks, ticks)) / writes}
}

// RaftLog measures a member's log with full entries, beside plain writes of the same bytes with a sync after each.
func RaftLog(l Load) Cost {
	log := rig.Checked(wal.Open(wal.Options{FS: vfs.OS(l.Dir), Dir: "quorum"}))
	defer log.Close()
	harness.Must(log.Restart(wal.Identity{Group: strings.Repeat("0", 40), Member: 1}, wal.State{}, nil))
	perEntry := quorum.DefaultEntrySize / len(l.sets(1))
	effects, entries := l.sets(perEntry), l.Count/perEntry+1

	var upkeep *rig.Job // a member makes the next segment on another goroutine too
	took := timed(func() {
		for i := range uint64(entries) {
			entry := &pb.Entry{Index: new(i + 1), Term: new(uint64(1)), Data: slices.Clone(effects)}
			harness.Must(log.Append([]wal.Batch{{State: wal.State{Term: 1, Commit: i}, Entries: []*pb.Entry{entry}}}))
			log.Applied(i)
			if upkeep == nil || log.NeedsSpare() && upkeep.Ended() {
				upkeep = rig.InBackground(func() { harness.Must(log.Upkeep()) })
			}
		}
	})
	upkeep.Wait()
	writes := float64(entries * perEntry)
	return Cost{float64(took) / writes, float64(l.plainWrites(effects, entries, 1)) / writes}
}

// plainWrites returns the time to append b to a new file n times, with a sync after each perSync of them.
func (l Load) plainWrites(b []byte, n, perSync int) time.Duration {
	f := rig.Checked(vfs.Create(vfs.OS(l.Dir), "plain", 0o644))
	defer f.Close()
	return timed(func() {
		for i := range n {
			rig.Checked(f.Write(b))
			if (i+1)%perSync == 0 {
				harness.Must(f.Sync())
			}
		}
	})
}

func timed(f func()) time.Duration {
	began := time.Now()
	f()
	return time.Since(began)
}
