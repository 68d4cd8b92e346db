// Package module defines how to build in the commands and data types that Redis and Valkey load as modules. Each folder
// beneath this one is such a module, and its cmd package registers one [Module]. Package builtin lists them.
//
// One import in builtin/all.go links a module in. Search and vector sets import module/json, and no other module
// imports another. Besides the fields of [Module] and [Instance], a module can bring settings (config.Define) and data
// types (a value.Class, and value.RegisterModuleLoader). server/modules.go hands each part to its consumer, so exec,
// persist and cluster import no module.
//
// Where the modules of Redis and Valkey reply differently, [ForValkey] says which reply a client expects. Valkey's
// replies are in the files that have "valkey" in their names.
//
// This is not a plug-in API. Add a field only when a built-in module needs it.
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
	"sigrun/internal/memory"
	"sigrun/internal/persist"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/sys/contain"
	"sigrun/internal/sys/logs"
	"sigrun/internal/sys/vfs"
)

// Module is the process-wide description of a module, shared by all servers. Data types and settings are process-wide
// too: the module's packages register them with value.RegisterModule and config.Define.
type Module struct {
	Info   command.ModuleInfo // for MODULE LIST and HELLO; the version is the one that the tests compare with
	Config config.Module      // identifies the module in loadmodule directives
	Specs  []*command.Spec
	// Errors lists the error phrases that show whether a replayed command failed because of its syntax. They are added
	// to the phrases of package command.
	Errors command.ErrorPhrases
	// Start creates the module's Instance for one server, before the server loads its data.
	Start func(*Env) *Instance
	// Reference holds the documentation of the module's commands and settings, in the format of package reference.
	Reference embed.FS
}

var registered []*Module // sorted by name

// Register adds m to every server, and fills in the derived fields of m.Specs. Call it while the module's cmd package
// is initialized, so that importing that package is enough to build the module in.
func Register(m Module) *Module {
	command.Complete("module", m.Specs)
	m.claim(m.Specs)
	command.AddErrorPhrases(m.Errors)
	registered = append(registered, &m)
	slices.SortFunc(registered, func(a, b *Module) int { return strings.Compare(a.Info.Name, b.Info.Name) })
	return &m
}

// Registered returns the modules that are linked into the program, sorted by name. The caller must not change the
// slice.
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

	// Memory returns the server's current memory usage. It can be called on any goroutine.
	Memory func() memory.Usage
	// FitsLoad is memory.Limiter.FitsLoad. It can be called on any goroutine.
	FitsLoad func(size int64) bool
	// Account adds to used_memory what the module holds on the Go heap. bytes is the change, and may be negative. It
	// can be called on any goroutine.
	Account func(bytes int64)

	// Module.Start must not call the functions below, because the server sets up what they use after its modules.
	State      func() state.Bits
	ClientLogf logs.Func              // a rate-limited Logf, for lines that clients can cause at will
	Fanout     func() *fanout.Service // nil outside of a cluster
	// ShareSettings replaces Config.Set while Config.InGroup is true. It changes the settings on all members of the
	// quorum group, and replies OK once the change is committed. The calling handler must have locked all partitions,
	// and must return the result.
	ShareSettings func(c *command.Ctx, pairs []config.Pair) error
}

// Instance is a module in one server. Any field but Handlers may be nil. The maps are keyed by command name.
type Instance struct {
	Handlers map[string]command.Handler
	// Wrap replaces the handlers of commands that are not the module's, such as RENAME.
	Wrap map[string]func(command.Handler) command.Handler
	// Gather says how commands without keys work across a cluster.
	Gather map[string]gather.Rule
	// ActForCommand names the command whose handler is fanout.ActFor. A node sends it on a connection to another node
	// before any fanned-out command, of whichever module. Exactly one module sets this field.
	ActForCommand string
	// State is what the module saves and loads beside the keys. Only one module may have it.
	State persist.ModuleState
	// Reconcile is called when a replayed command has changed nothing. It may adjust the keys to match the original
	// server, and have the command run again; see exec.Hooks.Reconcile. Only one module may set it.
	Reconcile func(c *command.Ctx, err error) (again bool, failure error)
	Info      []infocmd.Section
	// Cron is called hz times a second, and once a second in an idle server.
	Cron func(b *exec.Background)
	// Close is called after the last command, while the keyspace still exists.
	Close func()
}

// ForValkey reports whether the command should behave like Valkey's module where Valkey and Redis differ. This choice
// is not replicated. So if it affects what a command writes, the command must propagate commands that do not depend on
// it.
func ForValkey(c *command.Ctx) bool { return c.Caller != nil && c.Caller.WantsValkeyReplies() }

// InRESP2ForValkey wraps run so that clients that want Valkey's replies get RESP2 types even over RESP3, because
// Valkey's modules do not use maps and sets. Only null keeps its RESP3 encoding. run must not call Writer.View.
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
