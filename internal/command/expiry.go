package command

import (
	"math"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/num"
	"sigrun/internal/storage/keyspace"
)

// Expiry is a command's expiry option: EX, PX, EXAT, PXAT, KEEPTTL or PERSIST. The zero value means that none was
// given.
type Expiry struct {
	unit expiryUnit
	text []byte // the unparsed number; points into the request
}

type expiryUnit uint8

const (
	unitNone expiryUnit = iota
	unitKeep
	unitPersist
	unitEX
	unitPX
	unitEXAT
	unitPXAT
)

// timeOptions are the options that come with a number.
var timeOptions = [...]struct {
	word string
	unit expiryUnit
}{
	{"ex", unitEX},
	{"px", unitPX},
	{"exat", unitEXAT},
	{"pxat", unitPXAT},
}

// Expiry takes the next two arguments if they are EX, PX, EXAT or PXAT with its
// number, unless e holds another option. One option may be repeated; the last
// number counts.
func (a *Args) Expiry(e *Expiry) bool {
	for i := range timeOptions {
		o := &timeOptions[i]
		if e.allows(o.unit) && a.Option(o.word) {
			*e = Expiry{o.unit, a.Next()}
			return true
		}
	}
	return false
}

// KeepTTL takes the next argument if it is KEEPTTL, unless e holds another
// option.
func (a *Args) KeepTTL(e *Expiry) bool {
	if !e.allows(unitKeep) || !a.Flag("keepttl") {
		return false
	}
	e.unit = unitKeep
	return true
}

// Persist takes the next argument if it is PERSIST, unless e holds another
// option.
func (a *Args) Persist(e *Expiry) bool {
	if !e.allows(unitPersist) || !a.Flag("persist") {
		return false
	}
	e.unit = unitPersist
	return true
}

func (e *Expiry) allows(u expiryUnit) bool { return e.unit == unitNone || e.unit == u }

// Timed reports whether e is EX, PX, EXAT or PXAT.
func (e *Expiry) Timed() bool { return e.unit >= unitEX }

// Millis reports whether e is PXAT, and so can be propagated unchanged.
func (e *Expiry) Millis() bool { return e.unit == unitPXAT }

// Keeps reports whether e is KEEPTTL.
func (e *Expiry) Keeps() bool { return e.unit == unitKeep }

// Persistent reports whether e is PERSIST.
func (e *Expiry) Persistent() bool { return e.unit == unitPersist }

// At returns the absolute expiry time. It returns keyspace.KeepTTL for KEEPTTL, and keyspace.NoExpiry for PERSIST or no
// option. The number must be positive; the error is a reply for the client.
func (e *Expiry) At(c *Ctx) (ms clock.UnixMilli, err error) { return e.at(c, 1) }

// AtOrNow returns the absolute expiry time like At, but also accepts the number 0, which expires immediately.
func (e *Expiry) AtOrNow(c *Ctx) (ms clock.UnixMilli, err error) { return e.at(c, 0) }

// at returns the absolute expiry time, and rejects a number below least.
func (e *Expiry) at(c *Ctx, least int64) (ms clock.UnixMilli, err error) {
	switch e.unit {
	case unitNone, unitPersist:
		return keyspace.NoExpiry, nil
	case unitKeep:
		return keyspace.KeepTTL, nil
	}
	n, ok := num.ParseInt(e.text)
	if !ok {
		return 0, ErrNotInteger
	}
	if n < least {
		return 0, ErrBadExpire(c.Spec.Name)
	}
	return ExpireAt(c, n, e.unit == unitEX || e.unit == unitEXAT, e.unit <= unitPX)
}

// ExpireAt turns n, which may be negative, into Unix milliseconds: n is in
// seconds or milliseconds, counted from now or from 1970. It fails if the
// result doesn't fit 64 bits.
func ExpireAt(c *Ctx, n int64, seconds, relative bool) (ms clock.UnixMilli, err error) {
	if seconds {
		if n > math.MaxInt64/1000 || n < math.MinInt64/1000 {
			return 0, ErrBadExpire(c.Spec.Name)
		}
		n *= 1000
	}
	if relative {
		if n > math.MaxInt64-int64(c.Now()) {
			return 0, ErrBadExpire(c.Spec.Name)
		}
		return c.Now().AddMillis(n), nil
	}
	return clock.UnixMilli(n), nil
}

// ExpireWhen is a set of the conditions NX, XX, GT and LT, under which a key or field gets a new expiry time.
type ExpireWhen uint8

// The conditions of EXPIRE and related commands.
const (
	ExpireNX ExpireWhen = 1 << iota // only if there is no expiry yet
	ExpireXX                        // only if there is an expiry already
	ExpireGT                        // only if there is an expiry, and the new one is later
	ExpireLT                        // only if there is no expiry, or the new one is earlier
)

// The errors for conflicting NX, XX, GT and LT options.
const (
	errExpireNX   = ReplyError("ERR NX and XX, GT or LT options at the same time are not compatible")
	errExpireGTLT = ReplyError("ERR GT and LT options at the same time are not compatible")
)

// Parse reads all of a as [NX|XX|GT|LT …], and returns when with these conditions added.
func (when ExpireWhen) Parse(a Args) (_ ExpireWhen, err error) {
	for a.More() {
		switch {
		case a.Flag("nx"):
			when |= ExpireNX
		case a.Flag("xx"):
			when |= ExpireXX
		case a.Flag("gt"):
			when |= ExpireGT
		case a.Flag("lt"):
			when |= ExpireLT
		default:
			a.Fail(ReplyError("ERR Unsupported option " + Text(a.Next())))
		}
	}
	switch {
	case a.Err() != nil:
		err = a.Err()
	case when&ExpireNX != 0 && when != ExpireNX:
		err = errExpireNX
	case when&ExpireGT != 0 && when&ExpireLT != 0:
		err = errExpireGTLT
	}
	return when, err
}

// Holds reports whether the conditions allow the new expiry time at. has says whether there is a current expiry time,
// and old is its value.
func (when ExpireWhen) Holds(has bool, old, at clock.UnixMilli) bool {
	if !has {
		return when&(ExpireXX|ExpireGT) == 0
	}
	return when&ExpireNX == 0 && (when&ExpireGT == 0 || at > old) && (when&ExpireLT == 0 || at < old)
}

var wordUnlink = []byte("UNLINK")

// ExpireNow deletes k because the command gave it an expiry in the past. It propagates UNLINK instead of the command,
// and raises the event "expired". It reports whether k existed.
func (c *Ctx) ExpireNow(k keyspace.Key) bool {
	if !c.Tx.Delete(k) {
		return false
	}
	c.Tx.Stats.Expired++
	c.Effect(wordUnlink, k.B)
	c.Event(EventExpired, "expired", k.B)
	return true
}
