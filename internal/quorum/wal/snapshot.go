package wal

import (
	"bytes"
	"cmp"
	"errors"
	"io"

	"sigrun/internal/sys/vfs"
)

const (
	// footerSize is the size of a snapshot's trailer without its Meta.
	footerSize = 4*8 + 4 + crcSize + signatureSize
	// copyBufferSize is how many bytes of a snapshot are read at once, at most.
	copyBufferSize = 256 << 10
)

var errNoSnapshot = errors.New("the log has no snapshot")

// encodeTrailer returns what follows a payload with the checksum crc.
func encodeTrailer(s Snapshot, crc uint32) []byte {
	b := append(make([]byte, 0, len(s.Meta)+footerSize), s.Meta...)
	b = appendUint64s(b, s.Index, s.Term, s.Offset, uint64(s.Size))
	b = le.AppendUint32(b, uint32(len(s.Meta)))
	b = le.AppendUint32(b, checksum(crc, b))
	return appendSignature(b, snapshotMagic)
}

// SnapshotFile is an open snapshot. It stays readable when the log moves on to another one. Its readers are
// independent of each other.
type SnapshotFile struct {
	Snapshot
	file    vfs.File
	ref     snapshotRef // ref.number is not set
	trailer []byte
}

// OpenSnapshot opens the current snapshot. A missing or short file is a *DamageError, unless all of the log's files
// were removed: that gives ErrNoSpace. It is an error if the log has no snapshot.
func (l *Log) OpenSnapshot() (*SnapshotFile, error) {
	for {
		ref, s := l.presentSnapshot()
		if ref.index == 0 {
			return nil, errNoSnapshot
		}
		f, err := openReferenced(l.dir, ref)
		if err == nil {
			f.Snapshot = s // the file's own trailer is unverified until the payload has been read
			return f, nil
		}
		if now, _ := l.presentSnapshot(); now == ref {
			return nil, cmp.Or(l.mark.checkLinked(l.dir), err)
		}
	}
}

func (l *Log) presentSnapshot() (snapshotRef, Snapshot) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.contents.snapshot, l.snapshot
}

// verifySnapshot reads the whole file that ref stands for, if any, and returns its description.
func verifySnapshot(dir directory, ref snapshotRef) (Snapshot, error) {
	if ref.index == 0 {
		return Snapshot{}, nil
	}
	f, err := openReferenced(dir, ref)
	if err != nil {
		return Snapshot{}, err
	}
	defer f.Close()
	return f.Snapshot, f.verify(nil)
}

// openReferenced opens the file that ref stands for.
func openReferenced(dir directory, ref snapshotRef) (*SnapshotFile, error) {
	name := snapshotFiles.name(ref.number)
	f, err := openSnapshotFile(dir, name)
	if err != nil {
		return nil, err
	}
	ref.number = 0
	if f.ref != ref {
		_ = f.Close() // the file was only read
		return nil, dir.damage(name, 0, "it is not the snapshot that the log refers to")
	}
	return f, nil
}

func openSnapshotFile(dir directory, name string) (*SnapshotFile, error) {
	file, err := dir.open(name, vfs.Read)
	if err != nil {
		return nil, err
	}
	f := &SnapshotFile{file: file}
	if err := f.readTrailer(); err != nil {
		_ = f.Close() // the file was only read
		return nil, err
	}
	return f, nil
}

func (f *SnapshotFile) readTrailer() error {
	size, err := f.file.Size()
	if err != nil {
		return err
	}
	footer := make([]byte, footerSize)
	footerAt := max(size-footerSize, 0)
	if err := readAt(f.file, footer, footerAt); err != nil {
		return err
	}
	err = checkSignature(footer[footerSize-signatureSize:], snapshotMagic, f.file.Name(), size-signatureSize)
	if err != nil {
		return err
	}
	d := decoder(footer)
	f.Snapshot = Snapshot{Index: d.uint64(), Term: d.uint64(), Offset: d.uint64(), Size: d.int64()}
	metaSize := int64(d.uint32())
	f.ref = snapshotRef{index: f.Index, term: f.Term, fileSize: size, crc: d.uint32()}
	if f.Index == 0 || f.Size < 0 || f.Size != footerAt-metaSize {
		return &DamageError{Path: f.file.Name(), Offset: footerAt, Reason: "bad trailer"}
	}
	f.trailer = append(make([]byte, metaSize, metaSize+footerSize), footer...)
	if metaSize > 0 {
		f.Meta = f.trailer[:metaSize:metaSize]
	}
	return readAt(f.file, f.Meta, f.Size)
}

// verify reads the whole payload and compares its checksum. checked, unless nil, gets the size of each chunk read.
func (f *SnapshotFile) verify(checked func(bytes int)) error {
	payload, buf := f.Payload(), copyBuffer(f.Size)
	for {
		n, err := payload.Read(buf)
		switch {
		case err == io.EOF:
			return nil
		case err != nil:
			return err
		case checked != nil:
			checked(n)
		}
	}
}

// copyBuffer returns a buffer for copying size bytes.
func copyBuffer(size int64) []byte { return make([]byte, min(max(size, 1), copyBufferSize)) }

// Payload returns a reader of the payload. If the checksum is wrong, it returns a *DamageError in place of its last
// bytes and of io.EOF. So even a caller that knows the size, and never asks for more, learns of the damage.
func (f *SnapshotFile) Payload() io.Reader {
	return &payloadReader{f: f, size: f.ref.fileSize - int64(len(f.trailer))}
}

// Whole returns a reader of the whole file, for Receive, and its size in bytes. It checks what it reads like Payload.
func (f *SnapshotFile) Whole() (r io.Reader, size int64) {
	return io.MultiReader(f.Payload(), bytes.NewReader(f.trailer)), f.ref.fileSize
}

// Close closes the file.
func (f *SnapshotFile) Close() error { return f.file.Close() }

type payloadReader struct {
	f            *SnapshotFile
	offset, size int64
	crc          uint32
	err          error // returned by all further calls
}

func (r *payloadReader) Read(p []byte) (int, error) {
	if r.err != nil {
		return 0, r.err
	}
	p = p[:min(int64(len(p)), r.size-r.offset)]
	if err := r.fill(p); err != nil {
		r.err = err
		return 0, err
	}
	if r.offset == r.size {
		r.err = io.EOF
	}
	if len(p) == 0 {
		return 0, r.err
	}
	return len(p), nil
}

// fill reads the next bytes. If they are the last ones, it compares the checksum.
func (r *payloadReader) fill(p []byte) error {
	if err := readAt(r.f.file, p, r.offset); err != nil {
		return err
	}
	r.offset += int64(len(p))
	r.crc = checksum(r.crc, p)
	covered := r.f.trailer[:len(r.f.trailer)-crcSize-signatureSize]
	if r.offset == r.size && checksum(r.crc, covered) != r.f.ref.crc {
		return &DamageError{Path: r.f.file.Name(), Reason: "wrong checksum"}
	}
	return nil
}
