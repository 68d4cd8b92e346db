package server

import (
	"maps"
	"slices"

	"sigrun/internal/admin/infocmd"
	"sigrun/internal/base/invariant"
	"sigrun/internal/cluster/fanout"
	"sigrun/internal/command"
	"sigrun/internal/command/gather"
	"sigrun/internal/config"
	"sigrun/internal/exec"
	"sigrun/internal/exec/state"
	"sigrun/internal/module"
	"sigrun/internal/module/builtin"
	"sigrun/internal/persist"
	"sigrun/internal/sys/logs"
)

// modules are the built-in modules of one server.
type modules struct {
	instances     []*module.Instance
	gather        map[string]gather.Rule
	actForCommand string
	// lastTexts caches the latest INFO text of each section. Access requires all worker locks.
	lastTexts [][]byte
	sections  []infocmd.Section
	state     persist.ModuleState // state and reconcile may be nil
	reconcile func(c *command.Ctx, err error) (again bool, failure error)
}

// startModules starts all built-in modules.
func startModules(env *module.Env) *modules {
	ms := &modules{gather: map[string]gather.Rule{}}
	for _, m := range builtin.All() {
		ms.add(m.Start(env))
	}
	return ms
}

func (ms *modules) add(in *module.Instance) {
	ms.instances = append(ms.instances, in)
	ms.sections = append(ms.sections, in.Info...)
	ms.lastTexts = make([][]byte, len(ms.sections))
	maps.Copy(ms.gather, in.Gather)
	if in.ActForCommand != "" {
		invariant.Assert(ms.actForCommand == "", "two modules have an ActForCommand")
		ms.actForCommand = in.ActForCommand
	}
	if in.State != nil {
		invariant.Assert(ms.state == nil, "two modules have a State")
		ms.state = in.State
	}
	if in.Reconcile != nil {
		invariant.Assert(ms.reconcile == nil, "two modules have a Reconcile")
		ms.reconcile = in.Reconcile
	}
}

// addHandlers adds the modules' handlers to those of the other commands, and lets the modules wrap some of these.
func (ms *modules) addHandlers(all map[string]command.Handler) {
	for _, in := range ms.instances {
		maps.Copy(all, in.Handlers)
		for name, wrap := range in.Wrap {
			all[name] = wrap(all[name])
		}
	}
}

func (ms *modules) cron(b *exec.Background) {
	for _, in := range ms.instances {
		if in.Cron != nil {
			in.Cron(b)
		}
	}
}

func (ms *modules) close() {
	for _, in := range ms.instances {
		if in.Close != nil {
			in.Close()
		}
	}
}

// moduleEnv returns what the server offers to its modules.
func (s *Server) moduleEnv() *module.Env {
	return &module.Env{
		Config: s.opt.Config, Keyspace: s.ks, FS: s.opt.FS, Clock: s.opt.Clock, Logf: s.opt.Logf, Panics: s.panics,
		Memory:  s.pool.Usage,
		Account: s.host.Meter.AddModules,
		State:   func() state.Bits { return s.engine.State.Load() },
		ClientLogf: func(level logs.Level, format string,
			args ...any) {
			s.engine.ClientLog.Logf(level, format, args...)
		},
		Fanout: func() *fanout.Service { return s.slots.fanout },

		ShareSettings: func(c *command.Ctx, pairs []config.Pair) error { return s.group.ShareSettings(c, pairs) },
	}
}

// ModuleSections implements infocmd.Server. A slow command that holds all partitions may be changing any module's
// state, so while one runs, each section repeats its last text.
func (s *Server) ModuleSections() []infocmd.Section {
	all := slices.Clone(s.modules.sections)
	for i, live := range s.modules.sections {
		last := &s.modules.lastTexts[i]
		all[i].Append = func(dst []byte) []byte {
			if !s.engine.State.Any(state.Exclusive) {
				*last = live.Append((*last)[:0])
			}
			return append(dst, *last...)
		}
	}
	return all
}
