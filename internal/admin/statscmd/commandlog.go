package statscmd

import (
	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/exec"
	"sigrun/internal/telemetry/stats"
)

// This file implements COMMANDLOG and its predecessor SLOWLOG. They list slow
// commands, and commands with large requests or replies.

// CommandLogHandlers returns the subcommands of COMMANDLOG and SLOWLOG by full name.
func CommandLogHandlers() map[string]command.Handler {
	return map[string]command.Handler{
		"slowlog|get":      slowGet,
		"slowlog|len":      func(c *command.Ctx) error { return length(c, stats.Slow) },
		"slowlog|reset":    func(c *command.Ctx) error { return resetLog(c, stats.Slow) },
		"slowlog|help":     slowHelp,
		"commandlog|get":   commandGet,
		"commandlog|len":   func(c *command.Ctx) error { return withKind(c, 2, length) },
		"commandlog|reset": func(c *command.Ctx) error { return withKind(c, 2, resetLog) },
		"commandlog|help":  commandHelp,
	}
}

// kinds holds the name by which COMMANDLOG refers to each log.
var kinds = [stats.LogKinds]string{
	stats.Slow: "slow", stats.LargeRequest: "large-request", stats.LargeReply: "large-reply",
}

const (
	errKind  = command.ReplyError("ERR type should be one of the following: slow, large-request, large-reply")
	errCount = command.ReplyError("ERR count should be greater than or equal to -1")
)

// withKind runs f with the command log that argument i names.
func withKind(c *command.Ctx, i int, f func(c *command.Ctx, kind stats.LogKind) error) error {
	for kind, name := range kinds {
		if command.Is(c.Arg(i), name) {
			return f(c, stats.LogKind(kind))
		}
	}
	return errKind
}

func logOf(c *command.Ctx) *stats.CommandLog { return &exec.EngineOf(c).Stats.CommandLog }

// slowCount is the default number of entries that SLOWLOG GET returns.
const slowCount = 10

// SLOWLOG GET [count]

func slowGet(c *command.Ctx) error {
	if len(c.Argv) == 2 {
		return get(c, slowCount, stats.Slow)
	}
	if len(c.Argv) > 3 {
		return c.ErrUsage()
	}
	n, err := parseCount(c.Arg(2))
	if err != nil {
		return err
	}
	return get(c, n, stats.Slow)
}

// COMMANDLOG GET count type

func commandGet(c *command.Ctx) error {
	n, err := parseCount(c.Arg(2))
	if err != nil {
		return err
	}
	return withKind(c, 3, func(c *command.Ctx, kind stats.LogKind) error { return get(c, n, kind) })
}

func parseCount(b []byte) (int, error) {
	n, ok := num.ParseInt(b)
	if !ok || n < -1 {
		return 0, errCount
	}
	return int(min(n, 1<<31)), nil
}

// get replies with the newest n entries, newest first; all for -1.
func get(c *command.Ctx, n int, kind stats.LogKind) error {
	entries := logOf(c).Get(kind, n)
	c.W.Array(len(entries))
	for i := range entries {
		e := &entries[i]
		c.W.Array(6)
		c.W.Int(e.ID)
		c.W.Int(e.Time)
		c.W.Int(e.Value)
		c.W.Array(len(e.Args))
		for _, a := range e.Args {
			c.W.Bulk(a)
		}
		c.W.BulkString(e.Client)
		c.W.BulkString(e.Name)
	}
	return nil
}

func length(c *command.Ctx, kind stats.LogKind) error {
	c.W.Int(int64(logOf(c).Len(kind)))
	return nil
}

func resetLog(c *command.Ctx, kind stats.LogKind) error {
	logOf(c).Reset(kind)
	c.W.OK()
	return nil
}

func slowHelp(c *command.Ctx) error {
	c.Help(
		"GET [<count>]",
		"    Show the newest entries (10 by default, -1 for all). Each has an ID, a timestamp,",
		"    the duration in microseconds, the arguments, and the client's address and name.",
		"LEN",
		"    Count the entries.",
		"RESET",
		"    Remove all entries.",
	)
	return nil
}

func commandHelp(c *command.Ctx) error {
	c.Help(
		"GET <count> <type>",
		"    Show the newest entries of a log (-1 for all). Each has an ID, a timestamp, the size",
		"    in bytes (microseconds for slow), the arguments, and the client's address and name.",
		"    The types are slow, large-request and large-reply.",
		"LEN <type>",
		"    Count the entries of a log.",
		"RESET <type>",
		"    Remove all entries from a log.",
	)
	return nil
}
