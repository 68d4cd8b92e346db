package server

import (
	"maps"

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
	sections      []infocmd.Section
	state         persist.ModuleState // state and reconcile may be nil
	reconcile     func(c *command.Ctx, err error) (again bool, failure error)
}

// startModules starts all built-in modules.
func startModules(env *module.Env) *modules {
	ms := &modules{gather: map[string]gather.Rule{}}
	for _, m := range builtin.All() {
		in := m.Start(env)
		ms.add(in)
		for _, section := range in.Info {
			ms.sections = append(ms.sections, frozenWhileExclusive(section, env.State))
		}
	}
	return ms
}

func (ms *modules) add(in *module.Instance) {
	ms.instances = append(ms.instances, in)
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
		Memory:   s.pool.Usage,
		FitsLoad: s.limiter.FitsLoad,
		Account:  s.host.Meter.AddModules,
		State:    func() state.Bits { return s.engine.State.Load() },
		ClientLogf: func(level logs.Level, format string,
			args ...any) {
			s.engine.ClientLog.Logf(level, format, args...)
		},
		Fanout: func() *fanout.Service { return s.slots.fanout },

		ShareSettings: func(c *command.Ctx, pairs []config.Pair) error { return s.group.ShareSettings(c, pairs) },
	}
}

// ModuleSections implements infocmd.Server.
func (s *Server) ModuleSections() []infocmd.Section { return s.modules.sections }

// frozenWhileExclusive returns a section that repeats its last text while a slow command holds all partitions, because
// that command may be changing any module's state.
func frozenWhileExclusive(section infocmd.Section, current func() state.Bits) infocmd.Section {
	appendLive := section.Append
	var last []byte // access requires all worker locks
	section.Append = func(dst []byte) []byte {
		if current()&state.Exclusive == 0 {
			last = appendLive(last[:0])
		}
		return append(dst, last...)
	}
	return section
}
