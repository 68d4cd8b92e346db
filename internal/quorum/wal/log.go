package wal

import (
	"errors"
	"slices"
	"sort"
	"sync"
	"sync/atomic"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"sigrun/internal/sys/vfs"
)

const (
	defaultSegmentSize = 8 << 20
	// DefaultCacheSize is the default of Options.CacheSize, in bytes.
	DefaultCacheSize = 8 << 20
)

// Options configures a log's location and sizes.
type Options struct {
	FS          vfs.FS
	ReadFS      vfs.FS // takes the place of FS in Entries and for a Scrubber, unless it is nil
	Dir         string
	SegmentSize int64 // in bytes; 0 means 8 MB. A segment grows if a single Append needs more.
	CacheSize   int   // bytes of recent entries in memory; 0 means 8 MB
	// Background, unless nil, runs the deletion of obsolete files soon, on any goroutine. It must not block. An error
	// of work does the log no harm. With nil, the writer deletes the files itself.
	Background func(work func() error)
}

// Identity names the group and the member that own a log. The zero value means that there is no log.
type Identity struct {
	Group  string // 40 hex digits
	Member uint64
}

// State is Raft's hard state.
type State struct{ Term, Vote, Commit uint64 }

// Batch is what Raft wants stored in one step.
type Batch struct {
	State   State       // complete, even if it has not changed
	Entries []*pb.Entry // with consecutive indexes
}

// Snapshot describes a snapshot. An Index of 0 means that there is none.
type Snapshot struct {
	Index, Term uint64 // the last log entry that the snapshot replaces
	Offset      uint64 // the feed offset at which the snapshot started
	Meta        []byte // opaque; nobody may change it
	Size        int64  // payload size in bytes
}

// Log is a member's durable state.
//
// Append, Restart, Adopt, Compact, Quarantine and Close belong to the writer, which is one goroutine at a time. Each
// returns when its result is durable and visible, though Options.Background may delete files later. One other goroutine
// may call Upkeep. All other methods are for any goroutine, and never wait for the writer's I/O.
type Log struct {
	Repair Repair

	dir      directory
	readDir  directory // dir, with Options.ReadFS
	mark     mark
	spare    spare
	obsolete obsolete

	// Only the writing goroutine uses these fields.
	unlock  func()
	tail    tail
	buf     []byte // for the records of one write
	damaged bool   // only Quarantine and Close may be called

	lastDraft, lastSnapshot atomic.Uint64 // the highest draft and snapshot file numbers used so far
	full                    atomic.Bool   // the writer's last operation found the disk full

	// mu is never held during I/O. Only the writer changes what it guards, and so reads it without mu. The cache is
	// the exception.
	mu          sync.Mutex
	contents    *contents // a new log gets a new pointer
	snapshot    Snapshot
	cache       cache
	quarantined bool // a log in this directory was once quarantined
}

// Exists reports whether the directory holds a log or part of one, or traces of a quarantined one. It also returns true
// if the directory cannot be read.
func Exists(o Options) bool {
	names, err := directory{o.FS, o.Dir}.names()
	if err != nil {
		return !errors.Is(err, vfs.ErrNotExist)
	}
	return slices.ContainsFunc(names, isLogFile) || slices.ContainsFunc(names, isTrace)
}

// Close syncs the mark, closes the files and releases the lock. It may be called again.
func (l *Log) Close() error {
	if l.unlock == nil {
		return nil
	}
	err := ignoreNoSpace(l.mark.sync())
	err = errors.Join(err, l.closeFiles())
	l.unlock()
	l.unlock = nil
	return err
}

func (l *Log) closeFiles() error {
	l.spare.stop()
	return errors.Join(l.obsolete.deleteAll(), l.mark.close(), l.tail.close())
}

// install replaces the contents and the snapshot that readers see, and empties the cache.
func (l *Log) install(c *contents, s Snapshot) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.contents, l.snapshot = c, s
	l.cache = cache{limit: l.cache.limit, applied: c.state.Commit}
}

