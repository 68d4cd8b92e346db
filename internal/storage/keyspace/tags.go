package keyspace

import (
	"sigrun/internal/ds/tagindex"
	"sigrun/internal/storage/value"
)

// Each table indexes its own keys by their tags (value.Class.Tags). The index therefore needs no
// lock of its own, and goes with its table through flushes, swaps and full syncs.

// tag brings the index up to date with o, which is in tb.
func (tb *table) tag(ks *Keyspace, o value.Object) {
	if tb.tags == nil {
		tb.tags = tagindex.New()
	}
	tb.setTags(ks, o.Rec.Key(), o.Class().Tags(o))
}

// untag is called before o leaves tb, which has an index.
func (tb *table) untag(ks *Keyspace, o value.Object) {
	if o.HasTags() {
		tb.setTags(ks, o.Rec.Key(), nil)
	}
}

func (tb *table) setTags(ks *Keyspace, key []byte, tags []uint64) {
	before := tb.tags.Size()
	tb.tags.Set(key, tags)
	ks.otherUsed.Add(int64(tb.tags.Size() - before))
}

func (tb *table) dropTags(ks *Keyspace) {
	if tb.tags != nil {
		ks.otherUsed.Add(-int64(tb.tags.Size()))
		tb.tags = nil
	}
}
