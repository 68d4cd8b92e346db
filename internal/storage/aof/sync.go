package aof

import (
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/event"
	"sigrun/internal/storage/feed"
	"sigrun/internal/sys/logs"
	"sigrun/internal/sys/vfs"
)

const (
	syncPeriod = time.Second           // between two syncs under EverySecond
	syncBrief  = time.Millisecond      // under Always, a loop syncs inline only if the last sync took less
	syncSmall  = 1e6                   // the most bytes that a loop syncs inline
	syncSlow   = 50 * time.Millisecond // duration of a running sync after which loops leave writes to the committer
	syncStuck  = 2 * time.Second       // a sync that takes longer is reported
)

// syncState is the syncing half of a Writer. Writer.syncMu guards what is not
// atomic.
type syncState struct {
	last         commit
	upTo         uint64 // offset up to which the current file is durable
	curBroken    bool   // a sync of the current file has failed
	brokenBefore uint64 // a sync of an earlier file has failed: bytes before here may be lost; 0 if none

	took     atomic.Int64             // a copy of last.took that can be read without syncMu
	started  clock.Atomic[clock.Mono] // when the sync under way began; 0 if there is none
	asked    clock.Atomic[clock.Mono] // when EverySecond last asked for a sync
	delayed  atomic.Uint64            // syncs that were due while another was still under way
	anchored atomic.Bool              // a replication marker is unsynced, which upTo does not show
	reported atomic.Bool              // the sync under way has been logged as too slow
}

// commit records the timing of one write and sync, for group commit.
type commit struct {
	ended clock.Mono
	took  time.Duration
	// expect is where the feed will end once the clients that this commit answers have
	// written as much again.
	expect uint64
}

func (s *syncState) reset(upTo uint64, now clock.Mono) {
	s.took.Store(int64(syncBrief)) // unknown so far; leave the first sync to the committer
	s.upTo, s.curBroken, s.brokenBefore = upTo, false, 0
	s.asked.Store(now)
}

// broken reports whether a failed sync may have lost bytes that no newer base holds.
func (s *syncState) broken() bool { return s.curBroken || s.brokenBefore > 0 }

// slow tells whether a sync is under way that takes long.
func (s *syncState) slow(clk clock.Clock) bool {
	started := s.started.Load()
	return started != 0 && clk.Mono().Sub(started) > syncSlow
}

// syncCurrent syncs the current file f, which holds the feed's bytes before offset
// upTo. REQUIRES: w.syncMu.
func (w *Writer) syncCurrent(f vfs.File, upTo uint64) error {
	s := &w.synced
	if anchored := s.anchored.Swap(false); s.upTo >= upTo && !anchored || s.curBroken {
		return nil // after a failed sync, a later success would prove nothing
	}
	began := max(w.Clock.Mono(), 1)
	s.started.Store(began)
	err := f.Sync()
	s.started.Store(0)
	if w.settings.Load().Policy == Always {
		w.took("aof-fsync-always", began)
	}
	s.reported.Store(false)
	if err != nil {
		w.syncFailed(err)
		return err
	}
	s.upTo = upTo
	if !s.broken() && !w.dead.Load() {
		w.setDurable(upTo)
	}
	return nil
}

// syncFailed records a failed sync. Under the policy Always that is fatal. Otherwise only a rewrite clears the error.
// REQUIRES: w.syncMu.
func (w *Writer) syncFailed(err error) {
	w.synced.curBroken = true
	if w.settings.Load().Policy == Always && w.State() == On {
		w.Logf(logs.Warning, "Can't persist AOF for fsync error when the AOF fsync policy is 'always': %s. Exiting...",
			vfs.Reason(err))
		w.die(fmt.Errorf("syncing the AOF: %w", err)) // before syncErr is seen, see Safe
	} else {
		w.Logf(logs.Warning, "Fail to fsync the AOF file: %s.", vfs.Reason(err))
	}
	w.syncErr.Store(&err)
}

// syncHealed clears a sync error if a new base, which holds all effects before offset split, covers the bytes that may
// have been lost. REQUIRES: w.syncMu.
func (w *Writer) syncHealed(split uint64) {
	s := &w.synced
	if s.brokenBefore > 0 && s.brokenBefore <= split {
		s.brokenBefore = 0
	}
	if s.broken() || w.syncErr.Load() == nil {
		return
	}
	w.syncErr.Store(nil)
	w.setDurable(max(s.upTo, split))
	w.Logf(logs.Notice, "AOF write error looks solved. The server can write again.")
}

