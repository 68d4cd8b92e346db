// Package search keeps the search indexes of a server in step with its keys, and gives queries a consistent view of
// both. It is the part of the module between the commands (searchcmd) and the content of one index (index).
//
// A write reaches an index through the keyspace, which tells the Catalog's indexer of each transaction (indexer.go).
// A backfill indexes the keys that were there before (backfill.go), and a rebuild those of a load (rebuild.go), helped
// by a file with saved content (contentfile.go). All three stay within limits on memory (memory.go), beyond which keys
// have to wait (deferred.go). One goroutine does the work that nobody waits for (background.go).
//
// A query is a Request. Service.Read gives it a View, in which package query parses it and package searcher runs it. A
// long query releases its locks between time slices (reader.go), and writers copy the values that they change for it
// (oldvalues.go). Limits bounds its time and memory, and warnings.go decides how an incomplete result is reported. In a
// cluster, each node runs its part of the query, and one node merges the parts (cluster.go).
//
// The definitions of indexes are saved with the keys (state.go, definitions.go).
//
// The catalog and the schemas change only with all partitions locked, so holding a worker lock is enough to read them.
// Locks are taken in this order: worker lock, partitions, one index. Without an index, the keyspace has no indexer and
// no goroutine runs.
package search

import (
	"slices"
	"sync/atomic"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/event"
	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/sys/contain"
	"sigrun/internal/sys/logs"
	"sigrun/internal/sys/vfs"
)

// Options are the dependencies of a Service. They must be set before its first command.
type Options struct {
	Keyspace *keyspace.Keyspace
	Config   *config.Store
	FS       vfs.FS
	Clock    clock.Clock
	Logf     logs.Func
	Panics   *contain.Panics // nil if every panic ends the process
	// Memory measures the server, on any goroutine. nil stands for a server without a limit.
	Memory func() Memory
	// FitsLoad is memory.Limiter.FitsLoad. nil stands for a server without a limit.
	FitsLoad func(size int64) bool
	// Account is told, on any goroutine, by how many resident bytes the dictionaries have grown or shrunk. It may be
	// nil.
	Account func(bytes int64)
	// ShareSettings replicates setting changes to the quorum group; see module.Env.ShareSettings. It may be nil outside
	// of a quorum group.
	ShareSettings func(c *command.Ctx, pairs []config.Pair) error
	// Slice is the time slice of long queries. With the zero Slice, they pause at every clock check.
	Slice Slice
}

// Service holds the search state of one server.
type Service struct {
	Options
	Catalog      Catalog
	Dictionaries Dictionaries
	Cursors      Cursors
	LeftOut      SkippedDefinitions
	Queries      QueryStats

	loading       bool // data are being loaded, and the indexes ignore changes
	background    background
	content       contentFile
	deferredBytes atomic.Int64  // memory for the deferred keys of all indexes
	loads         atomic.Uint64 // how many loads have begun
	valueSets     atomic.Int32  // number of open valueSets across all indexes

	backfillStopped event.Signal // fires when any index has caught up with its keys, or has halted for lack of memory
}

// New returns a service without indexes.
func New(o Options) *Service {
	if o.Memory == nil {
		o.Memory = func() Memory { return Memory{} }
	}
	if o.FitsLoad == nil {
		o.FitsLoad = func(int64) bool { return true }
	}
	if o.Account == nil {
		o.Account = func(int64) {}
	}
	s := &Service{Options: o}
	s.Catalog.service, s.Catalog.names = s, map[name]*Index{}
	s.Dictionaries.service = s
	s.Cursors.service = s
	s.LeftOut.logf = o.Logf
	s.background.service = s
	s.background.wakeups = event.NewWakeup()
	s.content.service = s
	return s
}

// Used reports whether there ever was an index. It needs no worker lock.
func (s *Service) Used() bool { return s.background.started.Load() }

// Close stops all goroutines. Nobody uses the service any more, and the keyspace is still open.
func (s *Service) Close() {
	dropped := s.background.stop()
	for _, ix := range slices.Concat(dropped, s.Catalog.indexes) {
		ix.freeSlice() // stops the graph builders; the memory is freed with the keyspace
	}
}

// Millis returns a duration in fractional milliseconds.
func Millis(elapsed time.Duration) float64 { return float64(elapsed) / float64(time.Millisecond) }
