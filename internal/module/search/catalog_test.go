package search

import (
	"bytes"
	"fmt"
	"slices"
	"testing"

	"sigrun/internal/module/search/schema"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/testkit"
)

// withIndexes returns a service with n indexes, each with a prefix of its own.
func withIndexes(t *testing.T, n int) *Service {
	var definitions []string
	for i := range n {
		definitions = append(definitions, fmt.Sprintf("PREFIX 1 p%d:", i))
	}
	s := newService(t, nil, definitions...)
	s.background.started.Store(true) // the test does the background work itself
	return s
}

func TestChangingOneIndexLeavesTheOthersAlone(t *testing.T) {
	def, err := schema.Parse("new", bytes.Fields([]byte("PREFIX 1 new: SCHEMA t TEXT")))
	testkit.NoError(t, err)
	aliased := def.Clone()
	aliased.Aliases = []string{"alias"}
	allocated := func(others int) (least uint64) {
		s := withIndexes(t, others)
		s.Keyspace.StopTheWorld(func(tx *keyspace.Txn) {
			change := func() {
				s.Catalog.Create(tx, def)
				s.Catalog.Redefine(tx, s.Catalog.Named(0, []byte("new")), aliased, false)
				s.Catalog.Drop(tx, s.Catalog.Aliased(0, []byte("alias")))
			}
			least = min(testkit.Allocated(change), testkit.Allocated(change), testkit.Allocated(change))
		})
		if s.Catalog.Find(0, []byte("alias")) != nil || len(s.Catalog.List()) != others {
			t.Error("a dropped index is still in the catalog")
		}
		return least
	}
	if few, many := allocated(10), allocated(1000); many > 2*few {
		t.Errorf("allocated %d bytes beside 1,000 indexes, and %d beside 10", many, few)
	}
}

func TestIdleIndexesTakeTurns(t *testing.T) {
	const rounds = 3
	s := withIndexes(t, rounds*patrolSize)
	b := &s.background
	visit := func() (visited []*Index) {
		s.Keyspace.WithTxn(func(tx *keyspace.Txn) {
			visited = b.takeNoted()
			for _, ix := range visited {
				b.visit(tx, ix)
			}
		})
		return visited
	}
	visit()
	var seen []*Index
	for range rounds {
		b.patrol()
		seen = append(seen, visit()...)
	}
	isMissed := func(ix *Index) bool { return !slices.Contains(seen, ix) }
	if all := s.Catalog.All(); len(seen) != len(all) || slices.ContainsFunc(all, isMissed) {
		t.Errorf("%d visits, want one to each of the %d indexes", len(seen), len(all))
	}
}
