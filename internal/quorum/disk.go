package quorum

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"sigrun/internal/base/invariant"
	"sigrun/internal/quorum/wal"
)

// Raft needs a vote or an entry to be on disk before the member tells anybody of it. If a step waited for the sync, a
// slow disk would hold up heartbeats too, and cause elections. So a step only queues the write, together with what has
// to follow it, such as sending the acknowledgement. The driver runs one write at a time, and reports to Written.
//
// A write that finds the disk full has changed nothing. It stays at the head of the queue and is tried again. After any
// other error the state of the file is unknown, and the member stops.

// fullDiskRetry is how long a write waits after it has found the disk full.
const fullDiskRetry = 5 * Beat

// disk is the queue of writes to the log. One runs at a time, and the appends that arrive meanwhile share one sync.
type disk struct {
	n       *Node
	queue   []*write      // oldest first; the first write may be running
	running *write        // nil if no write is running
	queued  wal.State     // the hard state in the last queued append
	since   time.Duration // when the write blocking the queue was first tried, or 0
	retryAt time.Duration
	full    bool // the first write of the queue has found the disk full

	startedAt time.Duration // when the latest write started

	// cleanups are writes that shorten the log. They bypass the queue, because an append may be waiting for the disk
	// space that they free. That is safe, because they touch only entries that are committed and durable.
	cleanups       []*write
	cleanupRetryAt time.Duration
}

// write is either a batch of appends or one other operation on the log.
type write struct {
	batches   []wal.Batch
	size      int // bytes of entry data in batches
	operation func() error
	staged    *wal.Staged // a snapshot that the operation gives to the log, or nil
	then      []func()
	cancelled bool
}

// append queues b. The callback runs once b and all earlier writes are durable.
//
// A new commit index alone is not written before the next heartbeat, because the leader resends it after a restart.
func (d *disk) append(b wal.Batch, then func()) {
	voteChanged := b.State.Term != d.queued.Term || b.State.Vote != d.queued.Vote
	if voteChanged || len(b.Entries) > 0 {
		d.add(b)
	}
	if len(d.queue) == 0 {
		then()
		return
	}
	// Even if b needs no write, the callback must wait: it may acknowledge entries that are still in the queue.
	last := d.queue[len(d.queue)-1]
	last.then = append(last.then, then)
}

// syncCommit makes a commit index durable.
func (d *disk) syncCommit(state wal.State) {
	if state != d.queued {
		d.add(wal.Batch{State: state})
	}
}

// beat makes the commit index durable once the writes pause. A member that starts again without a leader can show and
// save its data only up to there.
func (d *disk) beat() {
	if n := d.n; n.raft != nil && d.idle() && n.now-d.startedAt >= Beat {
		d.syncCommit(n.raft.hard)
	}
}

// writeEntries limits the size of one write, in multiples of Config.EntrySize, so that a disk that works through a
// backlog shows progress.
const writeEntries = 4

func (d *disk) add(b wal.Batch) {
	keepsVote := b.State.Term > d.queued.Term || d.queued.Vote == 0 || b.State.Vote == d.queued.Vote
	invariant.Assert(b.State.Term >= d.queued.Term, "quorum: the stored term goes back")
	invariant.Assert(keepsVote, "quorum: the stored vote changes within a term")
	d.queued = b.State
	limit := writeEntries * d.n.cfg.EntrySize
	for first, rest := true, b.Entries; first || len(rest) > 0; first = false {
		if !d.endsWithOpenAppend() || d.queue[len(d.queue)-1].size >= limit {
			d.queue = append(d.queue, new(write))
		}
		w, count := d.queue[len(d.queue)-1], 0
		for ; count < len(rest) && w.size < limit; count++ {
			w.size += len(rest[count].GetData())
		}
		w.batches = append(w.batches, wal.Batch{State: b.State, Entries: rest[:count]})
		rest = rest[count:]
	}
}