// NeedsRewrite reports whether only a rewrite can end the error state.
func (w *Writer) NeedsRewrite() bool { return w.syncErr.Load() != nil }

// syncRound writes the pending part of the feed to the current file, and syncs the file.
func (w *Writer) syncRound() {
	w.syncMu.Lock()
	w.commitLocked()
	w.syncMu.Unlock()
	w.afterWrite()
}

// trySyncRound writes and syncs on the calling event loop under the policy Always, and reports whether it did. It
// declines if the sync may be slow, another sync is running, or a file switch is pending.
func (w *Writer) trySyncRound() bool {
	if !w.syncsAlways() || w.State() != On || w.split.Load() != noSplit {
		return false
	}
	brief := time.Duration(w.synced.took.Load()) < syncBrief && w.Feed.End()-w.durable.Load() <= syncSmall
	if !brief || !w.syncMu.TryLock() {
		return false
	}
	w.commitLocked()
	w.syncMu.Unlock()
	w.afterWrite()
	return true
}

// commitLocked writes the pending part of the feed and syncs it, but does not wake waiting replies. REQUIRES: w.syncMu.
func (w *Writer) commitLocked() {
	began, before := w.Clock.Mono(), w.synced.upTo
	w.mu.Lock()
	err := w.writeOut(w.writable())
	cur, upTo := w.out.cur, w.written.Load()
	w.mu.Unlock()
	if err == nil && cur != nil {
		_ = w.syncCurrent(cur.file, upTo) // syncCurrent has recorded the error
	}
	if n := w.synced.upTo - before; n > 0 { // an empty round says nothing about the disk's speed
		now := w.Clock.Mono()
		w.synced.last = commit{ended: now, took: now.Sub(began), expect: w.Feed.End() + n}
		w.synced.took.Store(int64(now.Sub(began)))
	}
}

// switchFiles moves to the next file if a rewrite has started its snapshot. The current file is complete and durable
// before the next one gets its first byte: otherwise a power cut could leave a hole in the middle of the AOF. Loops
// park their replies meanwhile.
func (w *Writer) switchFiles() {
	if w.split.Load() == noSplit {
		return
	}
	w.syncMu.Lock()
	w.mu.Lock()
	w.switchLocked()
	w.mu.Unlock()
	w.syncMu.Unlock()
	w.afterWrite()
}

// switchLocked writes, syncs and closes the current file at offset w.split, and continues in the next one. REQUIRES:
// w.syncMu and w.mu.
func (w *Writer) switchLocked() {
	o, s, split := &w.out, &w.synced, w.split.Load()
	if split == noSplit || w.writeOut(split) != nil {
		return
	}
	if w.syncCurrent(o.cur.file, split) != nil && w.dead.Load() {
		return
	}
	if err := o.cur.file.Close(); err != nil {
		// The file was synced above, so this error is only logged.
		w.Logf(logs.Warning, "Error closing the AOF file %s: %s", o.cur.name, vfs.Reason(err))
	}
	if s.curBroken {
		s.curBroken, s.brokenBefore = false, split
	}
	s.upTo = split
	o.enter(o.next, o.next.db)
	o.repl.queue.repeat(o.repl.current.movedTo(feed.Pos{Offset: split, DB: o.next.db}))
	o.next = nil
	w.split.Store(noSplit)
}

// commitRound does the committer goroutine's work: a pending file switch, the write and, under Always, the sync.
func (w *Writer) commitRound() {
	w.switchFiles()
	if w.syncsAlways() {
		w.syncRound()
	} else {
		w.push()
	}
}

// commit runs one round of the committer goroutine. Under Always, it first waits briefly for more writes to share the
// sync.
func (c *groupCommit) commit(w *Writer) {
	if w.syncsAlways() {
		w.syncMu.Lock()
		last := w.synced.last
		w.syncMu.Unlock()
		c.await(w, last)
	}
	w.commitRound()
}

// groupCommit delays an fsync briefly, so that more writes share it. Clients that get their replies write again at
// once. If the first of them were synced alone, the others would wait for that sync and then for their own.
//
// Only the committer uses it, except that loops read expect.
type groupCommit struct {
	expect  atomic.Uint64 // loops need not wake the committer until the feed reaches this offset
	skip    int           // how many of the next syncs are not delayed
	penalty int           // the backoff for skip; doubles each time that a delay times out
}

