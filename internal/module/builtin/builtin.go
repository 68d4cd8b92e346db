package builtin

import (
	"slices"
	"sync"

	"sigrun/internal/command"
	"sigrun/internal/command/catalog"
	"sigrun/internal/config"
	"sigrun/internal/module"
)

// All returns the modules, sorted by name. The caller must not change the slice.
func All() []*module.Module { return module.Registered() }

// Commands returns the specs of all commands: the core catalog first, and then the modules. The specs are shared, and
// must not be changed.
var Commands = sync.OnceValue(func() []*command.Spec { return slices.Concat(catalog.Specs(), moduleRows()) })

// OwnCommands returns the names of the commands and subcommands that Valkey does not have without modules. The slice
// is shared, and must not be changed.
var OwnCommands = sync.OnceValue(func() []string { return append(catalog.Own(), command.Names(moduleRows())...) })

func moduleRows() []*command.Spec {
	var rows []*command.Spec
	for _, m := range All() {
		rows = append(rows, m.Specs...)
	}
	return rows
}

// ConfigModules returns the modules for config.Options.
func ConfigModules() []config.Module {
	var modules []config.Module
	for _, m := range All() {
		modules = append(modules, m.Config)
	}
	return modules
}

// CommandsByName returns the Commands by their names, which are in lower case. The caller must not change the map.
var CommandsByName = sync.OnceValue(func() map[string]*command.Spec {
	byName := map[string]*command.Spec{}
	for _, spec := range Commands() {
		byName[spec.Name] = spec
	}
	return byName
})
