package measure

import (
	"slices"

	"sigrun/internal/command"
	"sigrun/internal/exec/session"
	"sigrun/internal/storage/keyspace"
)

// IsConsole reports whether a client is Sigrun's console and only looks at keys. Its reads stay out of the hit rate
// and the hot keys. CLIENT NO-TOUCH alone does not have that effect, because it does not in Valkey.
func IsConsole(s *session.Session) bool { return s.Is(session.NoTouch) && s.Name == "sigrun-console" }

// Polls are the full names of the commands with which the console monitors a server. None of them accesses a key that
// the client names, or changes data.
var Polls = []string{
	"hello", "ping", "info", "config|get", "client|list", "client|no-touch", "acl|getuser", "cluster|info",
	"cluster|nodes", "history|metrics", "history|commands", "history|events", "slowlog|get", "commandlog|get",
	"latency|latest", "hotkeys", "bigkeys",
}

// maxPollSize is the longest command line, in bytes, that counts as a poll. Long arguments can make any command slow.
const maxPollSize = 128

// isPoll reports whether a command is the console's monitoring, which stays out of the slow log. Durations are
// wall-clock time, and include waits for a CPU and for the other event loops. On a saturated machine, polls would
// therefore push the application's commands out of the log. Any client can use the console's name, so the name
// exempts nothing but short Polls. They still count in the command statistics and the latency monitor.
func isPoll(c *command.Ctx, s *session.Session) bool {
	if !IsConsole(s) || !slices.Contains(Polls, c.Spec.Name) {
		return false
	}
	size := 0
	for _, word := range c.Argv {
		size += len(word) + 1
	}
	return size <= maxPollSize
}

// WithoutHits calls run, and then subtracts the keyspace hits and misses that run added to t.Stats.
func WithoutHits(t *keyspace.Txn, run func()) {
	before := t.Stats
	run()
	now := &t.Stats // lower than before if CONFIG RESETSTAT has run
	now.Hits = min(now.Hits, before.Hits)
	now.Misses = min(now.Misses, before.Misses)
}
