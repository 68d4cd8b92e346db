// Package module defines how the server takes in a set of commands, with their data types, that other servers load as
// a module. Each folder beneath this one is such a module, and its cmd package registers one [Module]. Package
// builtin lists them.
//
// One import in builtin/all.go links a module in. Search and vector sets import module/json, and no other module
// imports another. Besides the fields of [Module] and [Instance], a module can bring settings (config.Define) and data
// types (a value.Class, and value.RegisterModuleLoader). server/modules.go hands each part to its consumer, so exec,
// persist and cluster import no module.
//
// Where the modules of Redis and Valkey reply differently, [ForValkey] says which reply a client expects. Valkey's
// replies are in the files that have "valkey" in their names.
//
// This is no interface for plug-ins. It gets a field only when one of the modules needs it.
package module

import (
	"embed"
	"slices"
	"strings"

	"sigrun/internal/admin/infocmd"
	"sigrun/internal/base/clock"
	"sigrun/internal/cluster/fanout"
	"sigrun/internal/command"
	"sigrun/internal/command/gather"
	"sigrun/internal/config"
	"sigrun/internal/exec"
	"sigrun/internal/exec/state"
	"sigrun/internal/persist"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/sys/budget"
	"sigrun/internal/sys/contain"
	"sigrun/internal/sys/logs"
	"sigrun/internal/sys/vfs"
)

// Module is what all servers of a process know about a module. Its data types and its settings belong to the process
// too: the module's packages register them, with value.RegisterModule and config.Define.
type Module struct {
	Info   command.ModuleInfo // for MODULE LIST and HELLO; the version is the one that the tests compare with
	Config config.Module      // for loadmodule lines
	Specs  []*command.Spec
	// Errors tell whether a replayed command has failed for its syntax. They add to the phrases of package command.
	Errors command.ErrorPhrases
	// Start creates the module's part of one server, before that loads its data.
	Start func(*Env) *Instance
	// Reference is a folder with the text about its commands and settings, in the format of package reference.
	Reference embed.FS
}

var registered []*Module // by name

// Register makes m a part of every server, and completes its rows. It is for the initialization of the module's cmd
// package, so that importing this package is all that it takes to build the module in.
func Register(m Module) *Module {
	command.Complete("module", m.Specs)
	m.claim(m.Specs)
	command.AddErrorPhrases(m.Errors)
	registered = append(registered, &m)
	slices.SortFunc(registered, func(a, b *Module) int { return strings.Compare(a.Info.Name, b.Info.Name) })
	return &m
}

// Registered returns the modules that are linked into the program, by name. The caller must not change the slice.
func Registered() []*Module { return registered }

func (m *Module) claim(rows []*command.Spec) {
	for _, row := range rows {
		row.Flags |= command.Module
		row.Module = &m.Info
		m.claim(row.Sub)
	}
}

// Env is what a server offers to its modules.
type Env struct {
	Config   *config.Store
	Keyspace *keyspace.Keyspace
	FS       vfs.FS
	Clock    clock.Clock
	Logf     logs.Func
	Panics   *contain.Panics // nil if every panic ends the process

	// Memory measures the server, on any goroutine.
	Memory func() Memory
	// Account adds to used_memory what the module holds on the Go heap. bytes is the change, and may be negative. It
	// can be called on any goroutine.
	Account func(bytes int64)

	// The server builds these parts after its modules, so Start must not call the functions yet.
	State      func() state.Bits
	ClientLogf logs.Func              // a rate-limited Logf, for lines that clients can cause at will
	Fanout     func() *fanout.Service // nil outside of a cluster
	// ShareSettings takes the place of Config.Set while Config.InGroup is true. It changes the settings on all members,
	// and replies OK once that is committed. The command has locked all partitions, and returns the error.
	ShareSettings func(c *command.Ctx, pairs []config.Pair) error
}

// Memory is the state of a server's memory.
type Memory struct {
	budget.Usage
	Ignored bool // the server is a replica that does not enforce MaxMemory
	Evicts  bool // its policy is to evict keys
}

// Instance is a module in one server. Any field but Handlers may be nil. The keys of the maps are the names of rows.
type Instance struct {
	Handlers map[string]command.Handler
	// Wrap replaces the handlers of commands that are not the module's, such as RENAME.
	Wrap map[string]func(command.Handler) command.Handler
	// Gather says how commands without keys work across a cluster.
	Gather map[string]gather.Rule
	// ActForCommand names the command whose handler is fanout.ActFor. A node sends it to the others before any command
	// of any module's Gather. Exactly one module has it.
	ActForCommand string
	// State is what the module saves and loads beside the keys. Only one module may have it.
	State persist.ModuleState
	// Reconcile is exec.Hooks.Reconcile: it may adjust keys on which a replayed command has found something else than
	// its writer did. Only one module may have it.
	Reconcile func(c *command.Ctx, err error) (again bool, failure error)
	Info      []infocmd.Section
	// Cron is called hz times a second, and once a second in an idle server.
	Cron func(b *exec.Background)
	// Close is called after the last command, while the keyspace still exists.
	Close func()
}

// ForValkey reports whether a command follows Valkey's module where that conflicts with the one of Redis. Replicas
// do not learn of it. So a command that changes something else because of it must propagate that as other commands.
func ForValkey(c *command.Ctx) bool { return c.Caller != nil && c.Caller.WantsValkeyReplies() }

// InRESP2ForValkey returns run in the form that Valkey's modules would give it. Those do not use the maps and sets of
// RESP3, so a client that wants their replies gets the shapes of RESP2 in either protocol. Only null keeps the spelling
// of RESP3. run must not call Writer.View.
func InRESP2ForValkey(run command.Handler) command.Handler {
	return func(c *command.Ctx) error {
		w := c.W
		if !w.Proto3 || !ForValkey(c) {
			return run(c)
		}
		mark := w.Mark()
		w.Proto3 = false
		defer func() { w.Proto3 = true }()
		if err := run(c); err != nil {
			return err
		}
		w.UpgradeNulls(mark)
		return nil
	}
}
