package bloomcmd

import (
	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/module"
)

// Module is the BF, CF, CMS, TOPK and TDIGEST commands, which other servers get from RedisBloom.
var Module = module.Register(module.Module{
	Info: command.ModuleInfo{Name: "bf", Version: 20802},
	Config: config.Module{
		File: "bloom", Prefix: "bf-", Renamed: map[string]string{"cfmaxexpansions": "cf-max-expansions"},
	},
	Specs: rows(),
	Start: start,
})

func start(env *module.Env) *module.Instance {
	return &module.Instance{Handlers: Handlers(env.Config)}
}
