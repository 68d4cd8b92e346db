package aof

import (
	"slices"
	"sync"
	"sync/atomic"

	"sigrun/internal/storage/feed"
)

// anchor maps an offset in the feed to a replication position. See position.go.
type anchor struct {
	at uint64
	Position
	note string // see Writer.Note
}

// movedTo returns the anchor for the same replication history at a later position in the feed.
func (a anchor) movedTo(to feed.Pos) anchor {
	a.Offset += int64(to.Offset - a.at)
	a.at = to.Offset
	if to.DB >= 0 {
		a.DB = to.DB
	}
	return a
}

// anchorQueue holds the anchors that wait to be written, in the order of the feed. It has
// its own lock, so that a change of history never waits for the disk.
type anchorQueue struct {
	due     atomic.Bool // len(waiting) > 0, readable without mu
	mu      sync.Mutex
	waiting []anchor
	latest  anchor
	open    bool // there is a file to write anchors to
}

// edit calls f under the lock.
func (q *anchorQueue) edit(f func()) {
	q.mu.Lock()
	defer q.mu.Unlock()
	f()
	q.due.Store(len(q.waiting) > 0)
}

// add records that the replication history changes at a, and queues a if it has to be written.
func (q *anchorQueue) add(a anchor) {
	q.edit(func() {
		if q.open && (a.ID != "" || q.latest.ID != "") {
			q.waiting = append(q.waiting, a)
		}
		q.latest = a
	})
}

// start enables the queue for a writer that begins reading the feed at pos, and queues the current replication
// position.
func (q *anchorQueue) start(pos feed.Pos) {
	q.edit(func() {
		q.open = true
		if q.latest.ID != "" {
			q.waiting = append(q.waiting, q.latest.movedTo(pos))
		}
	})
}

// stop disables the queue and drops the waiting anchors.
func (q *anchorQueue) stop() { q.edit(func() { q.open, q.waiting = false, nil }) }

// repeat puts the anchor at the front of the queue, so that a new file begins with it.
func (q *anchorQueue) repeat(a anchor) {
	if a.ID != "" {
		q.edit(func() { q.waiting = slices.Insert(q.waiting, 0, a) })
	}
}

// renew repeats the latest anchor at the present end of f, which the writer has not passed.
func (q *anchorQueue) renew(f *feed.Feed) {
	q.edit(func() {
		if q.latest.ID != "" {
			q.waiting = append(q.waiting, q.latest.movedTo(f.SnapshotPos(nil)))
		}
	})
}

// first returns the next anchor, if it lies at or before offset end.
func (q *anchorQueue) first(end uint64) (a anchor, ok bool) {
	if q.due.Load() {
		q.edit(func() {
			if ok = len(q.waiting) > 0 && q.waiting[0].at <= end; ok {
				a = q.waiting[0]
			}
		})
	}
	return a, ok
}

// pop removes the first anchor.
func (q *anchorQueue) pop() { q.edit(func() { q.waiting = q.waiting[1:] }) }

// annotator generates the markers that record the replication position in the AOF; see position.go. Writer.mu guards
// all fields but queue.
type annotator struct {
	queue   anchorQueue
	bases   bases
	current anchor
	fresh   bool   // the current anchor has yet to be written
	crc     uint32 // checksum of the feed bytes since the last anchor
	runEnd  uint64 // feed offset at which the last repl-run marker's range ends
}

// appendAnchor appends a marker for the current anchor, unless that was already done.
func (a *annotator) appendAnchor(head []byte) []byte {
	if !a.fresh {
		return head
	}
	a.fresh, a.crc = false, 0
	return appendAnchor(head, a.current.Position, a.bases, a.current.note)
}

// appendRun appends a repl-run marker with the size and the checksum of views, which are the feed's bytes up to offset
// end.
func (a *annotator) appendRun(head []byte, views [][]byte, end uint64) []byte {
	size := 0
	for _, v := range views {
		size += len(v)
		a.crc = updateRunCRC(a.crc, v)
	}
	a.runEnd = end
	return appendRun(head, uint64(size), a.crc)
}

// SetPosition records that the present end of the feed is the replication position p, and
// that the bytes from there on belong to its history. An empty ID ends the history. The
// caller keeps others from appending. It does not wait for the disk.
func (w *Writer) SetPosition(p Position) {
	w.out.repl.queue.add(anchor{at: w.Feed.End(), Position: p})
	w.kick.commit()
}

// Note writes a text at the present end of the feed, in an anchor. A load returns the last one. The caller keeps others
// from appending. It does not wait for the disk.
func (w *Writer) Note(text string) {
	q := &w.out.repl.queue
	q.edit(func() {
		if q.open && text != "" {
			a := q.latest.movedTo(w.Feed.SnapshotPos(nil))
			a.note = text
			q.waiting = append(q.waiting, a)
		}
	})
	w.kick.commit()
}
