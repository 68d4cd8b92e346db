package keyspace

import (
	"cmp"
	"iter"
	"maps"
	"slices"
	"sync/atomic"

	"sigrun/internal/memory"
	"sigrun/internal/memory/budget"
	"sigrun/internal/storage/eviction"
	"sigrun/internal/storage/eviction/adaptive"
	"sigrun/internal/storage/expansion"
	"sigrun/internal/sys/offheap"
)

// Share is the databases that live under one limit and one eviction policy: either a single database with its own
// memory, or all others (Keyspace.Rest). Whatever makes room works within one Share, and goes by that Share's figures
// alone. No figure is the difference of two others, so one Share never looks fuller for a write to another.
//
// It is safe for concurrent use.
type Share struct {
	// DB is the database that has the Share to itself, or -1.
	DB int
	// Limit is the limit on the Share's data.
	Limit memory.DataLimit
	// Room has the function that measures the Share. It is nil in a keyspace without a server.
	Room expansion.Room
	// Commands is what the running commands have reserved for data in the Share.
	Commands budget.Part
	// Tier is what the offloader has decided for the Share.
	Tier TierShare
	// Owner is for the code that keeps the Share within its limit.
	Owner any

	ks           *Keyspace
	account      atomic.Pointer[Account] // of DB
	policy       atomic.Uint32
	populated    [scopes]tableSet
	generations  *adaptive.Generations
	sweep        sweepState
	pendingFrees atomic.Int64
}

func (ks *Keyspace) newShare(db int) *Share {
	s := &Share{DB: db, ks: ks, generations: adaptive.NewGenerations()}
	s.sweep.positions = make([]sweepPosition, 1<<ks.partitionBits)
	s.Tier.laps = make([]uint8, 1<<ks.partitionBits)
	return s
}

// Dissolved reports whether the database of s has returned to the Rest.
func (s *Share) Dissolved() bool { return s.DB >= 0 && s.ks.ShareOf(s.DB) != s }

// Policy is the eviction policy of s.
func (s *Share) Policy() eviction.Policy { return eviction.Policy(s.policy.Load()) }

// Total returns the figures of the data in s.
func (s *Share) Total() *offheap.Total {
	if a := s.account.Load(); a != nil {
		return &a.bytes.Total
	}
	return &s.ks.restTotal
}

// Used is the part of Keyspace.Used that lies in s.
func (s *Share) Used() int64 { return s.Total().InMemory() }

// Unpublished is the part of Usage.Unpublished that Used lacks. Only the owner of t may call it.
func (s *Share) Unpublished(t *Txn) int64 {
	if n, a := t.Usage.batch.Pending(); n != 0 && a.Owner.(*Account).Share() == s {
		return n
	}
	return 0
}

// PendingFrees is the part of Keyspace.PendingFrees that lies in s.
func (s *Share) PendingFrees() int64 { return s.pendingFrees.Load() }

// Piece is offheap.Account.Piece for a Share of one database.
func (s *Share) Piece() *atomic.Int64 { return &s.account.Load().bytes.Piece }

// take makes a count in s, and follow its policy. All partitions are locked, or a is not in use yet.
func (s *Share) take(a *Account) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.share.Store(s)
	a.policy.Copy(&s.ks.settings, s.Policy())
	if s.DB < 0 {
		a.bytes.Join(&s.ks.restTotal)
		return
	}
	s.account.Store(a)
	a.bytes.Join(&s.ks.ownTotal)
}

// shares is all Shares of a keyspace. It is replaced, and never changed.
type shares struct {
	all    []*Share
	own    map[int]*Share
	direct []*Share // by database, up to the last one in own that is below directDBs
}

// Shares returns the Rest, and then the others by their databases. The caller must not change the slice.
func (ks *Keyspace) Shares() []*Share { return ks.shares.Load().all }

// ownShares returns the Shares of single databases by their numbers. The caller must not change the map.
func (ks *Keyspace) ownShares() map[int]*Share { return ks.shares.Load().own }

// Split reports whether any database has its own Share.
func (ks *Keyspace) Split() bool { return len(ks.ownShares()) > 0 }

// ShareOf returns the Share of a database.
func (ks *Keyspace) ShareOf(db int) *Share {
	all := ks.shares.Load()
	switch {
	case uint(db) < uint(len(all.direct)):
		return all.direct[db]
	case db < directDBs:
		return ks.Rest
	}
	return cmp.Or(all.own[db], ks.Rest)
}

