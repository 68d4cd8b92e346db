// Package vsetcmd has the commands of vector sets, from VADD to VSIM. Their replies and errors are those of Redis 8.4.
// docs/internals/differences.md lists the differences.
package vsetcmd

import (
	"embed"
	"sync"

	"sigrun/internal/command"
	"sigrun/internal/module"
)

// Module is the commands of the vector sets of Redis 8.
var Module = module.Register(module.Module{
	Info:  command.ModuleInfo{Name: "vectorset", Version: 1},
	Specs: rows,
	Start: func(*module.Env) *module.Instance { return &module.Instance{Handlers: handlers()} },

	Reference: referenceText,
})

//go:embed reference
var referenceText embed.FS

func handlers() map[string]command.Handler {
	return map[string]command.Handler{
		"vadd":        withWorkspace(runAdd),
		"vcard":       withWorkspace(runCard),
		"vdim":        withWorkspace(runDim),
		"vemb":        withWorkspace(runEmb),
		"vgetattr":    withWorkspace(runGetAttr),
		"vinfo":       withWorkspace(runInfo),
		"vismember":   withWorkspace(runIsMember),
		"vlinks":      withWorkspace(runLinks),
		"vrandmember": withWorkspace(runRandMember),
		"vrange":      withWorkspace(runRange),
		"vrem":        withWorkspace(runRem),
		"vsetattr":    withWorkspace(runSetAttr),
		"vsim":        withWorkspace(runSim),
	}
}

var workspaces = sync.Pool{New: func() any { return new(workspace) }}

// withWorkspace makes a handler that lends run a workspace from the pool.
func withWorkspace(run func(*command.Ctx, *workspace) error) command.Handler {
	return func(c *command.Ctx) error {
		w := workspaces.Get().(*workspace)
		defer workspaces.Put(w)
		return run(c, w)
	}
}
