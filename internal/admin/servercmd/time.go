package servercmd

import (
	"sigrun/internal/command"
	"sigrun/internal/exec"
)

// This file implements small commands that fit nowhere else: TIME, LOLWUT and
// MODULE.

// Handlers returns the handlers of TIME, LOLWUT and MODULE.
func Handlers() map[string]command.Handler {
	return map[string]command.Handler{
		"time":   now,
		"lolwut": lolwut,

		"module|help":   moduleHelp,
		"module|list":   moduleList,
		"module|load":   moduleLoad,
		"module|loadex": moduleLoad,
		"module|unload": moduleUnload,
	}
}

// TIME

func now(c *command.Ctx) error {
	wall := exec.Time(c)
	c.W.Array(2)
	c.W.BulkInt(wall.Unix())
	c.W.BulkInt(int64(wall) % 1e6)
	return nil
}
