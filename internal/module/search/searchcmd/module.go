// Package searchcmd has the FT commands. Its only entry point is [Module].
//
//	rows.go, handlers.go       the commands, their handlers, and how they work across a cluster
//	define*.go, aliases.go     creating, changing and dropping indexes
//	search*.go                 FT.SEARCH
//	expiry*.go                 the end of temporary indexes
//	suggestions.go             completion dictionaries, which are keys and need no index
//
// The other files are named after their commands. Package aggregatecmd has FT.AGGREGATE, FT.HYBRID and FT.CURSOR.
//
// In a cluster, a query has a part, which each primary runs, and a merge, which the client's node runs. Those are in
// the files that end in _cluster.
package searchcmd

import (
	"embed"

	"sigrun/internal/admin/infocmd"
	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/module"
	"sigrun/internal/module/search"
)

var moduleConfig = config.Module{
	File:   "search",
	Prefix: "search-",
	Renamed: map[string]string{
		"maxexpansions":        "search-max-prefix-expansions",
		"privilegedthreadsnum": "search-workers-priority-bias-threshold",
		"searchthreads":        "search-threads",
		"searchiothreads":      "search-io-threads",
	},
	Clamped: []config.ID{search.SettingMaxSearchResults, search.SettingMaxAggregateResults},
}

// Module is the FT commands, which other servers get from RediSearch.
var Module = module.Register(module.Module{
	Info:   command.ModuleInfo{Name: "search", Version: 21005},
	Config: moduleConfig,
	Specs:  specs(),
	Errors: command.ErrorPhrases{Data: []string{"unknown index name"}},
	Start:  start,

	Reference: referenceText,
})

//go:embed reference
var referenceText embed.FS

func start(env *module.Env) *module.Instance {
	svc := search.New(search.Options{
		Keyspace: env.Keyspace,
		Config:   env.Config,
		FS:       env.FS,
		Clock:    env.Clock,
		Logf:     env.Logf,
		Panics:   env.Panics,
		Memory:   func() search.Memory { return search.Memory{Usage: env.Memory()} },
		FitsLoad: env.FitsLoad,
		Account:  env.Account,
		Slice:    search.DefaultSlice,

		ShareSettings: env.ShareSettings,
	})
	info := infocmd.Section{
		Name:   "search",
		Title:  "search_version",
		Append: func(dst []byte) []byte { return appendInfo(dst, svc) },
	}
	expirer := &expirer{env: env, svc: svc}
	return addValkeyReplies(&module.Instance{
		Handlers:      handlers(svc),
		Gather:        gatherRules(svc),
		ActForCommand: "FT._FANOUT",
		State:         search.NewState(svc),
		Info:          []infocmd.Section{info},
		Cron:          expirer.cron,
		Close:         svc.Close,
	})
}
