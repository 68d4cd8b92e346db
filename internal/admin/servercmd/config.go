package servercmd

import (
	"errors"
	"slices"
	"strings"

	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/exec"
	"sigrun/internal/exec/state"
	"sigrun/internal/net/resp"
	"sigrun/internal/telemetry/history"
)

// This file implements CONFIG. It reads and changes a running server's
// settings, writes them back to the config file, and resets the counters of INFO.

// ConfigHandlers returns the subcommands of CONFIG by full name. CONFIG RESETSTAT calls reset to clear the counters
// outside the engine. CONFIG SET calls changed after it succeeds, with all partitions locked.
func ConfigHandlers(reset func(), changed func(w *exec.World)) map[string]command.Handler {
	return map[string]command.Handler{
		"config|get":  get,
		"config|info": info,
		"config|set":  func(c *command.Ctx) error { return set(c, changed) },
		"config|resetstat": func(c *command.Ctx) error {
			reset()
			return resetStat(c)
		},
		"config|rewrite": rewrite,
		"config|help":    configHelp,
	}
}

// CONFIG GET pattern [pattern ...]

func get(c *command.Ctx) error {
	pairs := matching(c)
	c.W.Map(len(pairs))
	for _, p := range pairs {
		c.W.BulkString(p.Name)
		c.W.BulkString(p.Value)
	}
	return nil
}

// matching returns the settings that the command's patterns match, sorted by name.
func matching(c *command.Ctx) []config.Pair {
	patterns := make([]string, 0, len(c.Argv)-2)
	for _, p := range c.Argv[2:] {
		patterns = append(patterns, string(p))
	}
	return c.Config.Get(patterns...)
}

// CONFIG INFO pattern [pattern ...]

func info(c *command.Ctx) error {
	var found []config.Description
	for _, p := range matching(c) {
		if d, ok := config.Describe(p.Name); ok {
			found = append(found, d)
		}
	}
	// Sort again by canonical name: matching sorts an exact name in the client's spelling.
	slices.SortFunc(found, func(a, b config.Description) int { return strings.Compare(a.Name, b.Name) })
	c.W.Array(len(found))
	for i := range found {
		writeSetting(c.W, &found[i])
	}
	return nil
}

func writeSetting(w *resp.Writer, d *config.Description) {
	mark, fields := w.Mark(), 0
	text := func(field, value string) {
		w.BulkString(field)
		w.BulkString(value)
		fields++
	}
	list := func(field string, values []string) {
		w.BulkString(field)
		w.Array(len(values))
		for _, v := range values {
			w.BulkString(v)
		}
		fields++
	}
	text("name", d.Name)
	text("type", d.Type)
	list("flags", d.Flags)
	if d.Alias != "" {
		text("alias", d.Alias)
	}
	if d.Values != nil {
		list("values", d.Values)
	}
	if d.Range != nil {
		list("range", d.Range)
	}
	w.PatchMap(mark, fields)
}

// CONFIG SET name value [name value ...]

func set(c *command.Ctx, changed func(w *exec.World)) error {
	words := c.Argv[2:]
	if len(words)%2 != 0 {
		for i := 3; i < len(c.Argv); i++ {
			c.Hide(i) // any argument may be part of a password
		}
		return command.ErrSyntax
	}
	s := exec.SessionOf(c)
	pairs := make([]config.Pair, 0, len(words)/2)
	for i := 0; i < len(words); i += 2 {
		pairs = append(pairs, config.Pair{Name: string(words[i]), Value: string(words[i+1])})
		if config.MayBeSecret(string(words[i])) {
			c.Hide(2 + i + 1)
		}
	}
	e := exec.EngineOf(c)
	err := e.Config.Set(pairs, config.Caller{Local: s.Local(), Loading: e.State.Any(state.Loading)})
	switch {
	case errors.Is(err, config.ErrLoading):
		return command.ErrLoading
	case err != nil:
		return command.ReplyError("ERR " + err.Error())
	}
	exec.WorldOf(c).ConfigChanged() // applies even to the next command of this pipeline
	changed(exec.WorldOf(c))
	for _, pair := range pairs {
		exec.NoteEvent(c, history.ConfigSet, strings.ToLower(pair.Name))
	}
	c.W.OK()
	return nil
}

// CONFIG RESETSTAT

func resetStat(c *command.Ctx) error {
	e := exec.EngineOf(c)
	exec.WorldOf(c).ResetStats()
	e.Host.Cycle.Reset()
	e.Host.Scripts.Evicted.Store(0)
	e.Host.Cycle.LazyFreed.Store(-e.Keyspace.LazyFreed()) // INFO adds the two counters, so it now shows 0
	c.W.OK()
	return nil
}

// CONFIG REWRITE

func rewrite(c *command.Ctx) error {
	if err := c.Config.Rewrite(); err != nil {
		return command.ReplyError("ERR " + err.Error())
	}
	exec.NoteEvent(c, history.ConfigRewrite, "settings saved")
	c.W.OK()
	return nil
}

// CONFIG HELP

func configHelp(c *command.Ctx) error {
	c.Help(
		"GET <pattern>",
		"    Show the settings whose names match the pattern.",
		"INFO <pattern>",
		"    Show the types, flags and valid values of these settings.",
		"SET <directive> <value>",
		"    Change one or more settings. If one fails, none changes.",
		"RESETSTAT",
		"    Reset the counters that INFO reports.",
		"REWRITE",
		"    Write the current settings to the config file.",
	)
	return nil
}
