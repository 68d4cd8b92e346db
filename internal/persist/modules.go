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

	// IgnoreChanges stops tracking key changes during a load, and resume catches up. Call both without a worker lock.
	IgnoreChanges() (resume func())
	// BeginLoad returns an empty state, into which the records of one RDB file are read.
	BeginLoad() ModuleLoad
	// LeftOut returns the number of definitions from a file or a primary that the module had to skip.
	LeftOut() int64
}

// ModuleLoad is module state that is being read from one RDB file and has not been installed yet.
type ModuleLoad interface {
	// Read reads an auxiliary record. db is the database selected at that point in the file. Read fails only if the
	// file is damaged.
	Read(r *rdb.ModuleReader, when rdb.ModuleWhen, db int) error
	// Stage builds the module's state for staged keys, which are not visible yet. The caller holds no worker lock, and
	// must call Install or Discard afterwards.
	Stage(keys *keyspace.Staging)
	// Install merges the loaded state into the module's live state or, with replace, substitutes it. Unless the load is
	// empty, IgnoreChanges must be in effect or Stage must have been called.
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
