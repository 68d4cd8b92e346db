package search

import (
	"sigrun/internal/module/search/knn"
	"sigrun/internal/module/search/schema"
	"sigrun/internal/storage/keyspace"
)

// PrefetchBatch is the most documents that Prefetch takes.
const PrefetchBatch = knn.PrefetchMax

// Prefetch starts loading the keys of documents. Each is several cache misses away, and taking
// one step for all of them at a time lets those overlap.
func (v *View) Prefetch(ids []uint64) { v.prefetch(ids, nil, 0) }

// PrefetchVectors implements match.Keyspace.
func (v *View) PrefetchVectors(hits []knn.Hit, f *schema.Field) {
	const maxBytes = 1024 // the processor's own prefetcher takes over from there
	var ids [PrefetchBatch]uint64
	for i, h := range hits {
		ids[i] = h.Doc
	}
	v.prefetch(ids[:len(hits)], []byte(f.Path.Text), min(f.Vector.Bytes(), maxBytes))
}

func (v *View) prefetch(ids []uint64, field []byte, size int) {
	var keys [PrefetchBatch]keyspace.Key
	r, docs := &v.reader, &v.Index().Docs
	for _, id := range ids {
		docs.Prefetch(id)
	}
	for i, id := range ids {
		keys[i] = keyspace.KeyOf(docs.ByID(id).Key())
	}

	v.opened = 0
	r.unlockShard()
	v.service.Keyspace.Prefetcher().Values(v.ctx.Tx.DB(), keys[:len(ids)], field, size)
}
