package wal

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"sigrun/internal/base/rng"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/testkit"
)

// watched is an in-memory disk that calls an optional hook before each operation.
type watched struct {
	vfs.FS
	before func(op vfs.Op)
}

func newWatched() *watched {
	d := &watched{before: func(vfs.Op) {}}
	d.FS = vfs.NewFaulty(vfs.NewMem(), func(op vfs.Op) vfs.Fault {
		d.before(op)
		return vfs.Fault{}
	})
	return d
}

// during lists the operations that f causes.
func (d *watched) during(f func()) string {
	var ops []string
	d.before = func(op vfs.Op) { ops = append(ops, op.Kind.String()+" "+filepath.Base(op.Path)) }
	f()
	return strings.Join(ops, ", ")
}

func TestOnRealFiles(t *testing.T) {
	o := options(vfs.OS(t.TempDir()))
	o.Dir = "quorum"
	if Exists(o) {
		t.Error("Exists = true for a missing directory")
	}
	s := newScript(t, 3, o)
	for range 80 {
		s.step()
	}
	if _, err := Open(o); !errors.Is(err, vfs.ErrLocked) {
		t.Errorf("a second Open = %v, want ErrLocked", err)
	}
	must(t, s.log.Close())
	must(t, s.log.Close())
	names, err := s.log.dir.names()
	must(t, err)
	for _, name := range names {
		if perm := vfs.Perm(o.FS, s.log.dir.path(name)); perm&0o077 != 0 && runtime.GOOS != "windows" {
			t.Errorf("%s has the mode %v, want access for the owner only", name, perm)
		}
	}
}

func TestEmptyLogLeavesNoTrace(t *testing.T) {
	mem := vfs.NewMem()
	l := open(t, mem)
	must(t, l.Upkeep())
	must(t, l.Compact(5))
	if _, err := l.OpenSnapshot(); err == nil || isDamage(err) {
		t.Errorf("OpenSnapshot = %v, want an error other than DamageError", err)
	}
	if l.NeedsUpkeep() || l.Belonged() || l.Growth() != 0 || Exists(options(mem)) {
		t.Error("the log is not empty")
	}
}

func TestFileOperationsOfAppendAndUpkeep(t *testing.T) {
	disk := newWatched()
	l := create(t, options(disk))
	must(t, l.Upkeep())
	batches := []Batch{{State{1, 1, 0}, []*pb.Entry{entry(1, 1, 9), entry(2, 1, 9)}}, {State: State{2, 0, 2}}}
	upkeep := func() { must(t, l.Upkeep()) }
	for _, c := range []struct {
		do          func()
		want        string
		needsUpkeep bool
	}{
		{func() { must(t, l.Append(batches)) }, "write SEGMENT, fdatasync SEGMENT, write mark", true},
		{upkeep, "fdatasync mark, stat mark", false}, // the stat notices a removed folder
		{upkeep, "stat mark", false},
		{func() { must(t, l.Append(batches[1:])) }, "", false},
	} {
		got := strings.ReplaceAll(disk.during(c.do), segmentFiles.name(1), "SEGMENT")
		if got != c.want || l.NeedsUpkeep() != c.needsUpkeep {
			t.Errorf("did %q, want %q; needs upkeep: %v", got, c.want, l.NeedsUpkeep())
		}
	}
}

func TestCacheKeepsWhatIsNotApplied(t *testing.T) {
	disk := newWatched()
	l := create(t, options(disk))
	for i := range uint64(40) {
		must(t, l.Append([]Batch{{State{Term: 1, Commit: 10}, []*pb.Entry{entry(i+1, 1, 100)}}}))
	}
	cachedFrom := func(want uint64) {
		t.Helper()
		for lo := uint64(1); lo <= 40; lo++ {
			ops := disk.during(func() {
				_, err := l.Entries(lo, 41, math.MaxUint64)
				must(t, err)
			})
			if cached := ops == ""; cached != (lo >= want) {
				t.Fatalf("entries from %d cached = %v, want %v", lo, cached, lo >= want)
			}
		}
	}
	cachedFrom(1)
	l.Applied(5)
	cachedFrom(6)
	must(t, l.Close())
	l = open(t, disk)
	cachedFrom(11)
	l.Applied(40)
	cachedFrom(39) // 600 bytes hold two entries
}

