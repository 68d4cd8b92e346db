package keyspace

import (
	"math"

	"sigrun/internal/ds/dict"
	"sigrun/internal/storage/value"
)

// Expiry sets and reads when keys expire, as of a Txn's frozen time.
type Expiry struct{ t *Txn }

// Expiry returns t's view of the expiry times of keys.
func (t *Txn) Expiry() Expiry { return Expiry{t} }

// Set makes k expire at ms (Unix milliseconds), or never if ms is NoExpiry, and
// reports whether k exists.
func (e Expiry) Set(k Key, ms int64) bool {
	t := e.t
	var l location
	if !t.find(k, &l) {
		return false
	}
	l.beforeChange(t, k)
	l.sh.changed(t, k)
	switch rec := l.object().Rec; {
	case rec.HasExpiry() != (ms >= 0): // the record gains or loses a field
		shape := rec.Shape()
		shape.Expiry = ms
		t.buf = append(t.buf[:0], rec.Value()...)
		copy(l.reshape(t, k.B, shape), t.buf)
	case ms >= 0:
		rec.SetExpiry(ms)
		l.tb.d.SetExpiry(l.d, l.sh.heap, &l.pos, true, ms)
	}
	return true
}

// Hides reports whether o has expired, so that t treats it as absent.
func (e Expiry) Hides(o value.Object) bool {
	t := e.t
	return o.Rec.HasExpiry() && o.Rec.Expiry() < t.now && !(t.SeeExpired && t.ks.keepDead.Load())
}

// Due returns when k or the first part of its value expires, in Unix milliseconds. ok is false
// if nothing does. t has locked the shard of k.
func (e Expiry) Due(k Key) (ms int64, ok bool) {
	t := e.t
	ms = math.MaxInt64
	o, found := t.LookupRaw(k)
	if found && o.Rec.HasExpiry() {
		ms = o.Rec.Expiry()
	}
	if found && o.Rec.Kind() == dict.KindTimed {
		ms = min(ms, o.Class().Due(o))
	}
	return ms, ms != math.MaxInt64
}

// Past reports whether setting this expiry should delete the key at once: the time has come, and
// this server deletes expired keys. ms is in Unix milliseconds, and may be negative.
func (e Expiry) Past(ms int64) bool {
	t := e.t
	return ms <= t.now && !t.Timeless && !t.ks.keepDead.Load()
}

// Horizon returns a time in Unix milliseconds. t treats the parts of values that expire before it as absent.
func (e Expiry) Horizon() int64 {
	t := e.t
	if t.Timeless || t.SeeExpired && t.ks.keepDead.Load() {
		return math.MinInt64
	}
	return t.now
}
