package tscmd

import (
	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/module"
)

// Module is the TS commands, which other servers get from RedisTimeSeries.
var Module = module.Register(module.Module{
	Info:   command.ModuleInfo{Name: "timeseries", Version: 11202},
	Config: config.Module{File: "timeseries", Prefix: "ts-", Renamed: map[string]string{"chunktype": "ts-encoding"}},
	Specs:  rows(),
	Start:  start,
})

func start(env *module.Env) *module.Instance {
	return &module.Instance{
		Handlers: Handlers(env.Config),
		Wrap:     map[string]func(command.Handler) command.Handler{"rename": Renaming, "renamenx": Renaming},
		Gather:   Rules(),
	}
}
