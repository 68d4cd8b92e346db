package search

import (
	"cmp"
	"maps"
	"slices"

	"sigrun/internal/base/clock"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/logs"
)

// builder brings indexes up to date after a load.
type builder struct {
	service  *Service
	prefixes *follower
	selectDB func(t *keyspace.Txn, db int)
	// building has the indexes that are not given up, and the bytes with which each began.
	building map[*Index]int64
}

// build starts from saved content where there is some, and corrects it by the keys. An index that
// does not fit into memory is left to a scan.
func (s *Service) build(indexes []*Index, selectDB func(t *keyspace.Txn, db int)) {
	if len(indexes) > 0 && !s.Config.Bool(SettingIndexing) {
		s.Logf(logs.Warning, "search-indexing is off. %d search indexes are not built, and refuse queries.", len(indexes))
	}
	indexes = enabled(indexes)
	if len(indexes) == 0 {
		return
	}
	began := s.Clock.Mono()
	s.content.load(indexes)
	b := builder{s, newFollower(s, indexes), selectDB, map[*Index]int64{}}
	dbs, lastIDs := map[int]bool{}, map[*Index]uint64{}
	for _, ix := range indexes {
		ix.Lock()
		ix.deferred.clear(s)
		ix.Unlock()
		ix.BeginReconcile()
		ix.scan.Store(nil)
		dbs[ix.db], lastIDs[ix], b.building[ix] = true, ix.Stats.LastID, ix.Heap.Used()
	}
	for db := range dbs {
		b.offerAll(db)
	}
	var documents, indexed uint64
	for _, ix := range indexes {
		ix.Lock()
		ix.Prune()
		ix.Usage.use(clock.Millis(s.Clock))
		documents += uint64(ix.Len())
		indexed += ix.Stats.LastID - min(ix.Stats.LastID, lastIDs[ix])
		ix.Unlock()
	}
	s.Logf(logs.Notice, "Search indexes are ready: %d documents, %d of them indexed again, %.3f seconds",
		documents, indexed, float64(s.Clock.Mono()-began)/1e9)
}

// offerAll shows each key of a database to the indexes that cover it.
func (b *builder) offerAll(db int) {
	gate := b.service.Keyspace.NewGate()
	defer b.service.Keyspace.DropGate(gate)
	t := b.service.Keyspace.NewTxn(gate, nil)
	var pass keyspace.Pass
	var covering []*Index
	for done := 0.0; done < 1; {
		gate.Lock()
		b.selectDB(t, db)
		done = pass.Next(t, func(o value.Object) {
			covering = b.prefixes.covering(covering[:0], db, o.Rec.Key())
			for _, ix := range covering {
				b.offer(ix, o, t.Now())
			}
		})
		gate.Unlock()
	}
}

// offer indexes a document. While that lacks memory, it gives up the index that has grown most, so
// that one oversized index does not take the others with it.
func (b *builder) offer(ix *Index, o value.Object, now int64) {
	for b.builds(ix) {
		m := b.service.Memory()
		if _, done := offer(ix, o, now, m.loadRoom(), m); done {
			return
		}
		b.giveUp(slices.MaxFunc(slices.Collect(maps.Keys(b.building)), b.byGrowth))
	}
}

func (b *builder) builds(ix *Index) bool {
	_, ok := b.building[ix]
	return ok
}

func (b *builder) byGrowth(x, y *Index) int {
	return cmp.Compare(x.Heap.Used()-b.building[x], y.Heap.Used()-b.building[y])
}

// giveUp empties an index, for it has gone beyond maxmemory. The scan then stops short of that.
func (b *builder) giveUp(ix *Index) {
	b.service.Logf(logs.Warning, "Search index %q does not fit into maxmemory. It gets as many documents as do.",
		ix.Schema().Name)
	delete(b.building, ix)
	ix.Lock()
	ix.Clear()
	ix.Unlock()
	ix.scan.Store(new(scan))
}
