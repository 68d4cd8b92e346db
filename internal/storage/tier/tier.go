// Package tier stores byte strings in a file on a local SSD. It knows nothing about keys: Write returns a Handle for
// each value, and the caller keeps track of the handles.
//
// The file is a log (Rosenblum and Ousterhout, "The Design and Implementation of a Log-Structured File System", 1992).
// It is divided into segments. Writes append entries to an open segment, and a table in memory maps each handle to the
// location of its entry. Cleaning moves the live entries out of the emptiest segment and updates only that table, so
// handles stay valid.
//
//	table.go   handles, locations and segments
//	entry.go   the on-disk format of an entry
//	write.go   appending entries
//	clean.go   cleaning segments, and growing and shrinking the file
//	fetch.go   reading single values, for callers that must not wait
//	scan.go    reading many values in file order
//	disk.go    timeouts, so that a hung disk blocks nobody forever
//	resume.go  keeping the file across a planned restart
//
// The file is scratch space. It is never synced while it is in use, and nothing recovers it after a crash.
package tier

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/rng"
	"sigrun/internal/sys/vfs"
)

// Handle identifies a stored value, which is immutable. A handle is valid until Delete, or longer if it has been
// retained. The zero Handle refers to no value.
type Handle struct {
	ID     uint32
	Length uint32 // value length in bytes
}

// Errors that a Store returns, besides those from the operating system.
var (
	ErrFull    = errors.New("the file has reached its maximum size")
	ErrDamaged = errors.New("the disk has returned wrong bytes")
	ErrTimeout = errors.New("the disk does not answer")
)

// The files in the folder of a tier.
const (
	FileName = "sigrun.tier"
	lockName = "sigrun.tier.lock"
)

// SegmentSize is the usual size of a segment, in bytes.
const SegmentSize = 8 << 20

// Options of a Store. The functions may be nil. Any goroutine may call them, and they must not block.
type Options struct {
	FS  vfs.FS
	Dir string
	// SegmentSize lets tests use smaller segments. It is a power of two from 64 KB up to the default, 8 MB.
	SegmentSize int
	// TableGrew and ReadsGrew report by how many bytes the memory for handles, or for values that were read, has grown
	// or shrunk.
	TableGrew, ReadsGrew func(bytes int64)
	// ReadTook receives the duration of each successful read for a Batch.
	ReadTook func(elapsed time.Duration)
	// Counted reports that the Store has n more values of that length, or fewer if n is negative.
	Counted func(length int64, n int)
	// Affordable lowers Limits.ReadMemory while the process has less to spare.
	Affordable func(wanted int64) int64
}

// Limits are the settings of a Store that can change.
type Limits struct {
	MaxSize    int64         // maximum file size in bytes
	Percent    int64         // unless 0, the Store sets MaxSize itself: see FollowFreeSpace and Extend
	ReadMemory int64         // new Batches queue while started ones hold this many bytes
	Timeout    time.Duration // time limit for one disk operation
}

// Stats holds the counters of a Store. They may be read at any time.
type Stats struct {
	Values    atomic.Int64 // values stored and not deleted
	LiveBytes atomic.Int64 // file space used by the stored values
	FileBytes atomic.Int64 // total size of the allocated segments

	Reads        atomic.Int64 // values that Batches have read
	WrittenBytes atomic.Int64
	CleanedBytes atomic.Int64 // the part of WrittenBytes that cleaning has caused
	Errors       atomic.Int64 // values that could not be read, and failed writes
}

// Store is the file of a tier. It is safe for concurrent use.
type Store struct {
	Stats Stats

	opt    Options
	limits atomic.Pointer[Limits]
	unlock func()
	disk   disk
	kept   bool        // Close must leave the file on disk; see Keep
	lost   atomic.Bool // a value could not be read

	mu sync.Mutex // guards index, and is never held during I/O
	index

	writer  writer
	fetcher fetcher
}

