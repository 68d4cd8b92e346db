package quorum

import (
	"errors"
	"fmt"
	"time"

	"sigrun/internal/quorum/wal"
)

// fullDiskRetry is how long a write waits after it has found the disk full.
const fullDiskRetry = 5 * Beat

// disk is the queue of writes to the log. One runs at a time, and the appends that arrive meanwhile share one sync.
type disk struct {
	n       *Node
	queue   []*write // the first may be running
	running bool
	queued  wal.State     // of the last append
	since   time.Duration // when the first write of the queue was first tried; 0 if it was not
	retryAt time.Duration
	full    bool // the first write has found the disk full
}

// write is some appends, or one other operation.
type write struct {
	batches   []wal.Batch
	operation func() error
	then      []func()
	cancelled bool
}

// append queues b, and calls then once b and all earlier writes are durable.
//
// A new commit index alone is not worth a write. The leader repeats it after a restart.
func (d *disk) append(b wal.Batch, then func()) {
	voteChanged := b.State.Term != d.queued.Term || b.State.Vote != d.queued.Vote
	if voteChanged || len(b.Entries) > 0 {
		d.add(b)
	}
	if len(d.queue) == 0 {
		then()
		return
	}
	last := d.queue[len(d.queue)-1]
	last.then = append(last.then, then)
}

// syncCommit makes a commit index durable.
func (d *disk) syncCommit(state wal.State) {
	if state != d.queued {
		d.add(wal.Batch{State: state})
	}
}

func (d *disk) add(b wal.Batch) {
	d.queued = b.State
	if !d.endsWithOpenAppend() {
		d.queue = append(d.queue, new(write))
	}
	last := d.queue[len(d.queue)-1]
	last.batches = append(last.batches, b)
}

// endsWithOpenAppend reports whether the last write is an append that has not been tried yet.
func (d *disk) endsWithOpenAppend() bool {
	count := len(d.queue)
	tried := count == 1 && (d.running || d.full)
	return count > 0 && !tried && d.queue[count-1].operation == nil
}

// run queues another operation of the log. then may be nil.
func (d *disk) run(operation func() error, then func()) {
	w := &write{operation: operation}
	if then != nil {
		w.then = append(w.then, then)
	}
	d.queue = append(d.queue, w)
}

// cancel forgets all writes. One that is running still ends before the next begins.
func (d *disk) cancel() {
	d.queued, d.full, d.retryAt = wal.State{}, false, 0
	if !d.running {
		d.queue, d.since = nil, 0
		return
	}
	d.queue = d.queue[:1]
	d.queue[0].cancelled = true
}

func (d *disk) idle() bool { return len(d.queue) == 0 }

// stalledFor is how long the oldest write has been waiting for the disk.
func (d *disk) stalledFor() time.Duration {
	if d.since == 0 {
		return 0
	}
	return d.n.now - d.since
}

func (d *disk) advance() {
	if d.running || d.idle() || d.n.now < d.retryAt {
		return
	}
	if !d.full {
		d.since = d.n.now
	}
	d.running = true
	w, log := d.queue[0], d.n.log
	if w.operation != nil {
		d.n.do(Write{w.operation})
		return
	}
	d.n.do(Write{func() error { return log.Append(w.batches) }})
}

// Written reports the end of a Write.
func (n *Node) Written(err error) {
	d := &n.disk
	w := d.queue[0]
	d.running = false
	switch {
	case w.cancelled:
		d.queue, d.since = d.queue[1:], 0
	case errors.Is(err, wal.ErrNoSpace):
		d.retryLater(err)
	case err != nil:
		n.fail(fmt.Errorf("writing the group's log: %w", err))
	default:
		d.finish(w)
	}
}

func (d *disk) retryLater(err error) {
	if !d.full {
		d.n.warnf("The group's log cannot be written: %v. This member acknowledges nothing until there is room.", err)
	}
	d.full, d.retryAt = true, d.n.now+fullDiskRetry
}

func (d *disk) finish(w *write) {
	if d.full {
		d.n.noticef("The group's log can be written again.")
	}
	d.queue[0] = nil
	d.queue, d.since, d.full = d.queue[1:], 0, false
	for _, then := range w.then {
		then()
	}
}
