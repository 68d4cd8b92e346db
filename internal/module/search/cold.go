package search

import (
	"slices"

	"sigrun/internal/command"
	"sigrun/internal/module/search/document"
	"sigrun/internal/module/search/schema"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/value"
)

// A query reads its documents one after the other, under the lock of its index, and so cannot wait for the tier on
// disk. Therefore a document that an index covers never goes cold. One that is cold already is in no index, until a
// backfill or a rebuild recalls it.

// isDocument reports whether an index with that definition covers the value o under a key.
func isDocument(def *schema.Schema, key []byte, o value.Object) bool {
	return document.Is(o, def.JSON) && def.Covers(key)
}

// Needs implements keyspace.Indexer.
func (x *indexer) Needs(db int, key []byte, o value.Object) bool { return x.prefixes.needs(db, key, o) }

func (t *prefixTable) needs(db int, key []byte, o value.Object) bool {
	if o.IsString() {
		return false
	}
	var buf [usualIndexes]*Index
	return slices.ContainsFunc(t.appendCovering(buf[:0], db, key), func(ix *Index) bool {
		return document.Is(o, ix.Schema().JSON)
	})
}

// recall returns o in memory if it is a document of ix. A document that cannot be read stays cold, and counts as an
// indexing failure. ix is not locked.
func (ix *Index) recall(t *keyspace.Txn, o value.Object) value.Object {
	if !o.Cold() || !document.Is(o, ix.Schema().JSON) {
		return o
	}
	o, err := t.Cold().Recall(o)
	if err != nil {
		ix.Lock()
		defer ix.Unlock()
		ix.Reject(o.Rec.Key(), err)
	}
	return o
}

const errColdDocuments = command.ReplyError("OOM The documents of this index are in the disk tier, and do not fit " +
	"into maxmemory. An index keeps its documents in memory: raise maxmemory, or index fewer keys")

// CheckColdDocuments returns an error if the cold documents of a new index would not fit into memory. t has locked all
// partitions.
func (s *Service) CheckColdDocuments(t *keyspace.Txn, def *schema.Schema) error {
	limit := s.memoryIn(t.Share()).MaxMemory
	if !s.Keyspace.Tier.InUse() || limit == 0 {
		return nil
	}
	bytes := t.Database().EstimateCold(func(o value.Object) int {
		if !isDocument(def, o.Rec.Key(), o) {
			return 0
		}
		return o.ColdLength()
	})
	if bytes > 0 && t.Share().Tier.Fixed.Load()+bytes > limit {
		return errColdDocuments
	}
	return nil
}
