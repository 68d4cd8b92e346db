package catalog

import (
	"sigrun/internal/command"
	"sigrun/internal/command/modulerows"
)

// modules are the rows of commands that other servers get from modules. The versions are
// those that the tests compare with.
var modules = []struct {
	info command.ModuleInfo
	rows rows
}{
	// JSON.*
	{command.ModuleInfo{Name: "ReJSON", Version: 20803}, jsonRows},
	// FT.*
	{command.ModuleInfo{Name: "search", Version: 21005}, append(modulerows.Search(), modulerows.Suggestions()...)},
	// TS.*
	{command.ModuleInfo{Name: "timeseries", Version: 11202}, modulerows.TimeSeries()},
	// BF.*, CF.*, CMS.*, TOPK.*, TDIGEST.*
	{command.ModuleInfo{Name: "bf", Version: 20802}, modulerows.Sketches()},
	// V*
	{command.ModuleInfo{Name: "vectorset", Version: 1}, modulerows.VectorSets()},
}

// assign marks the rows of list, and those of their subcommands, as commands of m.
func assign(m *command.ModuleInfo, list rows) {
	for _, s := range list {
		s.Flags |= command.Module
		s.Module = m
		assign(m, s.Sub)
	}
}
