package keyspace

import (
	"sigrun/internal/storage/codec"
	"sigrun/internal/storage/nodecodec"
	"sigrun/internal/storage/value"
)

// Audience returns who can read o, the value of key in the selected database. That decides on its dictionary.
func (t *Txn) Audience(key []byte, o value.Object) codec.Audience {
	c := &t.ks.Compression.Codec
	if !c.HasAudiences() {
		return 0
	}
	return c.Audiences.Of(t.number(), key, o.TypeName())
}

// Audience is Txn.Audience for a value that Next visits.
func (s *Sweep) Audience(t *Txn, table int, o value.Object) codec.Audience {
	c := &t.ks.Compression.Codec
	switch {
	case !c.HasAudiences():
		return 0
	case table == NewestTable:
		return t.Audience(t.newest.key.B, o)
	case s.at.tb.column != nil:
		return c.Audiences.Of(s.at.tb.column.db, o.Rec.Key(), o.TypeName())
	}
	return c.Audiences.Of(table, o.Rec.Key(), o.TypeName())
}

// noteAudience tells the code that changes the nodes of o, which knows no key, with which dictionary to compress them.
func (t *Txn) noteAudience(k Key, o value.Object) {
	if chain := o.Nodes(); chain != nil && chain.Status().Saved != 0 {
		o.Heap.EditedAudience = uint64(t.Audience(k.B, o))
	}
}

// VisibleOutside is the number of bytes outside the record of o that users are told. o is in the selected database.
// Until the sweep has replaced the dictionary of another audience, the real number would tell of other users' values.
func (t *Txn) VisibleOutside(o value.Object) int {
	if t.ks.Compression.Codec.HasAudiences() && t.hasForeignFrame(o) {
		return o.PlainSize()
	}
	return o.Class().Outside(o)
}

func (t *Txn) hasForeignFrame(o value.Object) bool {
	c, audience := &t.ks.Compression.Codec, t.Audience(o.Rec.Key(), o)
	chain := o.Nodes()
	if chain == nil || chain.Status().Saved == 0 {
		return o.Compressed() && c.Foreign(o.Frame(), audience)
	}
	for p := chain.End(false); p != (nodecodec.Position{}); p = chain.Beside(p, false) {
		if n := chain.Node(p); n.State == nodecodec.Compressed && c.Foreign(n.Frame, audience) {
			return true
		}
	}
	return false
}