// endsWithOpenAppend reports whether the last write is an append that has not been tried yet.
func (d *disk) endsWithOpenAppend() bool {
	count := len(d.queue)
	tried := count == 1 && (d.running == d.queue[0] || d.full)
	return count > 0 && !tried && d.queue[count-1].operation == nil
}

// run queues a log operation other than an append. The operation takes ownership of staged, which may be nil.
func (d *disk) run(staged *wal.Staged, operation func() error, then func()) {
	d.queue = append(d.queue, &write{operation: operation, staged: staged, then: []func(){then}})
}

// cleanUp schedules an operation that shortens the log. It runs ahead of the queued writes.
func (d *disk) cleanUp(staged *wal.Staged, operation func() error, then func()) {
	d.cleanups = append(d.cleanups, &write{operation: operation, staged: staged, then: []func(){then}})
}

// cancel drops all pending writes and their callbacks. A running write still finishes before the next one starts.
func (d *disk) cancel() {
	for _, w := range slices.Concat(d.queue, d.cleanups) {
		w.cancelled = true
		if w != d.running {
			d.n.snapshots.discard(&w.staged)
		}
	}
	*d = disk{n: d.n, running: d.running}
}

func (d *disk) idle() bool { return d.running == nil && len(d.queue) == 0 && len(d.cleanups) == 0 }

// stalledFor is how long the oldest write has been waiting for the disk.
func (d *disk) stalledFor() time.Duration {
	if d.since == 0 {
		return 0
	}
	return d.n.now - d.since
}

func (d *disk) advance() {
	switch now := d.n.now; {
	case d.running != nil:
	case len(d.cleanups) > 0 && now >= d.cleanupRetryAt:
		d.start(d.cleanups[0])
	case len(d.queue) > 0 && now >= d.retryAt:
		d.start(d.queue[0])
	}
}

func (d *disk) start(w *write) {
	if !d.full {
		d.since = d.n.now
	}
	d.running, d.startedAt = w, d.n.now
	if w.operation != nil {
		d.n.do(Write{w.operation})
		return
	}
	log := d.n.log
	d.n.do(Write{func() error { return log.Append(w.batches) }})
}

// Written reports the end of a Write.
func (n *Node) Written(err error) {
	d := &n.disk
	invariant.Assert(d.running != nil, "quorum: Written without a write")
	w, noSpace := d.running, errors.Is(err, wal.ErrNoSpace)
	d.running = nil
	switch {
	case w.cancelled:
		n.snapshots.discard(&w.staged)
	case err != nil && !noSpace:
		n.fail(fmt.Errorf("writing the group's log: %w", err))
	case slices.Contains(d.cleanups, w):
		d.endCleanup(w, noSpace)
	case noSpace:
		d.retryLater(err)
	default:
		d.finish(w)
	}
}

// endCleanup completes the first cleanup. If the disk was full, it requeues that cleanup behind the others instead.
func (d *disk) endCleanup(w *write, noSpace bool) {
	invariant.Assert(w == d.cleanups[0], "quorum: cleanups end out of order")
	d.cleanups = d.cleanups[1:]
	if !d.full {
		d.since = 0
	}
	if noSpace {
		d.cleanups, d.cleanupRetryAt = append(d.cleanups, w), d.n.now+fullDiskRetry
		return
	}
	w.finish()
}

func (d *disk) retryLater(err error) {
	if !d.full {
		d.n.warnf("The group's log cannot be written: %v. Free some disk space. Until then, this member cannot "+
			"acknowledge writes.", err)
	}
	d.full, d.retryAt = true, d.n.now+fullDiskRetry
}

func (d *disk) finish(w *write) {
	invariant.Assert(w == d.queue[0], "quorum: writes end out of order")
	if d.full {
		d.n.noticef("The group's log can be written again.")
	}
	d.queue[0] = nil
	d.queue, d.since, d.full = d.queue[1:], 0, false
	w.finish()
}

func (w *write) finish() {
	for _, then := range w.then {
		then()
	}
}
