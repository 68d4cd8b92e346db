package aof

import (
	"errors"
	"fmt"
	"io"
	"strconv"
	"sync/atomic"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/crc64"
	"sigrun/internal/storage/feed"
	"sigrun/internal/sys/logs"
	"sigrun/internal/sys/thread"
	"sigrun/internal/sys/vfs"
)

// segment is an increment that is open for writing.
type segment struct {
	file vfs.File
	name string
	size int64 // the file's size in bytes
	db   int   // in output.next: the database that the feed has selected at the switch
}

// output is the writing half of a Writer: Writer.mu guards it.
type output struct {
	reader  *feed.Reader // nil while there is no current file
	cur     *segment
	next    *segment     // the file that replaces cur at offset Writer.split
	total   atomic.Int64 // bytes of base and increments (aof_current_size)
	db      int          // the database to SELECT before the next feed bytes, or -1
	stamp   int64        // the second of the last timestamp in cur
	head    []byte       // markers and annotations to write before the next feed bytes
	tail    []byte       // the checksum line to write after the feed bytes
	sums    blockState
	torn    bool // cur ends inside a command, because undoing a short write failed
	views   [][]byte
	joined  []byte // buffer for merging small views into one write
	repl    annotator
	lastLog clock.Mono // when an error was last logged; 0 if never
}

// blockState says where the end of the file is relative to its checksum blocks; see Sums.
type blockState uint8

const (
	uncovered blockState = iota // not in a checksum block
	begins                      // output.head starts a new block
	between                     // at the end of a block
)

// enter continues with file cur, which has no database selected yet. db is the database
// selected at this point of the feed.
func (o *output) enter(cur *segment, db int) {
	o.cur, o.db, o.stamp, o.head, o.torn, o.sums = cur, db, 0, o.head[:0], false, uncovered
}

// close releases the feed and the files.
func (o *output) close() error {
	o.reader.Close()
	o.repl.queue.stop()
	o.repl.current, o.repl.fresh = anchor{}, false
	err := o.cur.file.Close()
	if o.next != nil {
		err = errors.Join(err, o.next.file.Close())
	}
	o.reader, o.cur, o.next = nil, nil, nil
	return err
}

// writeOut writes the feed and the replication markers up to offset end. On an error, the writer is already in its
// error state. REQUIRES: w.mu, and that end is a boundary between atomic units of the feed.
func (w *Writer) writeOut(end uint64) error {
	o := &w.out
	if o.cur == nil {
		return nil
	}
	for {
		a, anchored := o.repl.queue.first(end)
		var err error
		switch written := w.written.Load(); {
		case written < o.repl.runEnd: // first finish the run that a failed write announced
			err = w.writePiece(o.repl.runEnd)
		case anchored && (written < a.at || len(o.head) > 0 || o.torn):
			err = w.writePiece(a.at)
		case anchored:
			o.repl.current, o.repl.fresh = a, true
			if a.ID != "" {
				o.db = a.DB // a primary's stream may go on without a SELECT
			}
			if err = w.writePiece(a.at); err == nil {
				w.synced.anchored.Store(true)
				o.repl.queue.pop()
			}
		case written < end:
			return w.writePiece(end)
		default:
			return nil
		}
		if err != nil {
			return err
		}
	}
}

// writePiece writes the pending markers and the feed up to offset end, all or nothing. REQUIRES: w.mu.
func (w *Writer) writePiece(end uint64) error {
	o := &w.out
	if !o.torn && len(o.head) == 0 {
		w.makeHead(end)
	}
	o.views = o.views[:0]
	if len(o.head) > 0 {
		o.views = append(o.views, o.head)
	}
	o.views = o.reader.Views(o.views, end)
	w.makeTail()
	if len(o.tail) > 0 {
		o.views = append(o.views, o.tail)
	}
	if sleep := w.sleep.Load(); sleep > 0 {
		thread.ShortSleep(time.Duration(sleep))
	}
	o.join()
	began := w.Clock.Mono()
	n, err := o.cur.append(o.views)
	w.took("aof-write", began)
	w.took(w.writeEvent(), began)
	clear(o.views)
	if err != nil {
		w.writeFailed(n, end, err)
		return err
	}
	o.sums = uncovered
	if len(o.tail) > 0 {
		o.sums = between
	}
	o.pass(n, end)
	o.torn = false
	w.written.Store(end)
	w.writeWorked()
	w.wrote.Fire()
	return nil
}

// maxJoined is the largest total size, in bytes, at which merging buffers is cheaper than a second system call.
const maxJoined = 32 << 10

// join makes one view of several small ones.
func (o *output) join() {
	size := 0
	for _, v := range o.views {
		size += len(v)
	}
	if len(o.views) < 2 || size > maxJoined {
		return
	}
	o.joined = o.joined[:0]
	for _, v := range o.views {
		o.joined = append(o.joined, v...)
	}
	clear(o.views)
	o.views = append(o.views[:0], o.joined)
}

// writeEvent returns the LATENCY event name for a write, which depends on whether a sync or a save is running.
func (w *Writer) writeEvent() string {
	switch {
	case w.synced.started.Load() != 0:
		return "aof-write-pending-fsync"
	case w.saving.Load():
		return "aof-write-active-child"
	}
	return "aof-write-alone"
}

