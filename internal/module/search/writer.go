package search

import (
	"sigrun/internal/base/clock"
	"sigrun/internal/module/search/index"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/value"
)

// writer indexes the documents of one transaction.
type writer struct {
	service *Service
	limit   index.MemoryLimit // memory that the transaction may still use
	memory  Memory            // of share, when the writer came to it
	share   *keyspace.Share
}

func newWriter(s *Service) writer { return writer{service: s} }

// apply locks ix, and makes it agree with the changed keys that it covers.
func (w *writer) apply(ix *Index, changes keyspace.Changes) {
	ix.Lock()
	defer ix.Unlock()
	if share := ix.account.Share(); share != w.share {
		w.share, w.memory = share, ix.memory()
		w.limit = w.memory.writeLimit()
	}
	began := w.service.Clock.Mono()
	for db, k := range changes.Keys {
		if db != ix.db || !ix.Schema().Covers(k.B) {
			continue
		}
		ix.oldValues.changed(k.B, &w.memory)
		if o, ok := changes.LookupRaw(db, k); ok {
			w.put(ix, o, changes.Now())
		} else {
			ix.Delete(k.B)
			ix.deferred.remove(k.B)
			ix.backfill.changed(k.B)
		}
	}
	if w.memory.tight() {
		ix.ForceReclaim()
	}
	ix.Usage.use(changes.Now())
	ix.Usage.Nanos.Add(int64(w.service.Clock.Mono().Sub(began)))
}

// put indexes o in a locked index, or defers that if the server is out of memory.
func (w *writer) put(ix *Index, o value.Object, now clock.UnixMilli) {
	key := o.Rec.Key()
	grown, done := ix.tryPut(o, now, w.limit, w.memory)
	if !done {
		ix.Delete(key)
		ix.deferred.add(string(key), 0, w.memory)
		return
	}
	w.limit.Kept -= grown
	w.limit.Peak -= grown
	ix.backfill.changed(key)
}