// Share returns the Share of the selected database.
func (t *Txn) Share() *Share { return t.ks.ShareOf(t.number()) }

// shareOfHeap returns the Share that h charges now.
func (ks *Keyspace) shareOfHeap(h *offheap.Heap) *Share {
	if a := accountOf(h); a != nil {
		return a.Share()
	}
	return ks.Rest
}

// SetPolicy changes how keys are chosen for eviction; see eviction.Settings.Set. p is for the Rest. All partitions are
// locked, or not in use yet.
func (ks *Keyspace) SetPolicy(p eviction.Policy, samples, logFactor, decay int) {
	ks.settings.Set(p, samples, logFactor, decay)
	ks.Rest.policy.Store(uint32(p))
	ks.regroup()
}

// SetShares gives these databases their own Shares with these policies, and returns all others to the Rest. It calls
// setUp with each new Share before that is in use. All partitions are locked, or not in use yet.
func (ks *Keyspace) SetShares(policies map[int]eviction.Policy, setUp func(*Share)) {
	own := maps.Clone(ks.ownShares())
	maps.DeleteFunc(own, func(db int, _ *Share) bool { _, stays := policies[db]; return !stays })
	for db, p := range policies {
		if own[db] == nil {
			a := ks.OpenAccount(db)
			defer a.Close()
			own[db] = ks.newShare(db)
			own[db].account.Store(a)
			setUp(own[db])
		}
		own[db].policy.Store(uint32(p))
	}
	next := &shares{all: []*Share{ks.Rest}, own: own}
	for _, db := range slices.Sorted(maps.Keys(own)) {
		next.all = append(next.all, own[db])
		for db < directDBs && len(next.direct) <= db {
			next.direct = append(next.direct, cmp.Or(own[len(next.direct)], ks.Rest))
		}
	}
	ks.shares.Store(next)
	ks.regroup()
}

// regroup brings the Accounts and their tables in line with the Shares and their policies.
func (ks *Keyspace) regroup() {
	formerShares := map[*Account]*Share{}
	for db, a := range ks.accounts.each() {
		former, policy := a.Share(), a.policy.Policy()
		ks.ShareOf(db).take(a)
		if a.Share() != former || a.policy.Policy() != policy {
			formerShares[a] = former
		}
	}
	ks.Rest.take(ks.accounts.none)
	if len(formerShares) == 0 {
		return
	}
	for _, part := range ks.partitions {
		for _, tb := range ks.tablesFrom(part, 0) {
			if former := formerShares[tb.account]; former != nil {
				ks.regroupTable(part, tb, former)
			}
		}
	}
}

func (ks *Keyspace) regroupTable(part *partition, tb *table, former *Share) {
	ks.restartAdaptive(part, tb)
	if !tb.visible || former == tb.account.Share() {
		return
	}
	for s := range scopes {
		former.populated[s].remove(tb.db, part.index)
	}
	ks.noteMoved(part, tb.db)
}

// tablesFrom is Keyspace.tablesFrom for the tables of s.
func (s *Share) tablesFrom(part *partition, id int) iter.Seq2[int, *table] {
	return func(yield func(int, *table) bool) {
		if s.DB >= 0 {
			if tb := part.tableOf(s.DB); id <= s.DB && tb != part.none && !yield(s.DB, tb) {
				return
			}
			id = max(id, s.ks.databases) // only staged tables are left
		}
		for id, tb := range s.ks.tablesFrom(part, id) {
			if tb.account.Share() == s && !yield(id, tb) {
				return
			}
		}
	}
}

// Clocks is Txn.Access for all databases, as of one moment. The zero value knows no policy and no time.
type Clocks struct {
	rest eviction.Clock
	own  map[int]*eviction.Clock
}

// Clocks returns the Clocks for t's time.
func (t *Txn) Clocks() Clocks {
	c := Clocks{own: map[int]*eviction.Clock{}}
	c.rest.Set(t.now, &t.ks.settings)
	for db, s := range t.ks.ownShares() {
		c.own[db] = new(eviction.Clock)
		c.own[db].Set(t.now, &s.account.Load().policy)
	}
	return c
}

// Of returns the Clock of a database.
func (c *Clocks) Of(db int) *eviction.Clock {
	if own := c.own[db]; own != nil {
		return own
	}
	return &c.rest
}
