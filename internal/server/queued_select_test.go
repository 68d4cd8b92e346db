package server

import (
	"strings"
	"testing"

	"sigrun/internal/base/clock"
	"sigrun/internal/sys/vfs"
)

// TestPermissionsFollowQueuedSelect checks each queued command in the database that it will
// run in.
func TestPermissionsFollowQueuedSelect(t *testing.T) {
	s := startOn(t, vfs.NewMem(), clock.Real)
	client(t, s).MustDo("ACL", "SETUSER", "u", "on", "nopass", "~*", "+@all", "db=1")
	for _, conversation := range []string{
		"SELECT 1:+QUEUED, SET k v:+QUEUED, EXEC:*2",
		"SET k v:-NOPERM, SELECT 1:+QUEUED, SET k v:+QUEUED, EXEC:-EXECABORT",
		"SELECT 1:+QUEUED, SELECT 2:-NOPERM, SET k v:+QUEUED, EXEC:-EXECABORT",
		"SELECT 1:+QUEUED, DISCARD:+OK, SET k v:-NOPERM, MULTI:+OK, SET k v:-NOPERM",
	} {
		c := client(t, s)
		c.MustDo("AUTH", "u", "any")
		c.MustDo("MULTI")
		for exchange := range strings.SplitSeq(conversation, ", ") {
			line, want, _ := strings.Cut(exchange, ":")
			if got := string(c.Do(strings.Fields(line)...).Raw); !strings.HasPrefix(got, want) {
				t.Errorf("%s: %s = %q, want the prefix %q", conversation, line, got, want)
			}
		}
	}
}