// Open creates the folder if necessary, locks it, and opens the file in it. The error is vfs.ErrLocked if another Store
// is using the folder. The new Store is empty, and has no capacity until SetLimits. The first Write or Compact discards
// the file's old content, unless Resume was called.
func Open(o Options) (*Store, error) {
	if err := o.FS.MkdirAll(o.Dir, 0o700); err != nil {
		return nil, err
	}
	unlock, err := lock(o.FS, filepath.Join(o.Dir, lockName))
	if err != nil {
		return nil, err
	}
	file, err := o.FS.OpenBlocks(filepath.Join(o.Dir, FileName))
	if err != nil {
		unlock()
		return nil, err
	}
	o.SegmentSize = cmp.Or(o.SegmentSize, SegmentSize)
	for _, report := range []*func(int64){&o.TableGrew, &o.ReadsGrew} {
		if *report == nil {
			*report = func(int64) {}
		}
	}
	if o.ReadTook == nil {
		o.ReadTook = func(time.Duration) {}
	}
	s := &Store{opt: o, unlock: unlock}
	s.limits.Store(&Limits{Timeout: time.Minute})
	s.index = index{table: table{grew: o.TableGrew}, maxPiece: o.SegmentSize/entriesPerSegment - headerSize}
	s.pieces = map[uint32][]uint32{}
	s.generation = uint32(rng.NewRandom().Uint64())
	s.writer.stale.Store(true)
	s.fetcher.reads = map[uint32]*read{}
	s.disk.open(file, func() time.Duration { return s.limits.Load().Timeout })
	return s, nil
}

// lock retries for a second, because the previous server may have closed its sockets and still be closing its files.
// It has to poll: the holder is another process, and a blocking file lock has no timeout.
func lock(fs vfs.FS, path string) (unlock func(), err error) {
	for waited := time.Duration(0); ; waited += tick {
		unlock, err = fs.Lock(path)
		if !errors.Is(err, vfs.ErrLocked) || waited >= time.Second {
			return unlock, err
		}
		clock.Sleep(tick)
	}
}

// SetLimits changes the limits. A file that is too large shrinks as values are deleted.
func (s *Store) SetLimits(l Limits) {
	switch old := s.Limits(); {
	case l.Percent == 0:
	case l.Percent == old.Percent:
		l.MaxSize = old.MaxSize
	default:
		l.MaxSize = s.space() / 100 * l.Percent
	}
	s.limits.Store(&l)
}

// FollowFreeSpace raises MaxSize to Limits.Percent of the space that the file could take now. It never lowers MaxSize,
// or a cache would evict its keys whenever a snapshot is written.
func (s *Store) FollowFreeSpace() {
	if l := s.limits.Load(); l.Percent > 0 {
		s.raiseMaxSize(l, s.space()/100*l.Percent)
	}
}

// Extend raises a MaxSize that comes from Limits.Percent until Room is at least room. It is for data that cannot be
// refused: an earlier process may have accepted that data when more space was free.
func (s *Store) Extend(room int64) {
	if l := s.limits.Load(); l.Percent > 0 {
		segmentSize := int64(s.opt.SegmentSize)
		segments := (s.Stats.LiveBytes.Load()+room)/(segmentSize*fillPercent/100) + 1
		s.raiseMaxSize(l, (segments+spareSegments)*segmentSize)
	}
}

// raiseMaxSize does nothing if the limits have changed since old.
func (s *Store) raiseMaxSize(old *Limits, size int64) {
	if size > old.MaxSize {
		raised := *old
		raised.MaxSize = size
		s.limits.CompareAndSwap(old, &raised)
	}
}

// space returns the free bytes of the disk, plus those that the file takes.
func (s *Store) space() int64 {
	const unknownSpace = 64 << 30 // for a system that does not say what is free
	if free := s.opt.FS.Available(s.opt.Dir); free != vfs.Unlimited {
		return free + s.diskUsage()
	}
	return unknownSpace
}

