package search

import (
	"cmp"
	"maps"
	"slices"

	"sigrun/internal/base/clock"
	"sigrun/internal/memory"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/logs"
)

// rebuild brings indexes up to date after a load. It starts from saved content where there is some, and corrects that
// by the keys. An index that does not fit into memory is left to a backfill. selectDB selects a database of the load.
func (s *Service) rebuild(indexes []*Index, selectDB func(t *keyspace.Txn, db int)) {
	if len(indexes) > 0 && !s.Config.Bool(SettingIndexing) {
		s.Logf(logs.Warning, "search-indexing is off. %d search indexes are not built, and refuse queries.",
			len(indexes))
	}
	indexes = enabled(indexes)
	if len(indexes) == 0 {
		return
	}
	began := s.Clock.Mono()
	s.content.load(indexes)

	r := rebuilder{service: s, prefixes: newPrefixTable(indexes), selectDB: selectDB, building: map[*Index]int64{}}
	dbs := map[int]bool{}
	lastIDs := map[*Index]uint64{}
	for _, ix := range indexes {
		r.begin(ix)
		dbs[ix.db] = true
		lastIDs[ix] = ix.Stats.LastID
	}
	for db := range dbs {
		r.putAll(db)
	}

	var documents, indexed uint64
	for _, ix := range indexes {
		ix.Lock()
		ix.Prune()
		ix.Usage.use(clock.Millis(s.Clock))
		documents += uint64(ix.Docs.Len())
		indexed += ix.Stats.LastID - min(ix.Stats.LastID, lastIDs[ix])
		ix.Unlock()
	}
	s.Logf(logs.Notice, "Search indexes are ready: %d documents, %d of them indexed again, %.3f seconds",
		documents, indexed, s.Clock.Mono().Sub(began).Seconds())
}

// rebuilder is the state of one rebuild.
type rebuilder struct {
	service  *Service
	prefixes prefixTable
	selectDB func(t *keyspace.Txn, db int)
	// building maps each index that is still being built to its heap usage at the start, in bytes.
	building map[*Index]int64
}

func (r *rebuilder) begin(ix *Index) {
	ix.Lock()
	ix.deferred.clear()
	ix.Unlock()
	ix.BeginReconcile()
	ix.backfill.scan.Store(nil)
	ix.service.backfillStopped.Fire()
	r.building[ix] = ix.Heap.Used()
}

// putAll shows each key of a database to the indexes that cover it.
func (r *rebuilder) putAll(db int) {
	ks := r.service.Keyspace
	workerLock := ks.NewWorkerLock()
	defer ks.DropWorkerLock(workerLock)
	t := ks.NewTxn(workerLock, nil)

	var pass keyspace.FullCursor
	var covering []*Index
	for done := 0.0; done < 1; {
		workerLock.Lock()
		t.MakeRoom(memory.Loader, 0) // the load has filled the server with plain values, where the index used to be
		for len(r.building) > 0 && !r.service.FitsLoad(0) {
			r.giveUp(nil)
		}
		r.selectDB(t, db)
		done = pass.Next(t, func(o value.Object) {
			covering = r.prefixes.appendCovering(covering[:0], db, o.Rec.Key())
			for _, ix := range covering {
				if r.isBuilding(ix) {
					o = ix.recall(t, o)
					r.put(ix, o, t.Now())
				}
			}
		})
		workerLock.Unlock()
	}
}

// put indexes a document, and gives up on indexes for as long as it does not fit.
func (r *rebuilder) put(ix *Index, o value.Object, now clock.UnixMilli) {
	for r.isBuilding(ix) {
		m := ix.memory()
		if _, done := ix.lockAndTryPut(o, now, m.loadLimit(), m); done {
			return
		}
		r.giveUp(ix.account.Share())
	}
}

func (r *rebuilder) isBuilding(ix *Index) bool {
	_, ok := r.building[ix]
	return ok
}

func (r *rebuilder) byGrowth(x, y *Index) int {
	return cmp.Compare(x.Heap.Used()-r.building[x], y.Heap.Used()-r.building[y])
}

// giveUp empties the index that has grown most in a Share, or anywhere for nil, so that one oversized index does not
// starve the others. It starts a backfill, which halts below maxmemory.
func (r *rebuilder) giveUp(share *keyspace.Share) {
	isElsewhere := func(ix *Index) bool { return share != nil && ix.account.Share() != share }
	ix := slices.MaxFunc(slices.DeleteFunc(slices.Collect(maps.Keys(r.building)), isElsewhere), r.byGrowth)
	r.service.Logf(logs.Warning, "Search index %q does not fit into maxmemory, "+
		"so it is incomplete. Raise maxmemory to index the rest.",
		ix.Schema().Name)
	delete(r.building, ix)
	ix.Lock()
	ix.Clear()
	ix.gaps.Add(1)
	ix.Unlock()
	ix.backfill.scan.Store(new(scan))
}
