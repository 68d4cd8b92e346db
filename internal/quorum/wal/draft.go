package wal

import (
	"errors"
	"fmt"
	"io"

	"sigrun/internal/sys/vfs"
)

// Draft is a snapshot that is being written. It has one user at a time, and ends with Finish or Discard.
type Draft struct {
	dir  directory
	name string // "" after Finish or Discard
	file vfs.WritebackFile
	size int64
	crc  uint32
	err  error // the first write error
}

// NewDraft begins a snapshot in a temporary file. There may be several drafts at once.
func (l *Log) NewDraft() (*Draft, error) {
	name := draftFiles.name(l.lastDraft.Add(1))
	f, err := vfs.Create(l.dir.fs, l.dir.path(name), fileMode)
	if err != nil {
		return nil, retryable(err)
	}
	return &Draft{dir: l.dir, name: name, file: vfs.WritebackFile{File: f}}, nil
}

// Write adds p to the payload, without buffering. After an error, even ErrNoSpace, the draft is of no more use.
func (d *Draft) Write(p []byte) (int, error) {
	if d.err != nil {
		return 0, d.err
	}
	n, err := d.file.Write(p)
	d.size += int64(n)
	d.crc = checksum(d.crc, p[:n])
	d.err = retryable(err)
	return n, d.err
}

// Discard removes the file. It does nothing if the draft has ended.
func (d *Draft) Discard() {
	if d.name == "" {
		return
	}
	_ = d.file.Close() // the file's content no longer matters
	d.dir.discard(d.name)
	d.name = ""
}

// Finish appends s as the file's trailer. s.Index must not be 0, and s.Size is ignored. It syncs the file, reads it
// back and checks it. After an error the file is gone. The error is never a *DamageError, because the log is unharmed.
func (d *Draft) Finish(s Snapshot) (*Staged, error) {
	if s.Index == 0 || d.name == "" {
		panic("BUG: a snapshot at index 0, or of a draft that has ended")
	}
	s.Size = d.size
	return d.stage(writeAll(d, encodeTrailer(s, d.crc)), nil)
}

// Receive stores a snapshot file of size bytes from r, in the form that SnapshotFile.Whole produces. It syncs the file,
// reads it back and checks it. After an error the file is gone. The error is a *DamageError only if r returned one.
//
// Checking a large file takes long, so the callback checked, unless nil, is told the size of each chunk that was read
// back.
func (l *Log) Receive(r io.Reader, size int64, checked func(bytes int)) (*Staged, error) {
	if l.dir.fs.Available(l.dir.root) < size { // an attempt would use up disk space that the log needs
		return nil, fmt.Errorf("%w: a snapshot needs %d bytes", ErrNoSpace, size)
	}
	d, err := l.NewDraft()
	if err != nil {
		return nil, err
	}
	n, err := io.CopyBuffer(d, io.LimitReader(r, size), copyBuffer(size))
	if err == nil && n < size {
		err = fmt.Errorf("a snapshot ended after %d of %d bytes: %w", n, size, io.ErrUnexpectedEOF)
	}
	return d.stage(err, checked)
}

// stage syncs, closes and verifies a fully written draft. err is the outcome of writing it.
func (d *Draft) stage(err error, checked func(bytes int)) (*Staged, error) {
	s := &Staged{dir: d.dir, name: d.name}
	d.name = ""
	if err = syncAndClose(d.file.File, err); err == nil {
		err = s.readBack(checked)
	}
	if err != nil {
		s.Discard()
		return nil, retryable(err)
	}
	return s, nil
}

// Staged is a whole snapshot file that is not part of the log until Restart or Adopt takes it. Open deletes those
// that were left over.
type Staged struct {
	Snapshot
	dir  directory
	name string // "" once the file is discarded, or belongs to the log
	ref  snapshotRef
}

// readBack verifies the file, and fills in s from its trailer.
func (s *Staged) readBack(checked func(bytes int)) error {
	f, err := openSnapshotFile(s.dir, s.name)
	if err == nil {
		defer f.Close()
		s.Snapshot, s.ref = f.Snapshot, f.ref
		err = f.verify(checked)
	}
	if isDamage(err) {
		return errors.New("a new snapshot is unusable: " + err.Error())
	}
	return err
}

// publish durably gives the file a name that a record can refer to. No snapshot may have had that number before.
func (s *Staged) publish(number uint64) error {
	if s.name == "" {
		panic("BUG: the snapshot was discarded or used already")
	}
	name := snapshotFiles.name(number)
	if err := s.dir.publish(s.name, name); err != nil {
		return err
	}
	s.name, s.ref.number = name, number
	return nil
}

// handOver passes ownership of the file to the log, and returns err, the outcome of writing the record that refers to
// s. The record may be on disk even after a failure, so s keeps the file only after ErrNoSpace.
func (s *Staged) handOver(err error) error {
	if !errors.Is(err, ErrNoSpace) {
		s.name = ""
	}
	return err
}

// Discard removes the file. It does nothing if the log has taken it.
func (s *Staged) Discard() {
	if s.name != "" {
		s.dir.discard(s.name)
		s.name = ""
	}
}
