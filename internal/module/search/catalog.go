package search

import (
	"slices"
	"sync"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/invariant"
	"sigrun/internal/command"
	"sigrun/internal/module/search/index"
	"sigrun/internal/module/search/schema"
	"sigrun/internal/storage/keyspace"
)

// Catalog is the indexes of a server, with their names and aliases. Its readers hold a worker lock, and its writers
// have locked all partitions.
type Catalog struct {
	service   *Service
	names     map[name]*Index
	prefixes  prefixTable
	temporary []*Index // those of indexes that expire

	listMu  sync.Mutex // is also held to change indexes or an Index.listing, so that List needs no other lock
	indexes []*Index   // in the order of creation
}

// Listing describes an index to callers that hold neither a worker lock nor the index's lock.
type Listing struct {
	Index   *Index // only for Usage, Progress and Halted
	Fields  []*schema.Field
	Metrics *index.Metrics
}

// List returns a Listing for every index. Unlike All, it needs no worker lock.
func (c *Catalog) List() []Listing {
	c.listMu.Lock()
	defer c.listMu.Unlock()
	list := make([]Listing, len(c.indexes))
	for i, ix := range c.indexes {
		list[i] = ix.listing
	}
	return list
}

// list updates what List says of ix. No other command may be running.
func (c *Catalog) list(ix *Index) {
	c.listMu.Lock()
	defer c.listMu.Unlock()
	ix.listing = Listing{ix, ix.Schema().Fields, &ix.Metrics}
}

type name struct {
	db    int
	text  string
	alias bool
}

// Named returns the index with that name, or nil.
func (c *Catalog) Named(db int, text []byte) *Index { return c.names[name{db, string(text), false}] }

// Aliased returns the index with that alias, or nil.
func (c *Catalog) Aliased(db int, text []byte) *Index { return c.names[name{db, string(text), true}] }

// Find returns the index with that name or else that alias, or nil.
func (c *Catalog) Find(db int, text []byte) *Index {
	if ix := c.Named(db, text); ix != nil {
		return ix
	}
	return c.Aliased(db, text)
}

// ErrNoPermission refuses a user whose key patterns do not cover the prefixes of an index.
const ErrNoPermission = command.ReplyError("NOPERM User does not have the required permissions to query the index")

// NoIndexCode begins each error about a missing index.
const NoIndexCode = "SEARCH_INDEX_NOT_FOUND"

// ErrNoIndex returns the error for an index name that the database of ctx does not have. Clients recognize this error
// by the text of the server they were written for, some case-sensitively. So it begins like the message of Redis 8.8,
// followed by the three messages of Redis Search 2 and the message of valkey-search.
func ErrNoIndex(ctx *command.Ctx, name []byte) error {
	return command.Errorf("%s Index not found: %s: no such index (Unknown index name, Unknown Index name, "+
		"not found in database %d)", NoIndexCode, name, ctx.Tx.DB())
}

// Open returns the index with that name or alias for a query, and counts a use. Errors are replies.
func (c *Catalog) Open(ctx *command.Ctx, name []byte) (*Index, error) {
	ix := c.Find(ctx.Tx.DB(), name)
	if ix == nil {
		return nil, ErrNoIndex(ctx, name)
	}
	if !ctx.MayUsePrefixes(ix.Schema().Prefixes, false) {
		return nil, ErrNoPermission
	}
	ix.Usage.Uses.Add(1)
	ix.Usage.use(ctx.Now())
	ctx.Tx.FlushJournal() // a query sees the earlier writes of its transaction
	return ix, nil
}

// All returns the indexes of all databases, oldest first. The caller must not change the slice.
func (c *Catalog) All() []*Index { return c.indexes }

// Overdue returns the indexes for which Index.Overdue is true.
func (c *Catalog) Overdue(now clock.UnixMilli, counting bool) (overdue []*Index) {
	for _, ix := range c.temporary {
		if ix.Overdue(now, counting) {
			overdue = append(overdue, ix)
		}
	}
	return overdue
}

// Disputed returns the temporary indexes that have been used since they were marked for expiry.
func (c *Catalog) Disputed() (disputed []*Index) {
	for _, ix := range c.temporary {
		if ix.Usage.Expiry() == Disputed {
			disputed = append(disputed, ix)
		}
	}
	return disputed
}

// Create adds an index to t's database. Its name must not be in use there.
func (c *Catalog) Create(t *keyspace.Txn, def *schema.Schema) {
	t.FlushJournal()
	ix := c.service.newIndex(t.DB(), def)
	ix.Usage.Uses.Store(1)
	c.add(ix)
	c.publish(t.Global())
	if !def.Has(schema.SkipScan) {
		ix.backfill.start(t, 0)
	}
}

