package aof

import (
	"slices"
	"sync"
	"sync/atomic"

	"sigrun/internal/storage/feed"
)

// anchor says which replication position an offset of the feed is. See position.go.
type anchor struct {
	at uint64
	Position
}

// movedTo is the anchor of the same history at a later place of the feed.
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
	due     atomic.Bool // waiting is not empty
	mu      sync.Mutex
	waiting []anchor
	latest  anchor
	open    bool // there is a file to write them to
}

// edit calls f under the lock.
func (q *anchorQueue) edit(f func()) {
	q.mu.Lock()
	defer q.mu.Unlock()
	f()
	q.due.Store(len(q.waiting) > 0)
}

// add notes a change of history.
func (q *anchorQueue) add(a anchor) {
	q.edit(func() {
		if q.open && (a.ID != "" || q.latest.ID != "") {
			q.waiting = append(q.waiting, a)
		}
		q.latest = a
	})
}

// start begins with the latest history, for a writer that joins the feed at pos.
func (q *anchorQueue) start(pos feed.Pos) {
	q.edit(func() {
		q.open = true
		if q.latest.ID != "" {
			q.waiting = append(q.waiting, q.latest.movedTo(pos))
		}
	})
}

// stop takes back start.
func (q *anchorQueue) stop() { q.edit(func() { q.open, q.waiting = false, nil }) }

// repeat puts a in front, for a new file.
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

// annotator makes the markers of position.go. Writer.mu guards all but its queue.
type annotator struct {
	queue   anchorQueue
	bases   bases
	current anchor
	fresh   bool   // current has to go into the next head
	crc     uint32 // of the runs since then
	runEnd  uint64 // where the last announced run ends in the feed
}

// appendAnchor appends the current anchor if it is fresh.
func (a *annotator) appendAnchor(head []byte) []byte {
	if !a.fresh {
		return head
	}
	a.fresh, a.crc = false, 0
	return appendAnchor(head, a.current.Position, a.bases)
}

// appendRun announces views, the bytes of the feed before offset end.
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
	w.out.repl.queue.add(anchor{w.Feed.End(), p})
	w.kick.commit()
}
