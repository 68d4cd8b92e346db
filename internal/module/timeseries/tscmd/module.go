package tscmd

import (
	"embed"

	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/module"
)

// Module is the TS commands, which other servers get from RedisTimeSeries.
var Module = module.Register(module.Module{
	Info:   command.ModuleInfo{Name: "timeseries", Version: 11202},
	Config: config.Module{File: "timeseries", Prefix: "ts-", Renamed: map[string]string{"chunktype": "ts-encoding"}},
	Specs:  withSharedTraits(rows),
	Errors: command.ErrorPhrases{
		Syntax: []string{"wrong fromtimestamp", "wrong totimestamp", "requires exactly one"},
		Data:   []string{"timestamp must be equal to or higher", "source key and destination key"},
	},
	Start: start,

	Reference: referenceText,
})

//go:embed reference
var referenceText embed.FS

// instance is the module in one server. Its methods are the handlers that depend on settings.
type instance struct{ config *config.Store }

func start(env *module.Env) *module.Instance {
	in := instance{env.Config}
	return &module.Instance{
		Handlers: map[string]command.Handler{
			"ts.create": in.runCreate,
			"ts.alter":  runAlter,
			"ts.info":   runInfo,

			"ts.add":    in.runAdd,
			"ts.madd":   in.runMAdd,
			"ts.incrby": in.runIncrBy,
			"ts.decrby": in.runIncrBy,
			"ts.del":    runDel,

			"ts.createrule": runCreateRule,
			"ts.deleterule": runDeleteRule,

			"ts.get":       runGet,
			"ts.read":      runRead,
			"ts.range":     runRange,
			"ts.revrange":  runRange,
			"ts.nrange":    runNRange,
			"ts.nrevrange": runNRange,

			"ts.mget":        runByLabels,
			"ts.mrange":      runByLabels,
			"ts.mrevrange":   runByLabels,
			"ts.queryindex":  runQueryIndex,
			"ts.querylabels": runQueryLabels,

			"timeseries.refreshcluster": runRefreshCluster,
		},
		Wrap:   map[string]func(command.Handler) command.Handler{"rename": keepingRules, "renamenx": keepingRules},
		Gather: gatherRules,
	}
}
