package searchcmd

import (
	"maps"

	"sigrun/internal/admin/infocmd"
	"sigrun/internal/cluster/fanout"
	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/module"
	"sigrun/internal/module/search"
)

var moduleConfig = config.Module{
	File: "search", Prefix: "search-", Renamed: map[string]string{"maxexpansions": "search-max-prefix-expansions"},
}

// Module is the FT commands, which other servers get from RediSearch.
var Module = module.Register(module.Module{
	Info:   command.ModuleInfo{Name: "search", Version: 21005},
	Config: moduleConfig,
	Specs:  append(indexRows(), suggestionRows()...),
	Start:  start,
})

func start(env *module.Env) *module.Instance {
	svc := search.New(search.Options{
		Keyspace: env.Keyspace, Config: env.Config, FS: env.FS, Clock: env.Clock, Logf: env.Logf, Panics: env.Panics,
		Scanned: func() { env.Engine().PollBlocked() },
		Memory:  func() search.Memory { return search.Memory(env.Memory()) },
		Account: env.Account,
	})
	handlers := Handlers(svc, AggregateHandlers(svc))
	maps.Copy(handlers, SuggestionHandlers())
	maps.Copy(handlers, fanout.Handlers())
	expirer := &expirer{env: env, svc: svc}
	return &module.Instance{
		Handlers: handlers,
		Gather:   Rules(svc, AggregateRules(svc)),
		State:    search.NewState(svc),
		Info: []infocmd.Section{{
			Name: "search", Title: "search_version",
			Append: func(dst []byte) []byte { return appendInfo(dst, svc) },
		}},
		Cron:  expirer.cron,
		Close: svc.Close,
	}
}