func TestLargeSegmentsHaveSparseIndex(t *testing.T) {
	const count, recordSize = 20000, frameSize + entryFieldsSize + 30
	o := Options{FS: vfs.NewMem(), Dir: testDir, SegmentSize: 1 << 20, CacheSize: 1}
	l := create(t, o)
	m := model{id: testID, belonged: true, state: State{Term: 1}}
	for i := range uint64(count) {
		m.entries = append(m.entries, entry(i+1, 1, 30))
	}
	for lo := 0; lo < count; lo += 1000 {
		must(t, l.Append([]Batch{{m.state, m.entries[lo : lo+1000]}}))
	}
	l.Applied(count)
	must(t, m.compare(l))
	if n := len(l.contents.index.spans); n < count*recordSize/spanBytes || n > count*recordSize/spanBytes+3 {
		t.Errorf("the index has %d spans, want %d or up to 3 more", n, count*recordSize/spanBytes)
	}
	for _, index := range []uint64{1, 12345, count} {
		adopt(t, l, index, "")
		must(t, l.Compact(index))
		if got, want := l.Growth(), int64(count-index)*recordSize; got != want {
			t.Errorf("growth after %d is %d, want %d", index, got, want)
		}
	}
	if first, _ := l.FirstIndex(); first != 16001 {
		t.Errorf("the log begins at %d, not with its second segment", first)
	}
}

func TestWireSizeIsTheLibrarys(t *testing.T) {
	for _, size := range []int{0, 1, 127, 128, 16384} {
		entries := []*pb.Entry{entry(1, 1<<size%64, size), entry(2, math.MaxUint64, size)}
		oracle := raft.NewMemoryStorage()
		must(t, oracle.Append(entries))
		total := wireSize(entries[0]) + wireSize(entries[1])
		fitting, _ := oracle.Entries(1, 3, total)
		tight, _ := oracle.Entries(1, 3, total-1)
		if len(fitting) != 2 || len(tight) != 1 {
			t.Errorf("%d bytes of data: wireSize fits %d entries, one byte less %d, want 2 and 1",
				size, len(fitting), len(tight))
		}
	}
}

func TestQuarantineKeepsOneCopy(t *testing.T) {
	mem, _, names := sample(t)
	l := open(t, mem)
	for _, want := range [][]string{names, {markName, segmentFiles.name(1)}} {
		must(t, l.Quarantine())
		got, err := directory{mem, l.dir.path(damagedName)}.names()
		if fmt.Sprint(got) != fmt.Sprint(want) || err != nil || l.NeedsUpkeep() {
			t.Errorf("the copy has %v, want %v: %v", got, want, err)
		}
		must(t, l.Restart(testID, State{}, nil))
	}
	must(t, l.Quarantine())
	for _, name := range []string{"damaged/mark", "damaged/" + segmentFiles.name(1), "damaged"} {
		must(t, mem.Remove(l.dir.path(name)))
	}
	recovered(t, "without the copy", mem.Clone(), model{belonged: true})
}

// After Quarantine, the numbers of the segments begin again.
func TestLateDeletionSparesTheNextLog(t *testing.T) {
	mem := vfs.NewMem()
	var pending []func() error
	o := options(mem)
	o.Background = func(work func() error) { pending = append(pending, work) }
	l := create(t, o)
	must(t, l.Restart(testID, State{}, nil))
	if len(pending) != 1 {
		t.Fatalf("%d deletions are pending, want 1", len(pending))
	}
	must(t, l.Quarantine())
	must(t, l.Restart(testID, State{}, nil))
	must(t, pending[0]())
	readFile(t, mem, segmentFiles.name(1))
}

func TestOpenSnapshotOutlivesItsReplacement(t *testing.T) {
	mem, _, _ := sample(t)
	l := open(t, mem)
	if !bytes.HasPrefix(readFile(t, mem, snapshotFiles.name(1)), []byte("the payload")) {
		t.Error("the file does not begin with the payload")
	}
	f, err := l.OpenSnapshot()
	must(t, err)
	adopt(t, l, 17, "a later one")
	if b, err := io.ReadAll(f.Payload()); string(b) != "the payload" || err != nil {
		t.Errorf("read %q, %v, want %q", b, err, "the payload")
	}
}

