package search

import "sigrun/internal/keyspace"

// PrefetchBatch is the most documents that Prefetch takes.
const PrefetchBatch = 16

// Prefetch starts loading the keys of documents. Each is several cache misses away, and taking
// one step for all of them at a time lets those overlap.
func (v *View) Prefetch(ids []uint64) {
	var keys [PrefetchBatch]keyspace.Key
	var places [PrefetchBatch]keyspace.Place
	ks, db := v.service.Keyspace, v.tx.DB()
	v.leave()
	for _, id := range ids {
		v.index.Prefetch(id)
	}
	for i, id := range ids {
		keys[i] = keyspace.KeyOf(v.index.Doc(id).Key())
		places[i] = ks.Touch(db, keys[i].Hash)
	}
	for i := range ids {
		ks.TouchRecord(&places[i])
	}
	for i := range ids {
		ks.TouchPart(db, keys[i], nil)
	}
}