// Group commit delays a sync by at most half the duration of the last one, counting no more than longSync
// of that duration. penaltyMost caps groupCommit.penalty.
const (
	longSync    = 10 * time.Millisecond
	penaltyMost = 63
)

// await waits until the feed reaches the offset last.expect, or until it times out.
func (c *groupCommit) await(w *Writer, last commit) {
	left := last.ended.Add(min(last.took, longSync) / 2).Sub(w.Clock.Mono())
	switch {
	case left <= 0, last.took < syncBrief:
		return // clients have had time to write again, or waiting would cost more than a sync
	case c.skip > 0:
		c.skip--
		return
	}
	c.expect.Store(last.expect)
	late := clock.NewTimer(left)
	c.penalty = min(2*c.penalty+1, penaltyMost)
	for waiting := true; w.Feed.End() < last.expect && waiting; {
		select {
		case <-w.kick.toCommit:
		case <-late.C:
			waiting = false
		case <-w.kick.quit:
			waiting = false
		}
	}
	if w.Feed.End() >= last.expect {
		c.penalty = 0
	}
	late.Stop()
	c.expect.Store(0)
	c.skip = c.penalty
}

// Cron is to be called some ten times a second. It repeats failed writes and
// asks for the syncs of EverySecond. It never blocks.
func (w *Writer) Cron() {
	if !w.active.Load() {
		return
	}
	s := w.settings.Load()
	behind := w.written.Load()
	if s.Policy == Always {
		behind = w.durable.Load()
	}
	if (behind < w.Feed.End() || w.out.repl.queue.due.Load()) && !w.dead.Load() {
		w.kick.commit()
	}
	if s.Policy == EverySecond && !w.syncDisabled(s) {
		w.syncEverySecond()
	}
}

// NextWrite returns an event that fires after the next write or SetSaving. While the settings disable syncing, these
// can change the result of RequestSync without a call of OnDurable.
func (w *Writer) NextWrite() event.Event { return w.wrote.Next() }

// RequestSync requests an early sync, unless the bytes before offset upTo are durable. It reports whether they are as
// safe as the settings will ever make them. It never blocks.
func (w *Writer) RequestSync(upTo uint64) bool {
	switch state := w.State(); {
	case state != On:
		return state == Off
	case w.syncDisabled(w.settings.Load()):
		return w.Written() >= upTo
	case w.Durable() >= upTo:
		return true
	case w.Err() == nil:
		w.kick.sync()
	}
	return false
}

// syncEverySecond asks for a sync if one is due.
func (w *Writer) syncEverySecond() {
	s, now := &w.synced, w.Clock.Mono()
	started := s.started.Load()
	if started != 0 && now.Sub(started) > syncStuck && s.reported.CompareAndSwap(false, true) {
		w.Logf(logs.Notice, "Asynchronous AOF fsync is taking too long (disk is busy?). Writing the AOF buffer "+
			"without waiting for fsync to complete, this may slow down the server.")
	}
	asked := s.asked.Load()
	if now.Sub(asked) < syncPeriod || !s.asked.CompareAndSwap(asked, now) {
		return
	}
	if started != 0 {
		s.delayed.Add(1)
		return
	}
	w.kick.sync()
}

// workers are the writer's goroutines.
type workers struct {
	toCommit, toSync event.Wakeup
	quit             chan struct{}
	started, stopped sync.Once
	wait             sync.WaitGroup
}

func (k *workers) init() {
	k.toCommit = event.NewWakeup()
	k.toSync = event.NewWakeup()
	k.quit = make(chan struct{})
}

// start starts the goroutines, the first time that it is called.
func (k *workers) start(w *Writer) {
	k.started.Do(func() {
		k.wait.Go(func() { k.run(k.toCommit, func() { w.groupCommit.commit(w) }) })
		k.wait.Go(func() { k.run(k.toSync, w.syncRound) })
	})
}

func (k *workers) run(requests chan struct{}, work func()) {
	for {
		select {
		case <-requests:
			work()
		case <-k.quit:
			return
		}
	}
}

// stop ends the goroutines and waits for them. They cannot be started again.
func (k *workers) stop() {
	k.started.Do(func() {})
	k.stopped.Do(func() { close(k.quit) })
	k.wait.Wait()
}

func (k *workers) commit() { k.toCommit.Raise() }
func (k *workers) sync()   { k.toSync.Raise() }
