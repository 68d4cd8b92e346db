package quorum

import (
	"fmt"
	"strings"
	"testing"

	"sigrun/internal/testkit"
)

// TestDatabaseLimitsOutlastTheLeader checks that a group shares the limits, and that whoever leads applies them.
func TestDatabaseLimitsOutlastTheLeader(t *testing.T) {
	g := startThree(t, "maxmemory 50mb", "maxmemory-policy volatile-lru", "value-compression no")
	follower := g.Followers()[0].Public
	follower.Expect("+OK", "CONFIG", "SET", "database-maxmemory", "1 2mb 2 2mb 3 2mb")
	follower.Expect("+OK", "CONFIG", "SET", "database-maxmemory-policy", "1 allkeys-lru")
	follower.Expect("+OK", "CONFIG", "SET", "database-maxmemory", "3 0")
	follower.Expect("+OK", "SET", "session", "kept", "EX", "3600")

	for _, replace := range []func(){func() { replaceLeader(g) }, func() { restartAll(g) }} {
		replace()
		c := g.Leader().Public.Dial()
		flood := func(db string) testkit.Reply {
			c.MustDo("SELECT", db)
			var commands [][]string
			for i := range 60 {
				commands = append(commands, []string{"SET", fmt.Sprint("page:", i), testkit.Noise(i, 50_000)})
			}
			return c.Pipeline(commands...)[len(commands)-1]
		}
		if last, keys := flood("1"), c.MustDo("DBSIZE").Int(); !last.IsOK() || keys > 45 {
			t.Errorf("the cache gets %s and keeps %d keys, want it to evict", last, keys)
		}
		if last := flood("2"); !strings.Contains(last.Text, "of database 2") {
			t.Errorf("a full database gets %s, want its own limit", last)
		}
		g.Leader().Public.Expect("$4\r\nkept", "GET", "session")
		g.Converge()
		for _, m := range g.Members {
			if got := m.Do("CONFIG", "GET", "database-maxmemory").Elems[1].Text; got != "1 2097152 2 2097152" {
				t.Errorf("a member has the limits %q, want those of databases 1 and 2", got)
			}
		}
	}
}
