package blocking

import (
	"sigrun/internal/acl"
	"sigrun/internal/command"
	"sigrun/internal/exec/access"
	"sigrun/internal/exec/session"
	"sigrun/internal/storage/keyspace"
)

// A wait for keys has no event. The writer itself runs the waiting command before it unlocks its partitions, and only
// the reply travels to the client's loop. Package waitlist explains why, and has the queues.

// awaitKeys registers a wait for keys that has just begun. Their partitions are locked.
func (b *Clients) awaitKeys(w *saved) {
	awaited := &w.request.Keys
	w.waiter.Keys, w.waiter.All = w.keys[:len(awaited.Any)], w.keys
	w.waiter.Class, w.waiter.Gone, w.waiter.Owner = awaited.Class, awaited.Gone, w
	awaited.Any = w.waiter.Keys // the handler's keys are views of the input
	b.Turn.Tx.Waits().Await(&w.waiter)
	b.setRetry(w, awaited.RetryAt)
	if w.session.Is(session.Closing) { // it was killed while the handler ran beside its loop
		w.request.Stop()
	}
}

// KeysOf returns all keys of the command in which s waits for keys, or nil. The caller has locked
// all partitions.
func KeysOf(s *session.Session) []keyspace.Key {
	if s.Blocked() && s.Wait.OnKeys() {
		return savedOf(s.Wait).keys
	}
	return nil
}

// Serve runs the commands that wait for keys which the worker's open transaction has
// changed, oldest first. They may make further keys ready. A key whose waiters need partitions
// that are not locked, as when a read has found it expired, is left to ServeExpiredOrEvicted.
func (b *Clients) Serve() {
	if b.Turn.Tx.Waits().HasReady() {
		b.serveReady()
	}
}

func (b *Clients) serveReady() {
	tx := b.Turn.Tx
	db, dirty := tx.DB(), tx.Dirty
	b.Turn.RefreshTime(b.Turn.Clock.Mono()) // the command that made them ready may have been slow
	for k, ok := tx.Waits().NextReady(); ok; k, ok = tx.Waits().NextReady() {
		b.serveKey(k)
	}
	tx.Select(db)
	tx.Dirty = dirty
}

// serveKey runs the commands that wait for k. The partitions of all their keys are locked.
func (b *Clients) serveKey(k keyspace.ReadyKey) {
	tx := b.Turn.Tx
	tx.Select(k.DB)
	tx.Waits().EachWaiter(k, func(waiter *keyspace.Waiter) bool {
		w := waiter.Owner.(*saved)
		b.runAgain(w, w.spec.Run)
		tx.Select(k.DB)
		return true
	})
}

// setRetry has the command of w run again at a time in Unix milliseconds, or with 0 at none. Its partitions are locked.
//
// The timer serves all who wait for the first key, so that the oldest comes first. That sets their timers anew, and
// many clients that wait for the same moment cost one pass.
func (b *Clients) setRetry(w *saved, at int64) {
	before := w.retryAt.Swap(at)
	if before == at {
		return
	}
	if w.stopRetry != nil {
		w.stopRetry()
	}
	if at == 0 {
		return
	}
	w.stopRetry = b.Waits.CallAt(at, b.Turn.Now, func() {
		w.session.Conn.Post(func(home *Clients) {
			stillDue := w.retryAt.CompareAndSwap(at, 0)
			if stillDue {
				home.serveLater(keyspace.ReadyKey{Key: w.waiter.Keys[0], DB: w.waiter.DB})
			}
		})
	})
}

// serveLater serves a key that a timer has made ready. No partition is locked.
func (b *Clients) serveLater(k keyspace.ReadyKey) {
	if blockedReason := b.lockToWrite([]keyspace.Key{k.Key}, false); blockedReason.Exists() {
		b.Turn.PostAfter(blockedReason, func(b *Clients) { b.serveLater(k) })
		return
	}
	defer b.Turn.Tx.Unlock()
	b.serveKey(k)
	b.Serve()
}

// ServeExpiredOrEvicted serves the clients that wait for keys which expired or were evicted
// outside of a write to them. No partition is locked. During a slow command it leaves them to a later call.
func (b *Clients) ServeExpiredOrEvicted() {
	if tx := b.Turn.Tx; tx.Waits().HasReady() && !tx.Locks.LockAllUnlessStalled().Exists() {
		b.serveReady()
		tx.Unlock()
	}
}

// runAgain runs a blocked command whose partitions are locked. If it blocks again, the wait
// goes on. The session may belong to another loop, so this touches only the fields that
// its own loop leaves alone while it is blocked.
func (b *Clients) runAgain(w *saved, handler command.Handler) {
	s, tx := w.session, b.Turn.Tx
	if !w.request.Waiting() || b.Turn.Owns(s) && s.Conn.Closing() { // whatever it popped would be lost
		b.end(w.request)
		return
	}
	if !b.stillPermitted(w) {
		return
	}
	tx.Select(w.waiter.DB)
	tx.NoTouch, tx.SeeExpired = w.flags&session.NoTouch != 0, false
	c := b.load(w)
	c.W.Buf = b.spareReply
	began := b.Turn.Clock.Mono()
	b.Messages.BeforeEffects(b.Runner.Effects)
	b.Messages.Tracker.Withhold()
	b.Runner.RunHandler(b.Frame, handler)
	withheld := b.Messages.Tracker.TakeWithheld()
	switch next := c.Outcome.Wait; {
	case next == nil:
		nanos := b.Turn.Clock.Mono() - began
		b.Runner.Stats.Took(c, s, nanos)
		w.chargeSlot(b.Runner.Stats, nanos, c.W.Buf)
		b.Runner.Effects.Commit(c, s)
		b.spareReply = nil // the result owns the buffer now
		b.finish(w, result{reply: c.W.Buf, served: true, wrote: w.spec.Is(command.Write), term: s.Conn.Lease().Term()})
	case next.OnKeys():
		b.setRetry(w, next.Keys.RetryAt)
	default:
		w.request.WaitAgain(next)
	}
	b.Messages.AfterEffects(b.Runner.Effects)
	c.W.Buf = nil
	if len(withheld) > 0 {
		b.onLoopOf(s, func(home *Clients) { home.Messages.Tracker.SendWithheld(s, withheld) })
	}
}

// stillPermitted checks the ACL rules again, and ends the wait if they now deny the command.
func (b *Clients) stillPermitted(w *saved) bool {
	u := w.session.User()
	if u.Free() {
		return true
	}
	d := b.Access.Check(u, w.spec, w.argv, w.waiter.DB)
	if d.Reason == acl.Granted {
		return true
	}
	r := rejection(access.NoPermission(d.Message(u, w.spec)))
	r.denial = d
	b.finish(w, r)
	return false
}
