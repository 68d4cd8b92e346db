package compat

import (
	"strings"
	"testing"

	"sigrun/internal/testkit"
)

// testdata/redis_version.txt compares the replies with those of Redis 8.8. No peer has the releases in between.
func TestRepliesChangeAtTheirRedisVersion(t *testing.T) {
	t.Parallel()
	c := testkit.StartSigrun(t).Dial(t)
	c.MustDo("XGROUP", "CREATE", "s", "g", "0", "MKSTREAM")
	for _, change := range []struct{ before, since, line, text string }{
		{"7.4.0", "8.0.0", "CONFIG GET search-*", "search-default-dialect"},
		{"8.4.9", "8.6.0", "XINFO STREAM s", "pids-tracked"},
		{"8.4.9", "8.6.0", "HOTKEYS GET", "$-1"},
		{"8.6.9", "8.8.0", "XINFO STREAM s FULL", "nacked-count"},
	} {
		for release, want := range map[string]bool{change.before: false, change.since: true, "8.10.0": true} {
			c.MustDo("CONFIG", "SET", "redis-version", release)
			reply := c.MustDo(strings.Fields(change.line)...)
			if strings.Contains(string(reply.Raw), change.text) != want {
				t.Errorf("%s as Redis %s = %v, want contains %q = %t", change.line, release, reply, change.text, want)
			}
		}
	}
}