// makeHead builds the bytes that belong in the file but not in the feed: the beginning
// of a block, a timestamp, an anchor, the SELECT that makes a file readable by itself, and
// the announcement of the run up to offset end. REQUIRES: w.mu.
func (w *Writer) makeHead(end uint64) {
	o, s := &w.out, w.settings.Load()
	if s.Checksums && o.sums == uncovered {
		o.head = append(o.head, sumStart...)
		o.sums = begins
	}
	if s.Timestamps {
		if second := clock.Millis(w.Clock).Unix(); second > o.stamp {
			o.stamp = second
			o.head = AppendTimestamp(o.head, second)
		}
	}
	o.head = o.repl.appendAnchor(o.head)
	if end == o.reader.Offset() {
		return
	}
	if o.db >= 0 {
		o.head = feed.AppendSelect(o.head, o.db)
		o.db = -1
	}
	if o.repl.current.ID != "" {
		o.views = o.reader.Views(o.views[:0], end)
		o.head = o.repl.appendRun(o.head, o.views, end)
	}
}

// makeTail sets w.out.tail to the checksum line for w.out.views, or empties it if no checksum is due. REQUIRES: w.mu.
func (w *Writer) makeTail() {
	o := &w.out
	o.tail = o.tail[:0]
	if !w.settings.Load().Checksums || o.sums == uncovered {
		return
	}
	crc, n := uint64(0), int64(0)
	for i, v := range o.views {
		if i == 0 && o.sums == begins {
			v = v[len(sumStart):]
		}
		crc = crc64.Update(crc, v)
		n += int64(len(v))
	}
	o.tail = appendSum(o.tail, n, crc)
}

// AppendTimestamp appends the annotation that dates the following commands, in Unix
// seconds.
func AppendTimestamp(dst []byte, second int64) []byte {
	return append(strconv.AppendInt(append(dst, timestampPrefix...), second, 10), "\r\n"...)
}

// pass accounts for n bytes written to the current file, taken in order from o.head, the feed up to offset end, and
// o.tail. The rest of a partly written tail becomes the next head.
func (o *output) pass(n int64, end uint64) {
	o.cur.size += n
	o.total.Add(n)
	head := min(int(n), len(o.head))
	fed := min(int(n)-head, int(end-o.reader.Offset()))
	o.reader.Advance(fed)
	if tail := int(n) - head - fed; tail > 0 {
		o.head = append(o.head[:0], o.tail[tail:]...)
	} else {
		o.head = append(o.head[:0], o.head[head:]...)
	}
}

// append writes the views to the end of the file, and returns the number of bytes written.
func (s *segment) append(views [][]byte) (n int64, err error) {
	for _, v := range views {
		k, err := s.file.Write(v)
		n += int64(k)
		if err != nil {
			return n, err
		}
	}
	return n, nil
}

// undo truncates the file to s.size, which removes the bytes of a failed append.
func (s *segment) undo() error {
	if err := s.file.Truncate(s.size); err != nil {
		return err
	}
	_, err := s.file.Seek(s.size, io.SeekStart)
	return err
}

// writeErrorPause is the time between two reports of write errors.
const writeErrorPause = 30 * time.Second

// writeFailed undoes a write of head, the feed up to end, and tail, of which n bytes
// reached the file, and enters the error state. REQUIRES: w.mu.
func (w *Writer) writeFailed(n int64, end uint64, err error) {
	o := &w.out
	want := len(o.head) + int(end-o.reader.Offset()) + len(o.tail)
	now := w.Clock.Mono()
	loud := o.lastLog == 0 || now.Sub(o.lastLog) > writeErrorPause
	if loud {
		o.lastLog = now
	}
	say := func(format string, args ...any) {
		if loud {
			w.Logf(logs.Warning, format, args...)
		}
	}
	if n == 0 {
		say("Error writing to the AOF file: %s", vfs.Reason(err))
	} else {
		say("Short write while writing to the AOF file: (nwritten=%d, expected=%d)", n, want)
		if uerr := o.cur.undo(); uerr != nil {
			say("Could not remove short write from the append-only file. The server may refuse to load the AOF "+
				"the next time it starts.  ftruncate: %s", vfs.Reason(uerr))
			o.pass(n, end) // the partial bytes stay, so the next write must continue them
			o.torn, o.sums = true, uncovered
			err = errors.Join(err, uerr)
		}
	}
	if w.settings.Load().Policy == Always && w.State() == On {
		w.Logf(logs.Warning, "Can't recover from AOF write error when the AOF fsync policy is 'always'. Exiting...")
		w.die(fmt.Errorf("writing the AOF: %w", err))
	}
	w.writeErr.Store(&err)
	w.trouble(w.parked.Load())
}

// writeWorked leaves the error state. REQUIRES: w.mu.
func (w *Writer) writeWorked() {
	if w.writeErr.Load() == nil {
		return
	}
	w.Logf(logs.Notice, "AOF write error looks solved. The server can write again.")
	w.out.lastLog = 0
	w.writeErr.Store(nil)
}
