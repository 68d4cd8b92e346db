package vsetcmd

import (
	"sigrun/internal/command"
	"sigrun/internal/module"
)

// Module is the commands of the vector sets of Redis 8.
var Module = module.Register(module.Module{
	Info:  command.ModuleInfo{Name: "vectorset", Version: 1},
	Specs: rows(),
	Start: func(*module.Env) *module.Instance { return &module.Instance{Handlers: Handlers()} },
})