// Limits returns the current limits.
func (s *Store) Limits() Limits { return *s.limits.Load() }

// Dir is the folder of the file.
func (s *Store) Dir() string { return s.opt.Dir }

// diskUsage is about how many bytes of the disk the file takes. Unlike Stats.FileBytes it includes what an earlier
// process has left.
func (s *Store) diskUsage() int64 {
	if !s.writer.stale.Load() {
		return s.Stats.FileBytes.Load()
	}
	info, err := s.opt.FS.Stat(filepath.Join(s.opt.Dir, FileName))
	if err != nil {
		return 0
	}
	return vfs.DiskUsage(info)
}

// IsLoss reports whether the error of a read means that the value is gone. A disk that does not answer may still have
// it.
func IsLoss(err error) bool { return err != nil && !isFinal(err) }

// DelayReads adds d to each read, so that tests and benchmarks can simulate a slow disk.
func (s *Store) DelayReads(d time.Duration) { s.disk.delay.Store(int64(d)) }

// Direct reports whether the file bypasses the page cache.
func (s *Store) Direct() bool { return s.disk.file.Alignment() > 1 }

// Cleaning needs dead space to gain anything, and free segments to write into. So values may fill only fillPercent of
// the file, not counting spareSegments.
const (
	fillPercent = 75
	// spareSegments are two open segments, and two free ones.
	spareSegments = 4
)

// MinSize is the smallest useful Limits.MaxSize, in bytes.
const MinSize = 2 * spareSegments * SegmentSize

func (s *Store) maxSegments() int {
	return int(min(s.Limits().MaxSize/int64(s.opt.SegmentSize), 1<<segmentBits))
}

// Capacity is the Stats.LiveBytes up to which the caller should write. Write accepts a little more, at a rising cost.
func (s *Store) Capacity() int64 {
	return int64(max(s.maxSegments()-spareSegments, 0)) * int64(s.opt.SegmentSize) * fillPercent / 100
}

// Room returns the unused Capacity in bytes. It can be negative, for example after MaxSize has been lowered.
func (s *Store) Room() int64 { return s.Capacity() - s.Stats.LiveBytes.Load() }

// Retain keeps a valid handle valid until Release, even if its value is deleted.
func (s *Store) Retain(t Handle) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.table.retain(t.ID)
}

// Release undoes one Retain.
func (s *Store) Release(t Handle) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.release(t)
}

// Delete deletes a value. Call it once for each handle that Write has returned. It does no I/O.
func (s *Store) Delete(t Handle) {
	s.count(t, -1)
	s.Release(t)
}

func (s *Store) count(t Handle, n int64) {
	s.Stats.Values.Add(n)
	s.Stats.LiveBytes.Add(n * s.Footprint(t))
	if s.opt.Counted != nil {
		s.opt.Counted(int64(t.Length), int(n))
	}
}

// closeTimeout is how long Close waits for a disk that may hang.
const closeTimeout = time.Second

// Close fails the reads that are under way, removes the file unless Keep was called, and unlocks the folder. No
// other call may run or follow, except for Interrupt and the Release of a Batch.
func (s *Store) Close() error {
	s.Interrupt()
	_, err := within(closeTimeout, nil, func() error {
		defer s.unlock()
		err := s.disk.close()
		if !s.kept {
			err = errors.Join(err, s.opt.FS.Remove(filepath.Join(s.opt.Dir, FileName)))
		}
		return err
	})
	s.mu.Lock()
	defer s.mu.Unlock()
	s.table.free()
	s.closed = true
	if err != nil {
		return fmt.Errorf("closing the tier in %s: %w", s.opt.Dir, err)
	}
	return nil
}

// Interrupt makes all reads and writes fail from now on, also those that wait for the disk.
func (s *Store) Interrupt() { s.disk.interrupt() }