// Each case changes the log just before a reader opens its first file.
func TestWriterOvertakesReader(t *testing.T) {
	replacement := []*pb.Entry{entry(2, 2, 5), entry(3, 2, 5), entry(4, 2, 5)}
	for what, c := range map[string]struct {
		change func(l *Log)
		want   []*pb.Entry
		err    error
	}{
		"restart": {change: func(l *Log) { must(t, l.Restart(testID, State{}, nil)) }, err: raft.ErrCompacted},
		"compact": {change: func(l *Log) {
			adopt(t, l, 4, "")
			must(t, l.Compact(4))
		}, err: raft.ErrCompacted},
		"replace": {
			change: func(l *Log) { must(t, l.Append([]Batch{{State{Term: 2}, replacement}})) },
			want:   append([]*pb.Entry{entry(1, 1, 350)}, replacement...),
		},
	} {
		disk := newWatched()
		l := create(t, options(disk))
		for i := range uint64(4) {
			must(t, l.Append([]Batch{{State{Term: 1}, []*pb.Entry{entry(i+1, 1, 350)}}}))
		}
		l.Applied(4)
		disk.before = func(vfs.Op) {
			disk.before = func(vfs.Op) {}
			c.change(l)
		}
		if got, err := l.Entries(1, 5, math.MaxUint64); err != c.err || !sameEntries(got, c.want) {
			t.Errorf("%s: Entries = %v, %v, want %v, %v", what, got, err, c.want, c.err)
		}
	}
}

// A reader that waited for the writer's I/O would deadlock here.
func TestReadersDoNotWaitForTheDisk(t *testing.T) {
	disk := newWatched()
	s := newScript(t, 2, options(disk))
	disk.before = func(op vfs.Op) {
		if l := s.log; l != nil && op.Mutates() && s.doing != "reopen" {
			_, err := identify(l, s.possible())
			must(t, err)
			_, _, _, _ = l.Growth(), l.LowOnSpace(), l.NeedsUpkeep(), l.NeedsSpare()
		}
	}
	for range 300 {
		s.step()
	}
}

// Append would deadlock here if it waited for the mark file's sync. It must write neither slot, or a power cut could
// tear both.
func TestAppendDuringSyncOfMark(t *testing.T) {
	disk := newWatched()
	l := create(t, options(disk))
	appendEach(t, l, 1, 2, 10)
	disk.before = func(vfs.Op) {
		if ops := disk.during(func() { appendEach(t, l, 2, 3, 10) }); strings.Contains(ops, markName) {
			t.Errorf("Append did %s, want no access to the mark file", ops)
		}
	}
	must(t, l.Upkeep())
	if marked, _, err := readMark(l.dir); marked != l.contents.extent(l.tail.end) || err != nil || !l.NeedsUpkeep() {
		t.Errorf("readMark = %v, %v, want %v and NeedsUpkeep", marked, err, l.contents.extent(l.tail.end))
	}
}

func TestSyncedSlotOfMarkIsLeftAlone(t *testing.T) {
	mem := vfs.NewMem()
	l := create(t, options(mem))
	for i := uint64(1); i < 20; i += 2 {
		synced := appendSlot(nil, l.contents.extent(l.tail.end))
		appendEach(t, l, i, i+2, 10)
		if !bytes.Contains(readFile(t, mem, markName), synced) {
			t.Fatalf("entry %d overwrote the synced slot", i)
		}
		must(t, l.Upkeep())
		if i%3 == 0 {
			mem = mem.Clone()
			l = open(t, mem)
		}
	}
}

// readSomething checks a random part of a log whose entries have 60 bytes, and whose payloads are their index.
func readSomething(l *Log, chance *rng.Source) error {
	first, _ := l.FirstIndex()
	last, _ := l.LastIndex()
	lo := first + chance.Uint64n(last+2-first)
	entries, err := l.Entries(lo, last+1, 2000)
	if err != nil && err != raft.ErrCompacted {
		return err
	}
	for n, e := range entries {
		if !sameEntries(entries[n:n+1], []*pb.Entry{entry(lo+uint64(n), 1, 60)}) {
			return fmt.Errorf("entry %d is %v", lo+uint64(n), e)
		}
	}
	l.Applied(last)
	f, err := l.OpenSnapshot()
	if err != nil {
		return err
	}
	defer f.Close()
	if b, err := io.ReadAll(f.Payload()); err != nil || string(b) != fmt.Sprint(f.Index) {
		return fmt.Errorf("the snapshot at %d has %q: %w", f.Index, b, err)
	}
	return nil
}

