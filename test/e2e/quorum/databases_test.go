package quorum

import (
	"fmt"
	"strings"
	"testing"

	"sigrun/internal/testkit"
)

// TestFullDatabaseCausesNoElection covers the refusals in the middle of a transaction or script.
func TestFullDatabaseCausesNoElection(t *testing.T) {
	g := startThree(t, "maxmemory 256mb", "database-maxmemory 1 2mb")
	leader := g.Leader()
	term := leader.Field("quorum_term")
	c := leader.Public.Dial()
	c.MustDo("SELECT", "1")
	expectOwnLimit := func(reply testkit.Reply) {
		t.Helper()
		if now := leader.Field("quorum_term"); !strings.Contains(reply.String(), "of database 1") || now != term {
			t.Fatalf("got %s in term %s, want the database's limit in term %s", reply, now, term)
		}
	}
	for _, line := range []string{"MULTI", "SET a 1", "SETBIT k 800000000 1", "EXPIRE k 100"} {
		c.MustDo(strings.Fields(line)...)
	}
	expectOwnLimit(c.Do("EXEC"))
	if testkit.HasModule("bloom") {
		expectOwnLimit(c.Do("EVAL", "for i = 1, 1000 do redis.call('BF.RESERVE', 'b' .. i, 0.01, 50000) end", "0"))
	}
}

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
