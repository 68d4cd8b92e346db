package blocking

import (
	"time"

	"sigrun/internal/acl"
	"sigrun/internal/base/clock"
	"sigrun/internal/command"
	"sigrun/internal/exec/access"
	"sigrun/internal/exec/session"
	"sigrun/internal/exec/state"
	"sigrun/internal/storage/keyspace"
)

// Serve runs the commands that wait for keys which the worker's open transaction has
// changed, oldest first. They may make further keys ready. A key whose waiters need shards
// that are not locked, as when a read has found it expired, is left to ServeVanished.
func (b *Clients) Serve() {
	if b.Turn.Tx.Waits().HasReady() {
		b.serveReady()
	}
}

func (b *Clients) serveReady() {
	tx := b.Turn.Tx
	db, dirty := tx.DB(), tx.Dirty
	tx.SetNow(b.Turn.Clock.Millis()) // the command that made them ready may have been slow
	for k, ok := tx.Waits().NextReady(); ok; k, ok = tx.Waits().NextReady() {
		b.serveKey(k)
	}
	tx.Select(db)
	tx.Dirty = dirty
}

// serveKey runs the commands that wait for k. The shards of all their keys are locked.
func (b *Clients) serveKey(k keyspace.ReadyKey) {
	tx := b.Turn.Tx
	tx.Select(k.DB)
	tx.Waits().EachWaiter(k, func(waiter *keyspace.Waiter) bool {
		b.runAgain(waiter.Owner.(*wait))
		tx.Select(k.DB)
		return true
	})
}

// holdsWrites are the states in which a command must not run although its timer has fired.
const holdsWrites = state.Exclusive | state.Stopping | state.Paused | state.WritesHeld

// heldRetry is how often such a command looks whether that state has ended. A loop without connections has no
// cron that could look.
const heldRetry = 10 * time.Millisecond

// serveLater serves a key that a timer has made ready. No shard is locked.
func (b *Clients) serveLater(k keyspace.ReadyKey) {
	if b.State.Any(holdsWrites) {
		loop := b.Turn.Loop
		clock.AfterFunc(b.Turn.Clock.Source, heldRetry, func() {
			loop.Post(func(b *Clients) { b.serveLater(k) })
		})
		return
	}
	if stall := b.Turn.LockFor(command.Write, []keyspace.Key{k.Key}); stall.Exists() {
		b.Turn.Parking.PostAfter(stall, func(b *Clients) { b.serveLater(k) })
		return
	}
	defer b.Turn.Tx.Unlock()
	b.serveKey(k)
	b.Serve()
}

// ServeVanished serves the clients that wait for keys which expired or were evicted
// outside of a write to them. No shard is locked. During a slow command it leaves them to a later call.
func (b *Clients) ServeVanished() {
	if tx := b.Turn.Tx; tx.Waits().HasReady() && !tx.Locks.LockAllUnlessStalled().Exists() {
		b.serveReady()
		tx.Unlock()
	}
}

// runAgain runs a blocked command whose shards are locked. If it blocks again, the wait
// goes on. The session may belong to another loop, so this touches only the fields that
// its own loop leaves alone while it is blocked.
func (b *Clients) runAgain(w *wait) {
	s, tx := w.session, b.Turn.Tx
	if w.Ended() || b.Turn.Owns(s) && s.Conn.Closing() { // whatever it popped would be lost
		w.end(tx)
		return
	}
	if !b.stillPermitted(w) {
		return
	}
	tx.Select(w.waiter.DB)
	tx.NoTouch, tx.SeeExpired = w.flags&session.NoTouch != 0, false
	c := b.load(w)
	began := b.Turn.Clock.Source.Mono()
	if b.Runner.Effects.InGroup() {
		b.Messages.BeforeEffects(c.Spec)
	}
	b.Messages.Tracker.Withhold()
	b.Runner.Run(b.Frame)
	withheld := b.Messages.Tracker.TakeWithheld()
	if c.Outcome.Block == nil {
		nanos := b.Turn.Clock.Source.Mono() - began
		b.Runner.Stats.Took(c, s, nanos)
		w.chargeSlot(b.Runner.Stats, nanos, c.W.Buf)
		b.Runner.Effects.Commit(c, s)
		b.finish(w, result{reply: c.W.Buf, wrote: w.spec.Is(command.Write), term: s.Conn.Lease().Term()})
	} else {
		b.setRetry(w, c.Outcome.Block.Retry)
	}
	b.Messages.AfterEffects(b.Runner.Effects.Local)
	c.W.Buf = nil
	if len(withheld) > 0 {
		b.onLoopOf(s, func(home *Clients) { home.Messages.Tracker.SendWithheld(s, withheld) })
	}
}

// stillPermitted checks the ACL rules again, and ends the wait if they now deny the command.
func (b *Clients) stillPermitted(w *wait) bool {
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
