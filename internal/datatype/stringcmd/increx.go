package stringcmd

import (
	"math"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/net/resp"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/value"
)

const (
	errValueInfinite   = command.ReplyError("ERR value cannot be Infinity")
	errAppliedOverflow = command.ReplyError("ERR applied increment would overflow")
	errAppliedInfinite = command.ReplyError("ERR applied increment would be Infinity")
)

// runIncrEx answers INCREX: the value afterwards, and the increment that was applied. A result outside the bounds is no
// error. It changes nothing, unless SATURATE stores the bound instead.
func runIncrEx(c *command.Ctx) error {
	var p incrExArgs
	if err := p.parse(c); err != nil {
		return err
	}
	at, err := p.expiry.At(c)
	if err != nil {
		return err
	}
	old, found, err := lookup(c, c.Keys[0])
	if err != nil {
		return err
	}
	if p.when == ifPresent && !found {
		p.replyAbsent(c.W)
		return nil
	}

	hadExpiry := found && old.Rec.HasExpiry()
	var buf [longText]byte
	var sum []byte
	if p.isFloat {
		sum, err = p.addFloat(c.W, old, found, buf[:0])
	} else {
		sum, err = p.addInt(c.W, old, found, buf[:0])
	}
	if sum != nil {
		p.store(c, sum, at, hadExpiry)
	}
	return err
}

// replyAbsent answers XX for a missing key.
func (p *incrExArgs) replyAbsent(w *resp.Writer) {
	w.Array(2)
	w.Null()
	if p.isFloat {
		w.Double(0)
	} else {
		w.Int(0)
	}
}

// applies reports whether the command writes.
func (p *incrExArgs) applies(found, inBounds bool) bool {
	return (inBounds || p.saturate) && !(found && p.when == ifAbsent)
}

// addInt answers the command for integers. It appends the value to store to buf, or returns nil if there is none.
func (p *incrExArgs) addInt(w *resp.Writer, old value.Object, found bool, buf []byte) ([]byte, error) {
	var current int64
	if found {
		var ok bool
		if current, ok = integer(old); !ok {
			return nil, command.ErrNotInteger
		}
	}
	exact, fits := addSaturating(current, p.ints.by)
	sum := min(max(exact, p.ints.lower), p.ints.upper)
	if !p.applies(found, fits && sum == exact) {
		replyInts(w, current, 0)
		return nil, nil
	}
	applied := sum - current
	if overflows := (applied < 0) != (sum < current); overflows {
		return nil, errAppliedOverflow
	}
	replyInts(w, sum, applied)
	return num.AppendInt(buf, sum), nil
}

// addSaturating returns a + b, or the nearest integer if that does not fit.
func addSaturating(a, b int64) (sum int64, fits bool) {
	switch {
	case b > 0 && a > math.MaxInt64-b:
		return math.MaxInt64, false
	case b < 0 && a < math.MinInt64-b:
		return math.MinInt64, false
	}
	return a + b, true
}

func replyInts(w *resp.Writer, sum, applied int64) {
	w.Array(2)
	w.Int(sum)
	w.Int(applied)
}

// addFloat answers INCREX BYFLOAT. It appends the value to store to buf, or returns nil if there is none. It computes
// as INCRBYFLOAT does, so the applied increment is a rounded difference.
func (p *incrExArgs) addFloat(w *resp.Writer, old value.Object, found bool, buf []byte) ([]byte, error) {
	current, err := floatValue(old, found)
	switch {
	case err != nil:
		return nil, err
	case !current.Finite():
		return nil, errValueInfinite
	}
	sum := current.Add(p.floats.by)
	inBounds := sum.Finite()
	switch {
	case sum.Compare(p.floats.lower) < 0:
		sum, inBounds = p.floats.lower, false
	case sum.Compare(p.floats.upper) > 0:
		sum, inBounds = p.floats.upper, false
	}
	if !p.applies(found, inBounds) {
		replyFloats(w, num.AppendLongDouble(buf, current), num.LongDouble{})
		return nil, nil
	}
	applied := sum.Add(current.Neg())
	if !applied.Finite() {
		return nil, errAppliedInfinite
	}
	buf = num.AppendLongDouble(buf, sum)
	replyFloats(w, buf, applied)
	return buf, nil
}

func replyFloats(w *resp.Writer, sum []byte, applied num.LongDouble) {
	var buf [longText]byte
	w.Array(2)
	w.DoubleText(sum)
	w.DoubleText(num.AppendLongDouble(buf[:0], applied))
}

// store makes the key hold sum. at is the time of the expiry option, if that has one.
func (p *incrExArgs) store(c *command.Ctx, sum []byte, at clock.UnixMilli, hadExpiry bool) {
	k := c.Keys[0]
	expires := p.expiry.Timed() && !(p.enx && hadExpiry)
	if expires && c.Tx.Expiry().Past(at) {
		if c.Tx.Exists(k) {
			removed(c, k)
		}
		return
	}
	if !expires && !p.expiry.Persistent() {
		at = keyspace.KeepTTL
	}

	if p.isFloat {
		added := c.Tx.Strings().SetText(k, sum, at)
		notifyChange(c, k, added, "incrbyfloat")
	} else {
		added := c.Tx.Strings().Set(k, sum, at)
		notifyChange(c, k, added, "incrby")
	}
	logPlainSet(c, k.B, sum, at)
	switch {
	case expires:
		c.Event(command.EventGeneric, "expire", k.B)
	case hadExpiry && p.expiry.Persistent():
		c.Event(command.EventGeneric, "persist", k.B)
	}
}
