package vfs

import (
	"io"
	"io/fs"
	"unsafe"
)

// BlockSize is the alignment in bytes that suits every BlockFile: of offsets, of lengths and of buffers.
const BlockSize = 4096

// BlockFile is a file that is used like a disk: at any offset, by any number of goroutines, and without a copy in the
// page cache. Writes must be aligned to BlockSize, and reads to Alignment.
type BlockFile interface {
	io.ReaderAt
	io.WriterAt
	io.Closer
	// Sync makes the file's bytes and length durable.
	Sync() error
	// Truncate sets the length to size bytes.
	Truncate(size int64) error
	// Allocate reserves room on the disk for n bytes at offset off, if the file system can do that.
	Allocate(off, n int64) error
	// Deallocate releases the disk space of n bytes at offset off, if the file system can do that. The content of the
	// range is then undefined.
	Deallocate(off, n int64) error
	// Alignment is a divisor of BlockSize. It is 1 if the file system has no direct I/O.
	Alignment() int
}

// AlignedBuffer returns size bytes on the Go heap whose address suits a read of that size. size is a power of two.
func AlignedBuffer(size int) []byte {
	alignment := uintptr(min(size, BlockSize))
	misalignment := func(b []byte) uintptr { return -uintptr(unsafe.Pointer(&b[0])) & (alignment - 1) }
	b := make([]byte, size)
	if misalignment(b) != 0 { // Go's allocator aligns such sizes, but does not promise to
		b = make([]byte, size+int(alignment))
		b = b[misalignment(b):]
	}
	return b[:size:size]
}

// OpenBlocks implements FS.
func (m *Mem) OpenBlocks(path string) (BlockFile, error) {
	f, err := m.OpenFile(path, ReadWrite|MakeNew, 0o600)
	if err != nil {
		return nil, err
	}
	return memBlocks{f.(*memFile)}, nil
}

type memBlocks struct{ *memFile }

// memAlignment makes tests meet the rules of a real disk.
const memAlignment = 512

func (memBlocks) Alignment() int              { return memAlignment }
func (memBlocks) Allocate(int64, int64) error { return nil }

func (f memBlocks) ReadAt(b []byte, off int64) (int, error) {
	if (off|int64(len(b)))%memAlignment != 0 {
		return 0, memError("read", f.name, fs.ErrInvalid)
	}
	return f.memFile.ReadAt(b, off)
}

func (f memBlocks) WriteAt(b []byte, off int64) (int, error) {
	defer f.mem.mu.Unlock()
	if err := f.enter("write", Write); err != nil {
		return 0, err
	}
	if (off|int64(len(b)))%BlockSize != 0 {
		return 0, memError("write", f.name, fs.ErrInvalid)
	}
	f.node.grow(off + int64(len(b)))
	return copy(f.node.data[off:], b), nil
}

func (f memBlocks) Deallocate(off, n int64) error {
	defer f.mem.mu.Unlock()
	if err := f.enter("fallocate", Write); err != nil {
		return err
	}
	size := int64(len(f.node.data))
	clear(f.node.data[min(off, size):min(off+n, size)])
	return nil
}

// OpenBlocks implements FS.
func (f *Faulty) OpenBlocks(path string) (BlockFile, error) {
	if err := f.check(Op{Kind: OpOpen, Path: path, Flag: ReadWrite | MakeNew}); err != nil {
		return nil, err
	}
	inner, err := f.FS.OpenBlocks(path)
	if err != nil {
		return nil, err
	}
	return faultyBlocks{inner, f, path}, nil
}

type faultyBlocks struct {
	BlockFile
	fs   *Faulty
	path string
}

// inject asks Faulty.Inject whether an operation on size bytes should fail, or lie (see Fault.Lie).
func (f faultyBlocks) inject(kind OpKind, size int) (lies bool, err error) {
	fault := f.fs.Inject(Op{Kind: kind, Path: f.path, Size: size})
	if fault.Err != nil {
		return false, &fs.PathError{Op: kind.String(), Path: f.path, Err: fault.Err}
	}
	return fault.Lie, nil
}

func (f faultyBlocks) ReadAt(b []byte, off int64) (int, error) {
	lies, err := f.inject(OpRead, len(b))
	if err != nil {
		return 0, err
	}
	n, err := f.BlockFile.ReadAt(b, off)
	const distance = 23 // bytes between flipped bits, so that even small records are hit
	for i := distance; lies && i < n; i += distance {
		b[i] ^= 1
	}
	return n, err
}

func (f faultyBlocks) WriteAt(b []byte, off int64) (int, error) {
	switch lies, err := f.inject(OpWrite, len(b)); {
	case err != nil:
		return 0, err
	case lies:
		return len(b), nil
	}
	return f.BlockFile.WriteAt(b, off)
}

func (f faultyBlocks) Sync() error {
	if _, err := f.inject(OpSync, 0); err != nil {
		return err
	}
	return f.BlockFile.Sync()
}

func (f faultyBlocks) Truncate(size int64) error {
	if _, err := f.inject(OpTruncate, 0); err != nil {
		return err
	}
	return f.BlockFile.Truncate(size)
}

func (f faultyBlocks) Allocate(off, n int64) error {
	if _, err := f.inject(OpAllocate, int(n)); err != nil {
		return err
	}
	return f.BlockFile.Allocate(off, n)
}

func (f faultyBlocks) Deallocate(off, n int64) error {
	if _, err := f.inject(OpDeallocate, int(n)); err != nil {
		return err
	}
	return f.BlockFile.Deallocate(off, n)
}
