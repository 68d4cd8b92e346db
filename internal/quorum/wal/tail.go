package wal

import (
	"errors"
	"io"

	"sigrun/internal/sys/vfs"
)

// tail is the segment that is being written.
type tail struct {
	file  vfs.File // positioned at end; nil without a log
	end   cursor   // everything before end is durable, and only zeros follow
	empty bool     // the segment has only its header
}

// open makes the segment of end the tail, in place of the present one.
func (t *tail) open(dir directory, end cursor, empty bool) error {
	if err := t.close(); err != nil {
		return err
	}
	f, err := dir.open(segmentFiles.name(end.segment), vfs.Write)
	if err != nil {
		return err
	}
	*t = tail{file: f, end: end, empty: empty}
	return t.seek(end.offset)
}

func (t *tail) requireOpen() {
	if t.file == nil {
		panic("BUG: a write to a log that is empty, damaged or closed")
	}
}

func (t *tail) seek(offset int64) error {
	_, err := t.file.Seek(offset, io.SeekStart)
	return err
}

// write fills in the checksums of records and appends them durably.
func (t *tail) write(records []byte) error {
	crc := seal(records, t.end.crc)
	if n, err := t.file.Write(records); err != nil {
		return t.undo(n, err)
	}
	if err := t.file.Sync(); err != nil {
		return err
	}
	t.end.offset += int64(len(records))
	t.end.crc = crc
	t.empty = false
	return nil
}

// undo removes the n bytes of a write that failed with cause, and returns the error to report. It truncates the file,
// because writing zeros might need disk space too.
func (t *tail) undo(n int, cause error) error {
	if n == 0 || !vfs.IsNoSpace(cause) {
		return retryable(cause)
	}
	err := t.file.Truncate(t.end.offset)
	if err == nil {
		err = t.file.Sync()
	}
	if err == nil {
		err = t.seek(t.end.offset)
	}
	if err != nil {
		return errors.Join(cause, err)
	}
	return retryable(cause)
}

// rewrite writes the last bytes before the end again, and n zeros after it.
func (t *tail) rewrite(last []byte, n int64) error {
	if err := t.seek(t.end.offset - int64(len(last))); err != nil {
		return err
	}
	if err := writeAll(t.file, last); err != nil {
		return retryable(err)
	}
	if err := writeZeros(t.file, n); err != nil {
		return retryable(err)
	}
	return t.seek(t.end.offset)
}

func (t *tail) close() error {
	f := t.file
	*t = tail{}
	if f == nil {
		return nil
	}
	return f.Close()
}
