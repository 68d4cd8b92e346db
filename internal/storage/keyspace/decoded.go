package keyspace

import (
	"sigrun/internal/storage/codec"
	"sigrun/internal/storage/value"
)

// A full server does not refuse commands that read or remove data, so these must not need more memory once they have
// ended. A reader therefore gets a plain copy of a compressed collection. Like the copy of a cold value, it lies in its
// partition's heap but in no table. A command that removes elements has to expand the value itself, which is compressed
// again afterwards unless there is room.

// decodedValues are the compressed values that the running command has decoded only for its own use.
type decodedValues struct {
	any         bool // copies or expanded is not empty
	copies      []recordCopy
	copiedBytes int
	expanded    []expandedValue
}

// expandedValue is a value that has to be compressed again.
type expandedValue struct {
	key   touchedKey
	reads codec.ReadCount // what its stub has counted, so that the value can become hot
}

// Decoded returns o, or a plain copy if o.NeedsDecoding. The copy is only for reading, and does not follow changes of
// the key. It is valid until the command ends or t unlocks.
func (t *Txn) Decoded(o value.Object) value.Object {
	if !o.NeedsDecoding() {
		return o
	}
	d, copied := &t.decoded, recordCopy{o.Heap, o.Decode()}
	d.any, d.copies = true, append(d.copies, copied)
	d.copiedBytes += copied.object().PlainSize()
	return copied.object()
}

// DecodedBytes returns the memory that the copies from Decoded take now.
func (t *Txn) DecodedBytes() int { return t.decoded.copiedBytes }

// expandToRemove prepares o, the value of k, for a command that only removes data. A replay must keep up with its
// source, and makes room in its own way: see Txn.MakeRoom.
func (t *Txn) expandToRemove(k Key, o value.Object) {
	policy := &t.ks.Compression.Expansion
	if !o.Compressed() || t.in(Replay) || policy.MayStayPlain(o, t.now) {
		policy.BeforeEdit(k.Hash, o)
		return
	}
	const compressionCost = 8 // times as long as decoding
	t.result.Decoded += compressionCost * int64(o.Frame().Length)
	d := &t.decoded
	d.any, d.expanded = true, append(d.expanded, expandedValue{touchedKey{t.db, string(k.B)}, *o.Reads()})
	policy.Expand(o)
}

// endDecoded frees the copies, and compresses the expanded values again.
func (t *Txn) endDecoded() {
	d := &t.decoded
	for _, c := range d.copies {
		c.free()
	}
	for _, v := range d.expanded {
		t.compressAgain(v)
	}
	const worthKeeping = 64
	if len(d.copies) > worthKeeping {
		d.copies = nil
	}
	*d = decodedValues{copies: d.copies[:0]}
}

func (t *Txn) compressAgain(v expandedValue) {
	defer t.selectSlot(t.db)
	t.db = v.key.slot
	k := KeyOf([]byte(v.key.name))
	var l location
	if !t.findPlain(k, &l) || !l.object().Compressible(false) {
		return
	}
	flat, ok := l.object().AppendFlat(nil)
	if !ok {
		return
	}
	t.ks.Compression.Codec.EncodeOne(t.Audience(k.B, l.object()), flat, func(f codec.Frame) {
		l.compress(t, k, f)
		*l.object().Reads() = v.reads
	})
}

// findPlain looks k up and fills in l. It reports whether k has a value, even an expired one, that is neither
// compressed, cold nor frozen.
func (t *Txn) findPlain(k Key, l *location) bool {
	l.part, l.tb = t.locate(k)
	return l.seek(k) && !l.object().Rec.HasStub() && l.part.frozenAt(l.object()) == nil
}
