package search

import (
	"slices"

	"sigrun/internal/ds/prefixlen"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/value"
)

// prefixTable finds the indexes that cover a key. That costs one look-up for each length that prefixes have.
type prefixTable struct {
	byPrefix map[dbPrefix][]*Index
	lengths  prefixlen.Set
}

type dbPrefix struct {
	db     int
	prefix string
}

func newPrefixTable(indexes []*Index) (t prefixTable) {
	for _, ix := range indexes {
		t.add(ix)
	}
	return t
}

func (t *prefixTable) add(ix *Index) {
	if t.byPrefix == nil {
		t.byPrefix = map[dbPrefix][]*Index{}
	}
	for _, prefix := range ix.Schema().Prefixes {
		p := dbPrefix{ix.db, prefix}
		t.byPrefix[p] = append(t.byPrefix[p], ix)
		t.lengths.Add(prefix)
	}
}

func (t *prefixTable) remove(ix *Index) {
	for _, prefix := range ix.Schema().Prefixes {
		p := dbPrefix{ix.db, prefix}
		t.byPrefix[p] = without(t.byPrefix[p], ix)
		if len(t.byPrefix[p]) == 0 {
			delete(t.byPrefix, p)
		}
		t.lengths.Remove(prefix)
	}
}

// appendCovering appends the indexes that cover key, unless they are already in dst.
func (t *prefixTable) appendCovering(dst []*Index, db int, key []byte) []*Index {
	for _, n := range t.lengths.Lengths() {
		if n > len(key) {
			break
		}
		for _, ix := range t.byPrefix[dbPrefix{db, string(key[:n])}] {
			if !slices.Contains(dst, ix) {
				dst = append(dst, ix)
			}
		}
	}
	return dst
}

// indexer is the keyspace.Indexer of a service.
type indexer struct {
	service  *Service
	prefixes *prefixTable // of its catalog
}

// usualIndexes is the size of the stack buffers that list the indexes affected by a write.
const usualIndexes = 8

func (x *indexer) Covers(db int, key []byte) bool {
	var buf [usualIndexes]*Index
	return !x.service.loading && len(x.prefixes.appendCovering(buf[:0], db, key)) > 0
}

func (x *indexer) Preserves(db int, key []byte) bool {
	return x.service.valueSets.Load() > 0 && x.Covers(db, key)
}

func (x *indexer) Preserve(db int, key []byte, o value.Object) {
	var buf [usualIndexes]*Index
	for _, ix := range x.prefixes.appendCovering(buf[:0], db, key) {
		ix.oldValues.preserve(key, o)
	}
}

// Changed locks each index once, so queries see all of a transaction or nothing.
func (x *indexer) Changed(changes keyspace.Changes) {
	affected := make([]*Index, 0, usualIndexes)
	for db, k := range changes.Keys {
		affected = x.prefixes.appendCovering(affected, db, k.B)
	}
	w := newWriter(x.service)
	for _, ix := range affected {
		if !ix.Dropped() {
			w.apply(ix, changes)
		}
		x.service.background.note(ix)
		if ix.deferred.any() {
			x.service.background.wake()
		}
	}
}

func (x *indexer) Flushed(g keyspace.Global, db int) {
	all := db < 0
	if all {
		x.service.Dictionaries.clear()
	}
	x.service.Catalog.dropIf(g, func(ix *Index) bool { return all || ix.db == db })
}

func (x *indexer) Swapped(_ keyspace.Global, a, b int) { x.service.Catalog.swap(a, b) }
