package search

import (
	"slices"

	"sigrun/internal/base/invariant"
	"sigrun/internal/command"
	"sigrun/internal/module/search/schema"
	"sigrun/internal/storage/keyspace"
)

type name struct {
	db    int
	text  string
	alias bool
}

// Named returns the index with that name, or nil.
func (s *Service) Named(db int, text []byte) *Index { return s.names[name{db, string(text), false}] }

// Aliased returns the index with that alias, or nil.
func (s *Service) Aliased(db int, text []byte) *Index { return s.names[name{db, string(text), true}] }

// Find returns the index with that name or else that alias, or nil.
func (s *Service) Find(db int, text []byte) *Index {
	if ix := s.Named(db, text); ix != nil {
		return ix
	}
	return s.Aliased(db, text)
}

// ErrNoPermission refuses a user whose key patterns do not cover the prefixes of an index.
const ErrNoPermission = command.ReplyError("NOPERM User does not have the required permissions to query the index")

// Open returns the index with that name or alias for a query. Errors are replies.
func (s *Service) Open(c *command.Ctx, name []byte) (*Index, error) {
	ix := s.Find(c.Tx.DB(), name)
	if ix == nil {
		return nil, command.Errorf("%s: no such index", name)
	}
	if !c.MayUsePrefixes(ix.Schema().Prefixes, false) {
		return nil, ErrNoPermission
	}
	ix.Usage.Uses.Add(1)
	ix.Usage.use(c.Now())
	c.Tx.Journal().Flush()
	return ix, nil
}

// Indexes returns those of a database, or all for a negative one, oldest first.
func (s *Service) Indexes(db int) []*Index {
	return slices.DeleteFunc(slices.Clone(s.indexes), func(ix *Index) bool { return db >= 0 && ix.db != db })
}

// publish makes a changed catalog take effect.
func (s *Service) publish(g keyspace.Global) {
	s.names = make(map[name]*Index, len(s.indexes))
	for _, ix := range s.indexes {
		own := name{ix.db, ix.Schema().Name, false}
		invariant.Assert(s.names[own] == nil && !ix.Dropped(), "the catalog has an index twice, or a dropped one")
		s.names[own] = ix
		for _, alias := range ix.Schema().Aliases {
			s.names[name{ix.db, alias, true}] = ix
		}
	}
	if len(s.indexes)+len(s.Dictionaries.byName) == 0 {
		g.SetIndexer(nil)
		return
	}
	g.SetIndexer(newFollower(s, s.indexes))
	s.janitor.wake()
}

// Create adds an index to t's database, whose name is free there. Like all methods that change
// the catalog, it needs all shards.
func (s *Service) Create(t *keyspace.Txn, def *schema.Schema) {
	t.Journal().Flush()
	ix := s.newIndex(t.DB(), def)
	ix.Usage.Uses.Store(1)
	s.indexes = append(s.indexes, ix)
	s.publish(t.Global())
	if !def.Has(schema.SkipScan) {
		s.startScan(t, ix, 0)
	}
}

// Redefine gives ix more fields, or other aliases. With rescan, existing keys get the
// new fields too.
func (s *Service) Redefine(t *keyspace.Txn, ix *Index, def *schema.Schema, rescan bool) {
	t.Journal().Flush()
	known := len(ix.Schema().Fields)
	s.Account(DefinitionBytes(def) - DefinitionBytes(ix.Schema()))
	ix.Lock()
	ix.SetSchema(def)
	ix.Unlock()
	ix.Usage.use(t.Now())
	s.publish(t.Global())
	if rescan {
		s.startScan(t, ix, known)
	}
}

// Drop removes an index. Its memory is freed in the background.
func (s *Service) Drop(t *keyspace.Txn, ix *Index) {
	s.dropIf(t.Global(), func(other *Index) bool { return other == ix })
}

func (s *Service) dropIf(g keyspace.Global, goes func(*Index) bool) {
	s.indexes = slices.DeleteFunc(s.indexes, func(ix *Index) bool {
		if goes(ix) {
			s.janitor.discard(ix)
		}
		return ix.Dropped()
	})
	s.publish(g)
}

// Dictionary returns a word list for a change, and creates it if need be.
func (s *Service) Dictionary(t *keyspace.Txn, name string) *Dictionary {
	first := len(s.Dictionaries.byName) == 0
	d := s.Dictionaries.open(name)
	if first { // from now on, a flush matters
		s.publish(t.Global())
	}
	return d
}

// Used reports whether there ever was an index. It needs no gate.
func (s *Service) Used() bool { return s.janitor.started.Load() }

// follower implements keyspace.Follower for one state of the catalog. Finding the indexes of a key
// costs one look-up for each length that prefixes have.
type follower struct {
	*Service
	byPrefix map[string][]*Index
	lengths  []int
}

func newFollower(s *Service, indexes []*Index) *follower {
	f := &follower{Service: s, byPrefix: map[string][]*Index{}}
	for _, ix := range indexes {
		for _, p := range ix.Schema().Prefixes {
			f.byPrefix[p], f.lengths = append(f.byPrefix[p], ix), append(f.lengths, len(p))
		}
	}
	slices.Sort(f.lengths)
	f.lengths = slices.Compact(f.lengths)
	return f
}

// covering appends the indexes of a key that dst lacks.
func (f *follower) covering(dst []*Index, db int, key []byte) []*Index {
	for _, n := range f.lengths {
		if n > len(key) {
			break
		}
		for _, ix := range f.byPrefix[string(key[:n])] {
			if ix.db == db && !slices.Contains(dst, ix) {
				dst = append(dst, ix)
			}
		}
	}
	return dst
}

func (f *follower) Covers(db int, key []byte) bool {
	return !f.suspended && len(f.covering(make([]*Index, 0, 8), db, key)) > 0
}

// Changed locks each index once, so queries see all of a transaction or nothing.
func (f *follower) Changed(changes keyspace.Changes) {
	touched := make([]*Index, 0, 8)
	for db, k := range changes.Keys {
		touched = f.covering(touched, db, k.B)
	}
	w := newWriter(f.Service)
	for _, ix := range touched {
		if !ix.Dropped() {
			w.apply(ix, changes)
		}
		if ix.deferred.example.Load() != nil {
			f.janitor.wake()
		}
	}
}

func (f *follower) Flushed(g keyspace.Global, db int) {
	if db < 0 {
		f.Dictionaries.clear()
	}
	f.dropIf(g, func(ix *Index) bool { return db < 0 || ix.db == db })
}

func (f *follower) Swapped(g keyspace.Global, a, b int) {
	for _, ix := range f.indexes {
		if ix.db == a || ix.db == b {
			ix.db = a + b - ix.db
		}
	}
	f.publish(g)
}
