package spool

import (
	"bytes"
	"context"
	"errors"
	"io"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"sigrun/internal/base/rng"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/testkit"
)

var errDisk = errors.New("no space left on device")

// newDisk returns a Disk limited to that many chunks. Setting an operation to true in the returned map makes it fail.
func newDisk(slots int64) (*Disk, map[vfs.OpKind]bool) {
	failing := map[vfs.OpKind]bool{}
	fs := vfs.NewFaulty(vfs.NewMem(), func(op vfs.Op) vfs.Fault {
		if failing[op.Kind] {
			return vfs.Fault{Err: errDisk, Short: op.Size / 2}
		}
		return vfs.Fault{}
	})
	return &Disk{FS: fs, Dir: func() string { return "/" }, Limit: func() int64 { return slots * ChunkSize }}, failing
}

// content is the chunk with the number i. Some have the least size, and some the greatest.
func content(i int) []byte {
	return bytes.Repeat([]byte{byte(i)}, []int{1, 900, 17, ChunkSize, 4096}[i%5])
}

func fill(t *testing.T, s *Spool, chunks int) {
	t.Helper()
	for i := range chunks {
		testkit.NoError(t, s.Push(content(i)))
	}
}

func expectError(t *testing.T, got, want error) {
	t.Helper()
	if !errors.Is(got, want) {
		t.Fatalf("got the error %v, want %v", got, want)
	}
}

func expectUnused(t *testing.T, disk *Disk) {
	t.Helper()
	if files, _ := disk.FS.List("/"); len(files) > 0 || disk.Used() != 0 {
		t.Fatalf("%d bytes used, files %v, want 0 and none", disk.Used(), files)
	}
}

// model is what a spool should hold: the chunks up to pushed, from each reader's next one.
type model struct {
	pushed int
	next   map[*Reader]int
}

const modelSlots = 4

// pushError is what Push has to return while the disk works.
func (m *model) pushError() error {
	if len(m.next) == 0 {
		return ErrNoReaders
	}
	for _, next := range m.next {
		if m.pushed-next == memoryChunks+modelSlots {
			return ErrFull
		}
	}
	return nil
}

func (m *model) read(t *testing.T, r *Reader, buf []byte) {
	next, open := m.next[r]
	if !open {
		return
	}
	var want []byte
	if next < m.pushed {
		want = content(next)
		m.next[r]++
	}
	if n, err := r.Next(buf); err != nil || !bytes.Equal(buf[:n], want) {
		t.Fatalf("chunk %d differs: %d bytes instead of %d, error %v", next, n, len(want), err)
	}
}

func FuzzModel(f *testing.F) {
	for seed := range uint64(10) {
		ops, random := make([]byte, 600), rng.New(seed)
		for i := range ops {
			ops[i] = byte(random.Uint64())
		}
		f.Add(ops)
	}
	f.Fuzz(func(t *testing.T, ops []byte) {
		disk, failing := newDisk(modelSlots)
		s, readers := New(disk, 2)
		m, buf := model{next: map[*Reader]int{readers[0]: 0, readers[1]: 0}}, make([]byte, ChunkSize)
		for _, op := range ops {
			r := readers[op%2]
			switch {
			case op < 120:
				failing[vfs.OpWrite], failing[vfs.OpOpen] = op < 20, op < 10
				err := s.Push(content(m.pushed))
				if !failing[vfs.OpWrite] || !errors.Is(err, errDisk) {
					expectError(t, err, m.pushError())
				}
				if err == nil {
					m.pushed++
				}
			case op < 254:
				m.read(t, r, buf)
			default:
				r.Close()
				delete(m.next, r)
			}
			if disk.Used() > disk.Limit() {
				t.Fatalf("Used = %d, want at most %d", disk.Used(), disk.Limit())
			}
		}
		readers[0].Close()
		readers[1].Close()
		expectUnused(t, disk)
	})
}

