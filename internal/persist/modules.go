package persist

import (
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/rdb"
)

// ModuleState is what a module saves and loads beside the keys, such as the definitions of search indexes.
type ModuleState interface {
	// Records returns the state as auxiliary records of an RDB file, and Commands returns it as commands in RESP.
	// Either may be empty. The caller holds a worker lock.
	Records() []byte
	Commands() []byte
	// SaveCache updates the files that only make the next start faster. It gives up when cancelled says so, and logs
	// its own failures. The caller holds no worker lock.
	SaveCache(cancelled func() bool)

	// IgnoreChanges stops following the keys during a load, and resume catches up. Neither's caller holds a worker
	// lock.
	IgnoreChanges() (resume func())
	// BeginLoad returns an empty state, into which the records of one RDB file are read.
	BeginLoad() ModuleLoad
	// LeftOut counts the definitions that a file or a primary had, and that the module could not take.
	LeftOut() int64
}

// ModuleLoad is the state of a module in one RDB file, on its way into the server.
type ModuleLoad interface {
	// Read reads an auxiliary record, which stands where db is selected. It fails only if the file is damaged.
	Read(r *rdb.ModuleReader, when rdb.ModuleWhen, db int) error
	// Stage prepares for keys that are not visible yet. Install or Discard follows. The caller holds no worker lock.
	Stage(keys *keyspace.Staging)
	// Install adds what has been read to the module's state, or replaces that. Either IgnoreChanges applies, or the
	// load has been staged, or it is empty.
	Install(g keyspace.Global, replace bool)
	// Discard frees what Stage has built, unless it is installed.
	Discard()
}

// noModuleState is the ModuleState, and the ModuleLoad, of a server whose modules save nothing beside the keys.
type noModuleState struct{}

func (noModuleState) Records() []byte       { return nil }
func (noModuleState) Commands() []byte      { return nil }
func (noModuleState) SaveCache(func() bool) {}
func (noModuleState) IgnoreChanges() func() { return func() {} }
func (noModuleState) BeginLoad() ModuleLoad { return noModuleState{} }
func (noModuleState) LeftOut() int64        { return 0 }

func (noModuleState) Read(r *rdb.ModuleReader, _ rdb.ModuleWhen, _ int) error { return r.Skip() }
func (noModuleState) Stage(*keyspace.Staging)                                 {}
func (noModuleState) Install(keyspace.Global, bool)                           {}
func (noModuleState) Discard()                                                {}
