package keyspace

import (
	"sigrun/internal/base/clock"
	"sigrun/internal/base/invariant"
	"sigrun/internal/ds/dict"
	"sigrun/internal/storage/eviction"
	"sigrun/internal/storage/value"
)

// Mutable is a handle through which a command changes a value in place, typically one that is stored outside its
// record. Any other operation on the Txn invalidates it.
type Mutable struct {
	value.Object
	t *Txn
	l location
	k Key
}

// Mutate looks k up for a command that may change its value in place, and notes the access. A
// running snapshot that needs the value gets it first. The value is neither compressed nor cold.
func (t *Txn) Mutate(k Key) (m Mutable, ok bool) {
	ok = m.Open(t, k)
	return m, ok
}

// Open is like Txn.Mutate, but fills in m. Hot paths use it because a Mutable is costly to copy.
func (m *Mutable) Open(t *Txn, k Key) bool {
	m.t, m.k = t, k
	if !t.find(k, &m.l) {
		m.Object = value.Object{}
		return false
	}
	t.useBudget(m.l.part)
	m.l.beforeChange(t, k) // before the value expands or is recalled, so that the snapshot gets the small form
	m.Object = m.l.object()
	if m.Rec.Residency() != dict.Plain {
		m.l.recall(t, k)
		m.Object = m.l.object()
		t.expandToEdit(k, m.Object)
	}
	if t.ks.Compression.Codec.HasAudiences() {
		t.noteAudience(k, m.Object)
	}
	if !t.in(NoTouch) {
		t.access.Touch(m.Rec, eviction.Write)
	}
	return true
}

// Kind is the kind of the record.
func (m *Mutable) Kind() dict.Kind { return m.Rec.Kind() }

// Word returns the 64-bit word through which the record refers to its value. The value must not be a string.
func (m *Mutable) Word() uint64 { return m.Rec.Word() }

// Set replaces the record's kind and the word that refers to its value. The caller owns whatever the old word referred
// to.
func (m *Mutable) Set(kind dict.Kind, word uint64) {
	was := m.Rec.Kind()
	if kind == was && word == m.Word() {
		return // most changes leave the first block where it is
	}
	m.Rec.SetWord(kind, word)
	if timed := kind == dict.KindTimed; timed != (was == dict.KindTimed) {
		m.l.tb.d.SetTimed(m.l.d, timed)
		m.l.noteGain(m.t, NoExpiry)
		if timed {
			m.NoteDue(m.Class().Due(m.Object))
		}
	}
}

// NoteDue notes that a part of a value of dict.KindTimed expires at ms (Unix
// milliseconds).
func (m *Mutable) NoteDue(ms clock.UnixMilli) { m.l.notePartsDue(ms) }

// Text returns the string of m for the caller to change in place. It may convert the record to an
// editable kind, which does not count as a change. Earlier views of the string become invalid.
func (m *Mutable) Text() []byte {
	invariant.Assert(m.IsString(), "editing another type as a string")
	switch m.Rec.Kind() {
	case dict.KindLoose:
	case dict.KindBlob:
		r, n := m.Blob()
		value.PutBlob(m.Rec.Value(), m.Heap.Writable(r, n), n)
	default:
		t := m.t
		t.buf = m.AppendString(t.buf[:0])
		copy(m.l.reshape(t, m.k.B, dict.Shape{Kind: dict.KindLoose, Len: len(t.buf), Expiry: expiryOf(m.Rec)}), t.buf)
		m.Object = m.l.object()
	}
	return m.Bytes()
}

// Changed notes that the value has changed, in n places (see Result.Changes).
func (m *Mutable) Changed(n int) {
	m.l.part.changed(m.t, m.k)
	m.t.result.Changes += n - 1
}

// Retag notes that the tags of the value have changed.
func (m *Mutable) Retag() { m.l.tb.tag(m.Object) }

// Amended is like Changed, but wakes no blocked client. Use it for a change that cannot unblock one, such as an
// acknowledgement in a stream.
func (m *Mutable) Amended(n int) {
	m.t.result.Changes += n
	m.l.tb.noteRecent(m.t, m.k)
	m.invalidate()
	m.l.part.watched.Changed(m.t.DB(), m.k.B, false)
}

// MayRefresh reports whether a read may update a cache inside the value. A replica's clients may not, or its bytes
// would differ from the primary's.
func (m *Mutable) MayRefresh() bool { return m.t.in(Replay) || !m.t.ks.keepExpired.Load() }

// Refreshed notes that a read has updated a cache inside the value. The change is propagated, and invalidates
// client-side caches. The value still means the same, so a WATCH does not fail.
func (m *Mutable) Refreshed() {
	m.t.result.Changes++
	m.invalidate()
}

func (m *Mutable) invalidate() {
	if m.t.tracker != nil {
		m.t.tracker.Changed(m.t, m.k, true)
	}
}

// Remove deletes the key, whose value has become empty, and frees what is left of
// the value. It does not count as a change of its own.
func (m *Mutable) Remove() {
	m.t.Uncounted(func() { m.l.remove(m.t, m.k) })
}
