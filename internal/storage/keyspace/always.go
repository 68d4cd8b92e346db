package keyspace

import (
	"sigrun/internal/storage/codec"
	"sigrun/internal/storage/nodecodec"
)

// This file has two modes for tests, Compression.Always and TierSettings.Always. They compress or offload each value as
// soon as it has been written, so that every command of every test finds such values.

// touchedKey is a key that a Txn has to come back to.
type touchedKey struct {
	db   int
	name string
}

func (t *Txn) noteTouched(k Key) { t.touched = append(t.touched, touchedKey{t.db, string(k.B)}) }

// applyAlways compresses and offloads the touched values, just before t unlocks them. A value that the tier cannot take
// stays in memory.
func (t *Txn) applyAlways() {
	defer t.Select(t.db)
	var x Transfer
	seen := map[touchedKey]bool{}
	for _, touched := range t.touched {
		if seen[touched] {
			continue
		}
		seen[touched], t.db = true, touched.db
		k := KeyOf([]byte(touched.name))
		if t.ks.Compression.Always {
			t.compressNow(k)
		}
		if t.Tiered() && t.cold.tier.settings.Load().Always {
			x.addKey(t, k)
		}
	}
	t.touched = nil
	_ = x.offloadNow(t)
}

// compressNow compresses the value of k, or else all its nodes, even if that saves nothing.
func (t *Txn) compressNow(k Key) {
	var l location
	if !t.findPlain(k, &l) {
		return
	}
	c := &t.ks.Compression.Codec
	e := c.Encoder()
	defer c.Return(e)
	c.Stats.Direct.Add(1)
	o := l.object()
	if o.Compressible(true) {
		l.compressWith(t, k, e)
	} else if nodes := o.Nodes(); nodes != nil {
		nodecodec.CompressAll(nodes, e, t.Audience(k.B, o))
	}
}

func (l *location) compressWith(t *Txn, k Key, e *codec.Encoder) {
	if flat, ok := l.object().AppendFlat(nil); ok {
		l.compress(t, k, e.EncodeAnyway(t.Audience(k.B, l.object()), flat))
	}
}