// Identity returns the group and the member that own the log.
func (l *Log) Identity() Identity {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.contents.id
}

// Belonged reports whether this server is or ever was in a group: the log has an identity, or an earlier log was
// quarantined.
func (l *Log) Belonged() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.quarantined || l.contents.id != Identity{}
}

// State returns the stored state. Its Commit is at least the snapshot's index, and at most the last index.
func (l *Log) State() State {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.contents.state
}

// Snapshot describes the present snapshot.
func (l *Log) Snapshot() Snapshot {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.snapshot
}

// FirstIndex returns the index of the first entry that has not been compacted. It never fails.
func (l *Log) FirstIndex() (uint64, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.contents.index.base + 1, nil
}

// LastIndex returns the index of the last entry. It never fails.
func (l *Log) LastIndex() (uint64, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.contents.index.last, nil
}

// Term returns the term of entry i, with the errors of raft.Storage. It never reads the disk.
func (l *Log) Term(i uint64) (uint64, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	x := &l.contents.index
	switch {
	case i < x.base:
		return 0, raft.ErrCompacted
	case i > x.last:
		return 0, raft.ErrUnavailable
	}
	return x.term(i), nil
}

// Applied lets the cache drop the entries up to index. It keeps later ones, whatever its size. Open and Restart act
// as if the commit index had been applied.
func (l *Log) Applied(index uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.cache.applied = index
	l.cache.evict()
}

// Growth estimates how many bytes of records lie after the snapshot's index.
func (l *Log) Growth() int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.contents.index.bytesAfter(l.contents.snapshot.index)
}

// SizeAfter estimates how many bytes of records the log has after any index.
func (l *Log) SizeAfter(index uint64) int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	x := &l.contents.index
	return x.bytesAfter(min(max(index, x.base), x.last))
}

// IndexBeforeLast returns the highest index that is followed by at least size bytes of log, or FirstIndex-1 if the log
// is shorter.
func (l *Log) IndexBeforeLast(size int64) uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	x := &l.contents.index
	tooLate := func(n int) bool { return x.bytesAfter(x.base+1+uint64(n)) < size }
	return x.base + uint64(sort.Search(int(x.last-x.base), tooLate))
}

// LowOnSpace reports whether the last attempt to write the log, or to make a spare segment, found the disk full. It is
// also true if the log's files were removed, because such a log cannot grow either.
func (l *Log) LowOnSpace() bool {
	return l.full.Load() || l.spare.full.Load() || l.mark.stuck() || l.FilesRemoved()
}

// FilesRemoved reports whether the log's files were removed or replaced, as far as the last check has found.
// The open ones still take writes, but a restart would not find them.
func (l *Log) FilesRemoved() bool { return l.mark.unlinked.Load() }

// CheckFolder checks whether the log's files were removed or replaced, and updates Log.FilesRemoved. It may wait for
// the disk.
func (l *Log) CheckFolder() { _ = l.mark.checkLinked(l.dir) } // FilesRemoved has the result

// NeedsUpkeep reports whether Upkeep has work to do. It is cheap, and false in an idle log.
func (l *Log) NeedsUpkeep() bool { return l.mark.dirty.Load() || l.spare.missing() || l.FilesRemoved() }

// NeedsSpare reports whether Upkeep should run soon, because the spare segment was used up. It is cheap. Once Upkeep
// has found the disk full it is false, which leaves retries to the periodic calls.
func (l *Log) NeedsSpare() bool {
	return l.spare.missing() && !l.spare.full.Load() && !l.FilesRemoved()
}

// Upkeep syncs the mark and makes a spare segment, as far as needed, and checks that the folder is still there.
// Call it at least once a second while NeedsUpkeep is true, and now and then for that check. A full disk is no error
// here; it shows in LowOnSpace.
func (l *Log) Upkeep() error {
	if err := ignoreNoSpace(l.mark.sync()); err != nil {
		return err
	}
	if l.mark.checkLinked(l.dir) != nil {
		return nil
	}
	return ignoreNoSpace(l.spare.replenish())
}
