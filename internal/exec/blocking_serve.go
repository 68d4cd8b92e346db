package exec

import (
	"sigrun/internal/acl"
	"sigrun/internal/base/clock"
	"sigrun/internal/command"
	"sigrun/internal/exec/session"
	"sigrun/internal/storage/keyspace"
)

// A wait for keys has no event. The writer itself runs the waiting command before it unlocks its partitions, and only
// the reply travels to the client's loop. Package waitlist explains why, and has the queues.

// awaitKeys registers a wait for keys that has just begun. Their partitions are locked.
func (b *blockedClients) awaitKeys(cmd *blockedCommand) {
	awaited := &cmd.request.Keys
	cmd.waiter.Keys, cmd.waiter.All = cmd.keys[:len(awaited.Any)], cmd.keys
	cmd.waiter.Class, cmd.waiter.Gone, cmd.waiter.Owner = awaited.Class, awaited.WakeOnDelete, cmd
	awaited.Any = cmd.waiter.Keys // the handler's keys are views of the input
	b.w.tx.Waits().Await(&cmd.waiter)
	b.setRetry(cmd, awaited.RetryAt)
	if cmd.session.Is(session.Closing) { // the client was killed while its handler was detached
		cmd.request.Stop()
	}
}

// serve runs the commands that wait for keys which the worker's open transaction has
// changed, oldest first. They may make further keys ready. A key whose waiters need partitions
// that are not locked, as when a read has found it expired, is left to serveExpiredOrEvicted.
func (b *blockedClients) serve() {
	if b.w.tx.Waits().HasReady() {
		b.serveReady()
	}
}

func (b *blockedClients) serveReady() {
	tx := b.w.tx
	db := tx.DB()
	b.w.turn.refreshTime(b.w.turn.clock.Mono()) // the write that made the keys ready may have been slow
	for k, ok := tx.Waits().NextReady(); ok; k, ok = tx.Waits().NextReady() {
		b.serveKey(k)
	}
	tx.Select(db)
}

// serveKey runs the commands that wait for k. The partitions of all their keys are locked.
func (b *blockedClients) serveKey(k keyspace.ReadyKey) {
	tx := b.w.tx
	tx.Select(k.DB)
	tx.Waits().EachWaiter(k, func(waiter *keyspace.Waiter) bool {
		cmd := waiter.Owner.(*blockedCommand)
		b.runAgain(cmd, cmd.spec.Run)
		tx.Select(k.DB)
		return true
	})
}

// setRetry schedules cmd to run again at the given time, or cancels the retry if at is 0. The caller has locked the
// command's partitions.
//
// When the timer fires, it serves all clients blocked on the command's first key, oldest first. This resets their
// timers, so many clients with the same retry time cost only one scan of the wait queue.
func (b *blockedClients) setRetry(cmd *blockedCommand, at clock.UnixMilli) {
	before := cmd.retryAt.Swap(at)
	if before == at {
		return
	}
	if cmd.stopRetry != nil {
		cmd.stopRetry()
	}
	if at == 0 {
		return
	}
	cmd.stopRetry = b.w.engine.Sessions.Waits.CallAt(at, b.w.turn.now, func() {
		cmd.session.Conn.Post(func(owner *worker) {
			stillDue := cmd.retryAt.CompareAndSwap(at, 0)
			if stillDue {
				owner.blocked.serveLater(keyspace.ReadyKey{Key: cmd.waiter.Keys[0], DB: cmd.waiter.DB})
			}
		})
	})
}

// serveLater serves a key that a timer has made ready. No partition is locked.
func (b *blockedClients) serveLater(k keyspace.ReadyKey) {
	if retry := b.lockToWrite([]keyspace.Key{k.Key}, false); retry.Exists() {
		b.w.turn.postAfter(retry, func(w *worker) { w.blocked.serveLater(k) })
		return
	}
	defer b.w.tx.Unlock()
	b.serveKey(k)
	b.serve()
}

// serveExpiredOrEvicted serves the clients that wait for keys which expired or were evicted
// outside of a write to them. No partition is locked. During a slow command it leaves them to a later call.
func (b *blockedClients) serveExpiredOrEvicted() {
	if tx := b.w.tx; tx.Waits().HasReady() && !tx.Locks.LockAllUnlessStalled().Exists() {
		b.serveReady()
		tx.Unlock()
	}
}

// runAgain runs a blocked command whose partitions are locked. If it blocks again, the wait
// goes on. The session may belong to another loop, so this touches only the fields that
// its own loop leaves alone while it is blocked.
func (b *blockedClients) runAgain(cmd *blockedCommand, handler command.Handler) {
	s, tx := cmd.session, b.w.tx
	if !cmd.request.Waiting() || b.w.turn.owns(s) && s.Conn.Closing() { // a popped element would be lost
		b.end(cmd.request)
		return
	}
	if !b.stillPermitted(cmd) {
		return
	}
	tx.Select(cmd.waiter.DB)
	mode := keyspace.Client
	if cmd.flags&session.NoTouch != 0 {
		mode = keyspace.NoTouch
	}
	tx.Begin(mode)
	defer tx.End()
	c := b.load(cmd)
	c.W.Buf = b.spareReply
	began := b.w.turn.clock.Mono()
	b.w.messages.beforeEffects()
	b.w.messages.tracker.withhold()
	b.w.runHandler(b.frame, handler)
	withheld := b.w.messages.tracker.takeWithheld()
	switch next := c.Outcome.Wait; {
	case next == nil:
		elapsed := b.w.turn.clock.Mono().Sub(began)
		b.w.stats.Took(c, s, elapsed)
		cmd.chargeSlot(&b.w.stats, elapsed, c.W.Buf)
		b.w.effects.commit(c, s)
		b.spareReply = nil // the result owns the buffer now
		b.finish(cmd,
			waitResult{reply: c.W.Buf, served: true, wrote: cmd.spec.Is(command.Write), term: s.Conn.Lease().Term()})
	case next.OnKeys():
		b.setRetry(cmd, next.Keys.RetryAt)
	default:
		cmd.request.WaitAgain(next)
	}
	b.w.messages.afterEffects()
	c.W.Buf = nil
	if len(withheld) > 0 {
		b.onLoopOf(s, func(owner *worker) { owner.messages.tracker.sendWithheld(s, withheld) })
	}
}

// stillPermitted checks the ACL rules again, and ends the wait if they now deny the command.
func (b *blockedClients) stillPermitted(cmd *blockedCommand) bool {
	u := cmd.session.User()
	if u.Unrestricted() {
		return true
	}
	d := b.w.acl.check(u, cmd.spec, cmd.argv, cmd.waiter.DB)
	if d.Reason == acl.Granted {
		return true
	}
	r := rejection(command.ErrNoPermission(d.Message(u, cmd.spec)))
	r.denial = d
	b.finish(cmd, r)
	return false
}
