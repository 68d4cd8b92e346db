package search

import (
	"slices"

	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/value"
)

// prefixTable finds the indexes that cover a key. That costs one look-up for each length that prefixes have.
type prefixTable struct {
	byPrefix map[string][]*Index
	lengths  []int // ascending
}

func newPrefixTable(indexes []*Index) prefixTable {
	t := prefixTable{byPrefix: map[string][]*Index{}}
	for _, ix := range indexes {
		for _, prefix := range ix.Schema().Prefixes {
			t.byPrefix[prefix] = append(t.byPrefix[prefix], ix)
			t.lengths = append(t.lengths, len(prefix))
		}
	}
	slices.Sort(t.lengths)
	t.lengths = slices.Compact(t.lengths)
	return t
}

// appendCovering appends the indexes that cover key, unless they are already in dst.
func (t *prefixTable) appendCovering(dst []*Index, db int, key []byte) []*Index {
	for _, n := range t.lengths {
		if n > len(key) {
			break
		}
		for _, ix := range t.byPrefix[string(key[:n])] {
			if ix.db == db && !slices.Contains(dst, ix) {
				dst = append(dst, ix)
			}
		}
	}
	return dst
}

// indexer is the keyspace.Indexer for one state of the catalog.
type indexer struct {
	service  *Service
	prefixes prefixTable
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

func (x *indexer) Swapped(g keyspace.Global, a, b int) {
	for _, ix := range x.service.Catalog.indexes {
		switch ix.db {
		case a:
			ix.db = b
		case b:
			ix.db = a
		}
	}
	x.service.Catalog.publish(g)
}
