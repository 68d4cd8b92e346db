// Package spool is a queue of bytes that overflows to disk. One writer fills it, and each
// of its readers takes everything at its own pace. Replication uses it so that a slow
// replica costs neither memory nor the time of others.
//
// A spool holds chunks. The first few megabytes stay in memory. Further chunks go into the
// slots of a temporary file, and a slot is reused once all readers have passed it. The file
// is therefore only as large as the slowest reader's longest lag.
package spool

import (
	"cmp"
	"context"
	"errors"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"sigrun/internal/base/event"
	"sigrun/internal/sys/vfs"
)

// ChunkSize is the most that one Push takes and one Next returns, in bytes.
const ChunkSize = 128 << 10

// memoryChunks is how many chunks a spool keeps in memory.
const memoryChunks = 16

// Errors of Push.
var (
	ErrFull      = errors.New("repl-spill-limit is reached")
	ErrDiskShare = errors.New("spill files already take half of the free disk space")
	ErrNoReaders = errors.New("all replicas have disconnected")
)

// Disk is the space that all spools of a server share. It is safe for concurrent use.
type Disk struct {
	FS    vfs.FS
	Dir   func() string
	Limit func() int64 // bytes
	// Short, unless nil, reports whether memory is short. A spool then adds no buffer to its first.
	Short func() bool

	used, memory atomic.Int64
}

func (d *Disk) isShort() bool { return d.Short != nil && d.Short() }

// Used is the size of all files, in bytes.
func (d *Disk) Used() int64 { return d.used.Load() }

// Memory returns the bytes that all spools hold in memory.
func (d *Disk) Memory() int64 { return d.memory.Load() }

// Spool is one queue. It is safe for concurrent use. Its methods may wait for the disk, so
// an event loop must not call them.
type Spool struct {
	mu      sync.Mutex
	chunks  []chunk
	first   int64 // sequence number of chunks[0]
	readers []*Reader
	end     error // what readers get after the last chunk; nil while more may come

	onDisk   bool     // there are no buffers
	buffers  int      // memory buffers allocated, whether in chunks or in spare
	spare    [][]byte // allocated buffers that are unused
	file     file
	released event.Signal // fires when a reader has advanced or closed
}

// chunk lies in data or, if that is nil, at offset in the file.
type chunk struct {
	data   []byte
	offset int64
	size   int
}

// New returns an empty spool and its readers. The spool frees everything when all of them
// are closed.
func New(disk *Disk, readers int) (*Spool, []*Reader) {
	s := &Spool{file: file{disk: disk}}
	for range readers {
		s.readers = append(s.readers, &Reader{spool: s, ready: event.NewWakeup()})
	}
	return s, slices.Clone(s.readers)
}

// OnDisk is like New, for a spool that has one reader and keeps nothing in memory.
func OnDisk(disk *Disk) (*Spool, *Reader) {
	s, readers := New(disk, 1)
	s.onDisk = true
	return s, readers[0]
}

// Push appends a copy of b, which has 1 to ChunkSize bytes. If there is no room it returns
// ErrFull, ErrDiskShare or the disk's error, and changes nothing. It may succeed once readers have advanced.
func (s *Spool) Push(b []byte) (err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	c := chunk{size: len(b)}
	switch n := len(s.spare); {
	case len(s.readers) == 0:
		return ErrNoReaders
	case n > 0:
		c.data = append(s.spare[n-1][:0], b...)
		s.spare = s.spare[:n-1]
	case !s.onDisk && (s.buffers == 0 || s.buffers < memoryChunks && !s.file.disk.isShort()):
		s.buffers++
		s.file.disk.memory.Add(ChunkSize)
		c.data = append(make([]byte, 0, ChunkSize), b...)
	default:
		if c.offset, err = s.file.write(b); err != nil {
			return err
		}
	}
	s.chunks = append(s.chunks, c)
	s.wakeReaders()
	return nil
}

// diskRetry is how often PushWait tries the disk again while no reader advances. No event tells of free disk space.
const diskRetry = time.Second

// PushWait calls Push, and waits for the slowest reader while there is no room. It returns the error of Push if ctx
// ends first, or if no reader is left.
func (s *Spool) PushWait(ctx context.Context, b []byte) error {
	for {
		released := s.released.Next()
		err := s.Push(b)
		if err == nil || err == ErrNoReaders || ctx.Err() != nil {
			return err
		}
		untilRetry, cancel := context.WithTimeout(ctx, diskRetry)
		event.Wait(untilRetry, released)
		cancel()
	}
}

// End says that nothing more comes. Readers get io.EOF after the last chunk. If err is not
// nil they get that instead, at once.
func (s *Spool) End(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.end = cmp.Or(err, io.EOF)
	s.wakeReaders()
}

func (s *Spool) wakeReaders() {
	for _, r := range s.readers {
		r.ready.Raise()
	}
}

// release frees the chunks that all readers have passed.
func (s *Spool) release() {
	defer s.released.Fire()
	needed := s.first + int64(len(s.chunks))
	for _, r := range s.readers {
		needed = min(needed, r.next)
	}
	for ; s.first < needed; s.first++ {
		if c := s.chunks[0]; c.data != nil {
			s.spare = append(s.spare, c.data)
		} else {
			s.file.free(c.offset)
		}
		s.chunks = s.chunks[1:]
	}
}

// Reader reads a spool from its beginning. One goroutine uses it at a time.
type Reader struct {
	spool *Spool
	next  int64 // sequence number of the next chunk to read
	ready event.Wakeup
}

// Next copies the next chunk into buf, which has ChunkSize bytes, and returns its size. It
// returns 0 and no error if the chunk is yet to come; Ready then tells when to try again.
func (r *Reader) Next(buf []byte) (int, error) {
	s := r.spool
	s.mu.Lock()
	defer s.mu.Unlock()
	i := int(r.next - s.first)
	failed := s.end != nil && s.end != io.EOF
	if i == len(s.chunks) || failed {
		return 0, s.end
	}
	c := s.chunks[i]
	if c.data != nil {
		copy(buf, c.data)
	} else if err := s.file.read(buf[:c.size], c.offset); err != nil {
		return 0, err
	}
	r.next++
	s.release()
	return c.size, nil
}

// Ready receives a value after each Push and after End.
func (r *Reader) Ready() <-chan struct{} { return r.ready }

// Close ends the use of r. It may be called more than once.
func (r *Reader) Close() {
	s := r.spool
	s.mu.Lock()
	defer s.mu.Unlock()
	s.readers = slices.DeleteFunc(s.readers, func(o *Reader) bool { return o == r })
	s.release()
	if len(s.readers) == 0 {
		s.file.disk.memory.Add(-int64(s.buffers) * ChunkSize)
		s.chunks, s.spare = nil, nil
		s.buffers = 0
		s.file.close()
	}
}
