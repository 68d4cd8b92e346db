package keyspace

import (
	"sigrun/internal/ds/dict"
	"sigrun/internal/memory"
	"sigrun/internal/storage/codec"
	"sigrun/internal/storage/nodecodec"
	"sigrun/internal/storage/value"
)

// Data may fit only while it stays compressed. So without room, a command leaves behind no more plain bytes than it
// found, also inside a transaction, a script or a replay.
//
// A reader gets a plain copy of a compressed collection. Like the copy of a cold value, it lies in its partition's heap
// but in no table. A writer has to expand the value itself, which is compressed again when the command ends.

// decodedValues are the plain values that the running command has only for its own use.
type decodedValues struct {
	any         bool // the end of the command has work to do
	strained    bool // the values that the command stores are compressed too
	copies      []recordCopy
	copiedBytes int
	plain       []plainValue
}

// plainValue is a value that has to be compressed.
type plainValue struct {
	key  touchedKey
	uses codec.ReadCount // what its stub has counted, so that steady use is noticed
}

// Decoded returns o, or a plain copy if o.NeedsDecoding. The copy is only for reading, and does not follow changes of
// the key. It is valid until the command ends or t unlocks.
func (t *Txn) Decoded(o value.Object) value.Object {
	if !o.NeedsDecoding() {
		return o
	}
	d, copied := &t.decoded, copyIn(o.Heap, o.Decode())
	d.any, d.copies = true, append(d.copies, copied)
	d.copiedBytes += copied.object().PlainSize()
	return copied.object()
}

// DecodedBytes returns the memory that the copies from Decoded take now.
func (t *Txn) DecodedBytes() int { return t.decoded.copiedBytes }

// BeginUnadmitted is called before a command for which nobody has made room: one of a transaction, script or replay.
func (t *Txn) BeginUnadmitted() {
	u, share, grown := &t.Usage, t.Share(), t.ks.space.Grown()
	used := share.Used()
	moved := max(used-u.checkedAt, u.checkedAt-used, grown-u.grownAt) > maxBudget
	if t.ks.Relieve != nil && (moved || u.strained && share != u.checkedIn) {
		u.checkedIn = share
		u.checkedAt, u.grownAt, u.strained = used, grown, t.ks.Relieve(t)
	}
	if t.Usage.strained || t.ks.Compression.Always {
		t.decoded.any, t.decoded.strained = true, true
	}
}

// noteStored is called when k gets a new value.
func (t *Txn) noteStored(k Key) {
	if t.decoded.strained {
		t.compressLater(k, codec.ReadCount{})
	}
}

// expandToEdit prepares o, the value of k, for a change in place.
func (t *Txn) expandToEdit(k Key, o value.Object) {
	if o.Compressed() {
		policy := &t.ks.Compression.Expansion
		if policy.Admit(&t.account.Share().Room, o.Frame(), o.Reads(), true, t.now.Unix()) {
			policy.Mark(k.Hash)
		} else {
			const compressionCost = 8 // times as long as decoding
			t.result.Decoded += compressionCost * int64(o.Frame().Length)
			t.compressLater(k, *o.Reads())
		}
		policy.Expand(o)
	}
	o.Rec.SetResidency(dict.Plain) // the record may have been marked Incompressible
}

func (t *Txn) compressLater(k Key, uses codec.ReadCount) {
	d := &t.decoded
	d.any, d.plain = true, append(d.plain, plainValue{touchedKey{t.db, string(k.B)}, uses})
}

// noteOverwrite is called before o, the compressed value of k, is replaced. Compressing it was in vain if it was in
// use.
func (t *Txn) noteOverwrite(k Key, o value.Object) {
	policy := &t.ks.Compression.Expansion
	if !t.access.Unused(o.Rec, policy.Window()) {
		policy.Mark(k.Hash)
	}
}

// inSteadyUse reports whether o, the value of k, is known to be used again and again.
func (t *Txn) inSteadyUse(k Key, o value.Object) bool {
	policy := &t.ks.Compression.Expansion
	return policy.Marked(k.Hash) && !t.access.Unused(o.Rec, policy.Window()) ||
		o.Compressed() && o.Reads().Get(t.now.Unix(), policy.Window()) >= memory.SteadyUses/2
}

// endDecoded frees the copies, and compresses the values that have no room.
func (t *Txn) endDecoded() {
	d := &t.decoded
	for _, c := range d.copies {
		c.free()
	}
	for _, v := range d.plain {
		t.compressValue(v)
	}
	const worthKeeping = 64
	if len(d.copies) > worthKeeping {
		d.copies = nil
	}
	*d = decodedValues{copies: d.copies[:0]}
}

func (t *Txn) compressValue(v plainValue) {
	defer t.Select(t.db)
	t.db = v.key.db
	k := KeyOf([]byte(v.key.name))
	var l location
	if !t.findPlain(k, &l) {
		return
	}
	if o := l.object(); !o.Compressible(false) {
		if nodes := o.Nodes(); nodes != nil {
			o.Heap.EditedAudience = uint64(t.Audience(k.B, o))
			nodecodec.CompressNodes(o.Heap, nodes)
		}
		return
	}
	l.object().WithFlatOfPlain(func(flat []byte) {
		t.ks.Compression.Codec.EncodeOne(t.Audience(k.B, l.object()), flat, func(f codec.Frame) {
			l.compress(t, k, f)
			*l.object().Reads() = v.uses
		})
	})
}

// findPlain looks k up and fills in l. It reports whether k has a value, even an expired one, that is neither
// compressed, cold nor frozen.
func (t *Txn) findPlain(k Key, l *location) bool {
	l.part, l.tb = t.locate(k)
	return l.seek(k) && !l.object().Rec.HasStub() && l.part.frozenAt(l.object()) == nil
}
