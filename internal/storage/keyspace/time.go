package keyspace

import (
	"time"

	"sigrun/internal/base/clock"
)

// Time is the one time of all workers of a keyspace: the latest reading of the wall clock that any of them has made.
// It is safe for concurrent use.
//
// A command, transaction or script happens at one instant, and the instants of the commands on a key never decrease.
// Reading the wall clock after locking would achieve that, but would add a tenth to the cost of a GET. Instead, every
// reading is published here before it is used, and a command takes the published time once it has its locks
// (Txn.TakeSharedTime). A loop refreshes the time after reading its sockets, so the instant lies between request and
// reply.
//
// The time goes back only when the system's clock is set back. To stand still instead would keep all keys from
// expiring, for as long as the clock had been ahead.
type Time struct {
	source   clock.Clock
	millis   clock.Atomic[clock.UnixMilli]
	outdated clock.Atomic[clock.Mono] // earliest monotonic time at which millis may be out of date
	_        [32]byte                 // every command reads this cache line, so no other data may share it
}

// Read reads the wall clock and publishes the reading.
func (tm *Time) Read() (micros clock.UnixMicro) {
	for {
		// Loading first ensures that a delayed goroutine never replaces a later reading with its own.
		published := tm.millis.Load()
		micros = tm.source.Wall()
		if micros.Milli() == published || tm.millis.CompareAndSwap(published, micros.Milli()) {
			return micros
		}
	}
}

// Millis returns the present time, and publishes it. mono is a fresh reading of the monotonic
// clock, which saves reading the wall clock more than about once in a millisecond.
func (tm *Time) Millis(mono clock.Mono) clock.UnixMilli {
	if mono >= tm.outdated.Load() {
		microsLeft := 999 - int64(tm.Read())%1000
		tm.outdated.Store(mono.Add(time.Duration(microsLeft) * time.Microsecond))
	}
	return tm.millis.Load()
}

// Now returns t's time. Only SetNow and TakeSharedTime change it.
func (t *Txn) Now() clock.UnixMilli { return t.now }

// SetNow sets t's time. If t may delete expired keys, ms has to come from the keyspace's Time.
func (t *Txn) SetNow(ms clock.UnixMilli) {
	t.now = ms
	t.access.Set(ms, &t.account.policy)
}

// TakeSharedTime moves t's time forward to the latest time that any worker has used. A command calls it when it has
// its locks or its snapshot, and before it looks at a key.
func (t *Txn) TakeSharedTime() {
	if latest := t.ks.Time.millis.Load(); latest > t.now {
		t.SetNow(latest)
	}
}
