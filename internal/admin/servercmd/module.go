package servercmd

import (
	"strings"

	"sigrun/internal/command"
	"sigrun/internal/exec"
)

// This file implements MODULE. The common modules are built in. MODULE LOAD always fails, with the error for a file
// that is not a module.

// MODULE LIST

func moduleList(c *command.Ctx) error {
	exec.EngineOf(c).Table.WriteModules(c.W)
	return nil
}

// MODULE LOAD path [argument ...] | MODULE LOADEX path [CONFIG name value ...] [ARGS argument ...]

func moduleLoad(*command.Ctx) error {
	return command.ReplyError("ERR Error loading the extension. Please check the server logs.")
}

// MODULE UNLOAD name

func moduleUnload(c *command.Ctx) error {
	for _, m := range exec.EngineOf(c).Table.Modules() {
		if strings.EqualFold(m.Name, string(c.Arg(2))) {
			return command.ReplyError(
				"ERR Error unloading module: the module exports one or more module-side data types, can't unload")
		}
	}
	return command.ReplyError("ERR Error unloading module: no such module with that name")
}

func moduleHelp(c *command.Ctx) error {
	c.Help(
		"LIST",
		"    List the built-in modules.",
		"LOAD <path> [<argument> ...]",
		"LOADEX <path> [CONFIG <name> <value> ...] [ARGS <argument> ...]",
		"    Always fails: Sigrun can't load modules.",
		"UNLOAD <name>",
		"    Unload a module.",
	)
	return nil
}