func TestFullDiskLeavesMemoryWorking(t *testing.T) {
	disk, failing := newDisk(100)
	failing[vfs.OpWrite] = true
	s, readers := New(disk, 1)
	fill(t, s, memoryChunks)
	m, buf := model{memoryChunks, map[*Reader]int{readers[0]: 0}}, make([]byte, ChunkSize)
	for ; m.pushed < 3*memoryChunks; m.pushed++ {
		expectError(t, s.Push(content(m.pushed)), errDisk)
		m.read(t, readers[0], buf)
		expectError(t, s.Push(content(m.pushed)), nil)
	}
}

func TestSpoolsShareLimit(t *testing.T) {
	disk, _ := newDisk(2)
	first, readers := New(disk, 1)
	second, _ := New(disk, 1)
	fill(t, first, memoryChunks+2)
	fill(t, second, memoryChunks)
	expectError(t, second.Push(content(0)), ErrFull)
	readers[0].Close()
	expectError(t, second.Push(content(0)), nil)
}

func TestFileIsRemovedLateWhereOpenFilesCannotBe(t *testing.T) {
	disk, failing := newDisk(1)
	s, readers := New(disk, 1)
	failing[vfs.OpRemove] = true
	fill(t, s, memoryChunks+1)
	clear(failing)
	readers[0].Close()
	expectUnused(t, disk)
}

func TestErrorsReachReader(t *testing.T) {
	disk, failing := newDisk(1)
	s, readers := New(disk, 2)
	fill(t, s, memoryChunks+1)
	failing[vfs.OpRead] = true
	buf := make([]byte, ChunkSize)
	for i := range memoryChunks + 1 {
		if _, err := readers[0].Next(buf); (err != nil) != (i == memoryChunks) || errors.Is(err, io.EOF) {
			t.Fatalf("chunk %d: error %v, want a non-EOF error for chunk %d only", i, err, memoryChunks)
		}
	}
	s.End(io.ErrClosedPipe)
	_, err := readers[1].Next(buf)
	expectError(t, err, io.ErrClosedPipe)
}

func TestReadersWaitForWriter(t *testing.T) {
	const chunks = 50
	disk, _ := newDisk(chunks)
	s, readers := New(disk, 3)
	var all sync.WaitGroup
	for _, r := range readers {
		all.Go(func() {
			defer r.Close()
			buf := make([]byte, ChunkSize)
			for i := 0; ; {
				switch n, err := r.Next(buf); {
				case err == io.EOF && i == chunks:
					return
				case err == nil && n == 0:
					<-r.Ready()
				case err == nil && bytes.Equal(buf[:n], content(i)):
					i++
				default:
					t.Errorf("chunk %d: got %d bytes, %v, want the pushed content", i, n, err)
					return
				}
			}
		})
	}
	fill(t, s, chunks)
	s.End(nil)
	all.Wait()
	expectUnused(t, disk)
}

// smallFS has room for ten chunks.
type smallFS struct {
	vfs.FS
	disk *Disk
}

func (s smallFS) Available(string) int64 { return 10*ChunkSize - s.disk.Used() }

func TestHalfOfTheDiskStaysFree(t *testing.T) {
	disk, _ := newDisk(100)
	disk.FS = smallFS{disk.FS, disk}
	s, readers := New(disk, 1)
	fill(t, s, memoryChunks+5)
	expectError(t, s.Push(content(0)), ErrDiskShare)
	readers[0].Close()
	expectUnused(t, disk)
}

func TestPushWaitFollowsTheReader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk, _ := newDisk(0)
		s, readers := New(disk, 1)
		fill(t, s, memoryChunks)
		ctx, cancel := context.WithCancel(t.Context())
		began := time.Now()
		pushAfter := func(ctx context.Context, change func()) error {
			pushed := make(chan error, 1)
			go func() { pushed <- s.PushWait(ctx, content(0)) }()
			synctest.Wait()
			change()
			return <-pushed
		}
		expectError(t, pushAfter(ctx, func() { _, _ = readers[0].Next(make([]byte, ChunkSize)) }), nil)
		expectError(t, pushAfter(ctx, cancel), ErrFull)
		expectError(t, pushAfter(t.Context(), readers[0].Close), ErrNoReaders)
		if waited := time.Since(began); waited != 0 {
			t.Errorf("PushWait has waited for a timer of %v, want none", waited)
		}
	})
}
