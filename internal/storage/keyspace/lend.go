package keyspace

import "sigrun/internal/base/invariant"

// parked is the state that Lend saves and Retake restores.
type parked struct {
	lends, noTouch, seeExpired bool
	dirty, db                  int
	now                        int64
	ready                      readyKeys
}

// Lend lets the owners of these gates, including t's own, proceed until Retake,
// although t still has all shards locked. They may use shards, even all of them
// through LockAllOrBorrow. They must not read or change data, because t's work is unfinished.
// Workers with other gates, and callers of LockAll, keep waiting. Meanwhile t may be
// used as if it had locked nothing.
func (t *Txn) Lend(gates []*Gate) {
	invariant.Assert(t.Locks.all && !t.Locks.borrowed, "lending gates that are not taken")
	t.Journal().Flush()
	t.Locks.dropAll()
	t.parked = parked{lends: true, noTouch: t.NoTouch, seeExpired: t.SeeExpired, dirty: t.Dirty, db: t.db,
		now: t.now, ready: t.ready}
	t.ready = readyKeys{}
	t.Locks.all, t.Locks.open = false, false
	t.ks.gates.lend(gates)
}

// Retake ends Lend: t has locked all shards again and is as it was.
func (t *Txn) Retake() {
	invariant.Assert(t.parked.lends && !t.Locks.open, "retaking gates that are not lent")
	t.ks.gates.retake()
	t.Locks.all, t.Locks.open = true, true
	p := &t.parked
	t.Dirty, t.NoTouch, t.SeeExpired = p.dirty, p.noTouch, p.seeExpired
	t.db, t.ready = p.db, p.ready
	t.SetNow(p.now)
	t.parked = parked{}
	t.Locks.holdAll()
}