// Redefine gives ix more fields, or other aliases. With backfill, existing keys get the new fields too.
func (c *Catalog) Redefine(t *keyspace.Txn, ix *Index, def *schema.Schema, backfill bool) {
	t.FlushJournal()
	oldFields := len(ix.Schema().Fields)
	c.setSchema(ix, def)
	ix.Usage.use(t.Now())
	c.publish(t.Global())
	if backfill {
		ix.backfill.start(t, oldFields)
	}
}

func (c *Catalog) setSchema(ix *Index, def *schema.Schema) {
	c.replaceAliases(ix, ix.Schema().Aliases, def.Aliases)
	ix.Charge(DefinitionBytes(def) - DefinitionBytes(ix.Schema()))
	ix.Lock()
	ix.SetSchema(def)
	ix.Unlock()
	c.list(ix)
}

// Drop removes an index. Its memory is freed in the background.
func (c *Catalog) Drop(t *keyspace.Txn, ix *Index) {
	c.drop(ix)
	c.publish(t.Global())
}

func (c *Catalog) dropIf(g keyspace.Global, goes func(*Index) bool) {
	for _, ix := range slices.Backward(c.indexes) { // dropping one moves only those after it
		if goes(ix) {
			c.drop(ix)
		}
	}
	c.publish(g)
}

// add adds an index whose name is not in use. If it comes from a merged file, it may take aliases from other indexes.
func (c *Catalog) add(ix *Index) {
	for _, alias := range ix.Schema().Aliases {
		if other := c.Aliased(ix.db, []byte(alias)); other != nil {
			def := other.Schema().Clone()
			def.Aliases = slices.DeleteFunc(def.Aliases, func(a string) bool { return a == alias })
			c.setSchema(other, def)
		}
	}
	c.register(ix)
	if ix.Schema().Has(schema.Temporary) {
		c.temporary = append(c.temporary, ix)
	}
	c.list(ix)
	c.service.background.note(ix)
	c.listMu.Lock()
	defer c.listMu.Unlock()
	c.indexes = append(c.indexes, ix)
}

func (c *Catalog) drop(ix *Index) {
	c.unregister(ix)
	if ix.Schema().Has(schema.Temporary) {
		c.temporary = without(c.temporary, ix)
	}
	c.listMu.Lock()
	c.indexes = without(c.indexes, ix)
	c.listMu.Unlock()
	c.service.background.discard(ix)
}

// without removes ix from indexes. It searches from the end, where dropIf begins.
func without(indexes []*Index, ix *Index) []*Index {
	for i, other := range slices.Backward(indexes) {
		if other == ix {
			return slices.Delete(indexes, i, i+1)
		}
	}
	panic("BUG: an index is missing from the catalog")
}

// swap exchanges the indexes of two databases.
func (c *Catalog) swap(a, b int) {
	var moved []*Index
	for _, ix := range slices.Backward(c.indexes) {
		if ix.db == a || ix.db == b {
			c.unregister(ix)
			moved = append(moved, ix)
		}
	}
	for _, ix := range slices.Backward(moved) {
		ix.db = a + b - ix.db
		c.register(ix)
	}
}

// register makes the name, the aliases and the prefixes of ix lead to it.
func (c *Catalog) register(ix *Index) {
	own := name{ix.db, ix.Schema().Name, false}
	invariant.Assert(c.names[own] == nil && !ix.Dropped(), "the catalog has an index twice, or a dropped one")
	c.names[own] = ix
	c.replaceAliases(ix, nil, ix.Schema().Aliases)
	c.prefixes.add(ix)
}

func (c *Catalog) unregister(ix *Index) {
	delete(c.names, name{ix.db, ix.Schema().Name, false})
	c.replaceAliases(ix, ix.Schema().Aliases, nil)
	c.prefixes.remove(ix)
}

// replaceAliases makes other aliases lead to ix. A command adds or removes only one, so it skips what both lists begin
// and end with.
func (c *Catalog) replaceAliases(ix *Index, before, after []string) {
	for len(before) > 0 && len(after) > 0 && before[0] == after[0] {
		before, after = before[1:], after[1:]
	}
	for len(before) > 0 && len(after) > 0 && before[len(before)-1] == after[len(after)-1] {
		before, after = before[:len(before)-1], after[:len(after)-1]
	}
	for _, alias := range before {
		delete(c.names, name{ix.db, alias, true})
	}
	for _, alias := range after {
		c.names[name{ix.db, alias, true}] = ix
	}
}

// publish has the keyspace report its changes, for as long as there is an index or a dictionary.
func (c *Catalog) publish(g keyspace.Global) {
	s := c.service
	if len(c.indexes) == 0 && len(s.Dictionaries.byName) == 0 {
		g.SetIndexer(nil)
		return
	}
	g.SetIndexer(&indexer{service: s, prefixes: &c.prefixes})
	s.background.wake()
}