func TestConcurrentUse(t *testing.T) {
	mem := vfs.NewMem()
	l := create(t, options(mem))
	appendEach(t, l, 1, 2, 60)
	adopt(t, l, 1, "1")
	var done atomic.Bool
	var others sync.WaitGroup
	stop := sync.OnceFunc(func() {
		done.Store(true)
		others.Wait()
	})
	defer stop()
	a, b := rng.New(1), rng.New(2)
	for _, work := range []func() error{
		l.Upkeep, func() error { return readSomething(l, a) }, func() error { return readSomething(l, b) },
	} {
		others.Go(func() {
			for !done.Load() && !t.Failed() {
				if err := work(); err != nil {
					t.Error(err)
				}
				runtime.Gosched()
			}
		})
	}
	next := uint64(2)
	for range testkit.Cases(200, 2000) {
		appendEach(t, l, next, next+20, 60)
		next += 20
		adopt(t, l, next-10, fmt.Sprint(next-10))
		must(t, l.Compact(next))
	}
	stop()
	if last, _ := open(t, mem.TornClone(a)).LastIndex(); last != next-1 {
		t.Errorf("the log ends at %d, want %d", last, next-1)
	}
}

func TestMisuseIsABug(t *testing.T) {
	appendOne := func(i uint64) func(l *Log) error {
		return func(l *Log) error { return l.Append([]Batch{{l.State(), []*pb.Entry{entry(i, 2, 0)}}}) }
	}
	adoptAt := func(index, term uint64) func(l *Log) error {
		return func(l *Log) error {
			s, err := stage(l, Snapshot{Index: index, Term: term}, nil)
			must(t, err)
			return l.Adopt(s)
		}
	}
	for what, misuse := range map[string]func(l *Log) error{
		"a gap":                  appendOne(27),
		"a committed entry":      appendOne(24),
		"an older snapshot":      adoptAt(16, 1),
		"a snapshot of the next": adoptAt(26, 2),
		"another term":           adoptAt(25, 1),
		"no identity":            func(l *Log) error { return l.Restart(Identity{}, State{}, nil) },
	} {
		mem, m, _ := sample(t)
		func() {
			defer func() {
				if r := recover(); !strings.HasPrefix(fmt.Sprint(r), "BUG:") {
					t.Errorf("%s: recovered %v, want a BUG panic", what, r)
				}
			}()
			_ = misuse(open(t, mem))
		}()
		recovered(t, what, mem.Clone(), m)
	}
}

// unsynced is a file system whose files ignore Sync.
type unsynced struct{ vfs.FS }

type unsyncedFile struct{ vfs.File }

func (u unsynced) OpenFile(path string, flag vfs.Flag, perm fs.FileMode) (vfs.File, error) {
	f, err := u.FS.OpenFile(path, flag, perm)
	return unsyncedFile{f}, err
}

func (unsyncedFile) Sync() error { return nil }

func BenchmarkAppend(b *testing.B) {
	for _, size := range []int{100, 64 << 10} {
		b.Run(fmt.Sprint(size, "/synced"), func(b *testing.B) { benchmarkAppend(b, vfs.OS(b.TempDir()), size) })
		b.Run(fmt.Sprint(size, "/unsynced"), func(b *testing.B) {
			benchmarkAppend(b, unsynced{vfs.OS(b.TempDir())}, size)
		})
	}
}

// benchmarkAppend includes the making of spare segments. The two allocations of each round are the entry's.
func benchmarkAppend(b *testing.B, fsys vfs.FS, size int) {
	l := create(b, Options{FS: fsys, Dir: "quorum"})
	defer l.Close()
	term, data := new(uint64(1)), make([]byte, size)
	batches := []Batch{{Entries: make([]*pb.Entry, 1)}}
	b.SetBytes(int64(size))
	b.ReportAllocs()
	for i := uint64(1); b.Loop(); i++ {
		batches[0].State = State{Term: 1, Commit: i - 1}
		batches[0].Entries[0] = &pb.Entry{Index: new(i), Term: term, Data: data}
		if err := l.Append(batches); err != nil {
			b.Fatal(err)
		}
		l.Applied(i - 1)
	}
}
