package search

import (
	"slices"
	"sync/atomic"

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
	service *Service
	indexes []*Index // in the order of creation
	names   map[name]*Index
	listed  atomic.Pointer[[]Listing]
}

// Listing describes an index to callers that hold neither a worker lock nor the index's lock.
type Listing struct {
	Index   *Index // only for Usage, Progress and Halted
	Fields  []*schema.Field
	Metrics *index.Metrics
}

// List returns a Listing for every index. Unlike All, it needs no worker lock.
func (c *Catalog) List() []Listing {
	if list := c.listed.Load(); list != nil {
		return *list
	}
	return nil
}

// list rebuilds the slice that List returns. No other command may be running.
func (c *Catalog) list() {
	list := make([]Listing, len(c.indexes))
	for i, ix := range c.indexes {
		list[i] = Listing{ix, ix.Schema().Fields, &ix.Metrics}
	}
	c.listed.Store(&list)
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

// Overdue returns the temporary indexes that have been idle for too long. It resets the idle time instead if counting
// is false (a replica does not see its primary's queries) or if the index is disabled.
func (c *Catalog) Overdue(now clock.UnixMilli, counting bool) (overdue []*Index) {
	for _, ix := range c.indexes {
		def := ix.Schema()
		switch {
		case !def.Has(schema.Temporary):
		case !counting || ix.Health.Disabled():
			ix.Usage.UsedElsewhere(now)
		case now.MillisSince(max(ix.Usage.Last(), ix.Usage.elsewhere.Load())) > def.Idle:
			overdue = append(overdue, ix)
		}
	}
	return overdue
}

// Disputed returns the temporary indexes that have been used since they were marked for expiry.
func (c *Catalog) Disputed() (disputed []*Index) {
	for _, ix := range c.indexes {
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
	c.indexes = append(c.indexes, ix)
	c.publish(t.Global())
	if !def.Has(schema.SkipScan) {
		ix.backfill.start(t, 0)
	}
}

// Redefine gives ix more fields, or other aliases. With backfill, existing keys get the new fields too.
func (c *Catalog) Redefine(t *keyspace.Txn, ix *Index, def *schema.Schema, backfill bool) {
	t.FlushJournal()
	oldFields := len(ix.Schema().Fields)
	c.service.Account(DefinitionBytes(def) - DefinitionBytes(ix.Schema()))
	ix.Lock()
	ix.SetSchema(def)
	ix.Unlock()
	ix.Usage.use(t.Now())
	c.publish(t.Global())
	if backfill {
		ix.backfill.start(t, oldFields)
	}
}

// Drop removes an index. Its memory is freed in the background.
func (c *Catalog) Drop(t *keyspace.Txn, ix *Index) {
	c.dropIf(t.Global(), func(other *Index) bool { return other == ix })
}

func (c *Catalog) dropIf(g keyspace.Global, goes func(*Index) bool) {
	for _, ix := range c.indexes {
		if goes(ix) {
			c.service.background.discard(ix)
		}
	}
	c.indexes = slices.DeleteFunc(c.indexes, (*Index).Dropped)
	c.publish(g)
}

// publish makes a changed catalog take effect.
func (c *Catalog) publish(g keyspace.Global) {
	c.names = make(map[name]*Index, len(c.indexes))
	for _, ix := range c.indexes {
		own := name{ix.db, ix.Schema().Name, false}
		invariant.Assert(c.names[own] == nil && !ix.Dropped(), "the catalog has an index twice, or a dropped one")
		c.names[own] = ix
		for _, alias := range ix.Schema().Aliases {
			c.names[name{ix.db, alias, true}] = ix
		}
	}

	c.list()

	s := c.service
	if len(c.indexes) == 0 && len(s.Dictionaries.byName) == 0 {
		g.SetIndexer(nil)
		return
	}
	g.SetIndexer(&indexer{service: s, prefixes: newPrefixTable(c.indexes)})
	s.background.wake()
}
