package jsoncmd

import (
	"math"

	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/module"
	"sigrun/internal/sys/logs"
)

// settingMaxDocumentSize is in bytes, and 0 for no limit. It has the name that Valkey's JSON module gives it.
var settingMaxDocumentSize = config.Define(config.Row{
	Name: "json.max-document-size", Kind: config.Size(0, math.MaxInt64), Default: "0", Flags: config.Hidden,
})

// Module is the JSON commands, which other servers get from RedisJSON.
var Module = module.Register(module.Module{
	Info:   command.ModuleInfo{Name: "ReJSON", Version: 20803},
	Config: config.Module{File: "json", Prefix: "json."},
	Specs:  rows,
	Start:  start,
})

func start(env *module.Env) *module.Instance {
	maxSize := func() int64 { return env.Config.Int(settingMaxDocumentSize) }
	return &module.Instance{
		Handlers: Handlers(maxSize),
		Reconcile: func(c *command.Ctx, err error) (again bool) {
			again = Reconcile(c, err)
			if again { // keys change by inference, so the operator should know
				env.Engine().ClientLog.Logf(logs.Notice, "A replayed %s shows that its writer has treated an emptied "+
					"JSON document differently. Adjusting the key to that.", c.Spec.Name)
			}
			return again
		},
	}
}
