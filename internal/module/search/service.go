// Package search keeps the search indexes of a server in step with its keys, and gives queries a
// consistent view of both.
//
//	catalog.go  which indexes there are; following keys, flushes and swaps
//	memory.go   how much memory indexing may take
//	place.go    what becomes of a document that does not fit
//	deferred.go the keys that wait for memory
//	writer.go   indexing the changes of a transaction
//	scan.go     indexing the keys that are there already
//	view.go     how a query locks an index and reads keys
//	limits.go   its time and memory
//	warnings.go what it says when its result is incomplete
//	backfill.go how it waits for a scan
//	cluster.go  what the parts of all queries in a cluster have in common
//	janitor.go  background work: scans, sweeps, freeing
//	definitions.go  reading definitions from snapshots
//	persist.go  saving and installing them
//	build.go    building indexes after a load
//	content.go  the file that spares most of that work
//
// The catalog and the schemas change only with all shards entered, so holding a gate is enough to
// read them. Locks are taken in this order: gate, shards, one index. Without an index, the
// keyspace has no follower and no goroutine runs.
package search

import (
	"slices"
	"sync/atomic"

	"sigrun/internal/base/clock"
	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/module/search/index"
	"sigrun/internal/module/search/schema"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/sys/contain"
	"sigrun/internal/sys/logs"
	"sigrun/internal/sys/vfs"
)

// Options are what a Service needs. They are complete before its first command.
type Options struct {
	Keyspace *keyspace.Keyspace
	Config   *config.Store
	FS       vfs.FS
	Clock    clock.Clock
	Logf     func(level logs.Level, format string, args ...any)
	Panics   *contain.Panics // nil if every panic ends the process
	// Scanned is called, on any goroutine, when blocked queries may go on.
	Scanned func()
	// Memory measures the server, on any goroutine. nil stands for a server without a limit.
	Memory func() Memory
	// Account is told, on any goroutine, by how many resident bytes the definitions, dictionaries and
	// cursors have grown or shrunk. It may be nil.
	Account func(bytes int64)
}

// Usage says how an index has been used.
type Usage struct {
	Uses       atomic.Int64
	Cursors    atomic.Int64  // open ones, counted by their owner
	Incomplete atomic.Int64  // queries that ended without their whole result
	Dialects   atomic.Uint32 // bit n is set once dialect n was used
	Nanos      atomic.Int64  // spent on indexing
	last       atomic.Int64  // Unix milliseconds
	elsewhere  atomic.Int64  // Unix milliseconds; see UsedElsewhere
	expiry     atomic.Int32  // an Expiry
}

// Expiry is how far the nodes of a cluster have come with dropping a temporary index.
type Expiry int32

// The stages of an expiry on one node.
const (
	Unmarked Expiry = iota // no expiry is under way
	Marked                 // another node may drop the index at any time
	Disputed               // the index has been used since it was marked
)

// use records a use at a time, in Unix milliseconds. The time is stored first, so whoever marks the
// index and then reads the time misses no use.
func (u *Usage) use(now int64) {
	u.last.Store(now)
	u.expiry.CompareAndSwap(int32(Marked), int32(Disputed))
}

// Index is an index of one database.
type Index struct {
	*index.Index
	Usage Usage

	db       int
	dropped  atomic.Bool
	scan     atomic.Pointer[scan] // nil unless keys are being scanned
	deferred deferred
	log      logged
}

// Dropped reports whether the index is gone.
func (ix *Index) Dropped() bool { return ix.dropped.Load() }

// Service is the search of one server.
type Service struct {
	Options
	Dictionaries Dictionaries
	Cursors      Cursors
	LeftOut      Omissions

	indexes   []*Index // in the order of creation
	names     map[name]*Index
	suspended bool // data are being loaded, and indexes do not follow
	janitor   janitor
	content   contentFile

	deferredBytes atomic.Int64 // of all indexes
}

// New returns a service without indexes.
func New(o Options) *Service {
	if o.Memory == nil {
		o.Memory = func() Memory { return Memory{} }
	}
	if o.Account == nil {
		o.Account = func(int64) {}
	}
	s := &Service{Options: o}
	s.LeftOut.logf = o.Logf
	s.janitor.Service, s.janitor.wakeups, s.content.Service = s, make(chan struct{}, 1), s
	s.Cursors.service, s.Dictionaries.service = s, s
	return s
}

func (s *Service) newIndex(db int, def *schema.Schema) *Index {
	if def.Language.LacksStemmer() {
		s.Logf(logs.Warning, "Search index %q finds words only as they are written: there is no stemmer for %v", def.Name, def.Language)
	}
	ix := &Index{Index: newContent(s, def), db: db}
	ix.Usage.use(clock.Millis(s.Clock))
	return ix
}

func newContent(s *Service, def *schema.Schema) *index.Index {
	tuning := index.Tuning{
		MinStem:     int(s.Config.Int(SettingMinStemLen)),
		MinPhonetic: int(s.Config.Int(SettingMinPhoneticTermLen)),
		Gap:         int(s.Config.Int(SettingMultiTextSlop)),
	}
	content := index.New(s.Keyspace.Space(), def, tuning, s.Keyspace.AddUsed, s.Panics)
	if !s.Config.Bool(SettingIndexing) {
		content.Health.Disable(errIndexingOff)
	}
	s.Account(DefinitionBytes(def)) // until it is discarded
	return content
}

const errIndexingOff = command.ReplyError("The index is not built, because the server runs with search-indexing no")

func (s *Service) exclusively(f func()) {
	gate := s.Keyspace.NewGate()
	defer s.Keyspace.DropGate(gate)
	gate.Lock()
	defer gate.Unlock()
	s.Keyspace.Exclude(gate)
	defer s.Keyspace.Readmit(gate)
	f()
}

// enabled returns the indexes that are not disabled.
func enabled(indexes []*Index) []*Index {
	return slices.DeleteFunc(slices.Clone(indexes), func(ix *Index) bool { return ix.Health.Disabled() })
}
