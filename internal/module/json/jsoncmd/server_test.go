package jsoncmd_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/testkit/moduletest"

	"sigrun/internal/testkit"
)

func TestJSONEvents(t *testing.T) {
	moduletest.Suite{Args: []string{"--notify-keyspace-events", "Ednm"}}.Run(t, func(p *moduletest.Pair) {
		var heard [2][]string
		var listeners [2]*testkit.Client
		for i, c := range []*testkit.Client{p.Peer, p.Ours} {
			listeners[i] = testkit.Dial(p.T, c.Conn().RemoteAddr().String())
			listeners[i].MustDo("PSUBSCRIBE", "*")
		}
		for line := range strings.SplitSeq(`GET k;SET k $ {"n":2,"b":true,"s":"","a":[]};SET k n 1 NX;SET k x 1;MERGE k x 2;MERGE m $ 1;`+
			`MSET k x 3 l $ 1;NUMINCRBY k n 1;NUMMULTBY k n 2;NUMPOWBY k n 2;TOGGLE k b;STRAPPEND k s "x";ARRAPPEND k a 1 2;ARRAPPEND k $.s 1;`+
			`ARRINSERT k a 0 1;ARRPOP k a;ARRTRIM k a 0 0;CLEAR k a;CLEAR k a;DEL k none;FORGET k x;DEL k`, ";") {
			p.Do(strings.Fields("JSON." + line)...)
		}
		p.Both("PUBLISH", "end", "")
		for i, c := range listeners {
			for !slices.Contains(heard[i], "end ") {
				message, err := c.Receive()
				testkit.NoError(p.T, err)
				heard[i] = append(heard[i], strings.Join(message.Texts()[2:], " "))
			}
		}
		if !slices.Equal(heard[0], heard[1]) {
			p.T.Errorf("\npeer: %q\nours: %q", heard[0], heard[1])
		}
	})
}

func TestJSONTracking(t *testing.T) {
	s := testkit.StartSigrun(t)
	c := s.Dial(t)
	c.Hello(3)
	s.Do("JSON.SET", "k", "$", "[]")
	c.MustDo("CLIENT", "TRACKING", "ON")
	c.MustDo("JSON.GET", "k")
	for want, line := range []string{"JSON.ARRPOP k", "JSON.ARRAPPEND k $ 1"} {
		s.Do(strings.Fields(line)...)
		testkit.Eventually(t, "the invalidation", func() bool {
			c.MustDo("PING")
			return len(c.Pushes) >= want
		})
		c.MustDo("JSON.GET", "k")
		if len(c.Pushes) != want {
			t.Errorf("%d invalidations after %s", len(c.Pushes), line)
		}
	}
}

func TestJSONAmplificationIsLimited(t *testing.T) {
	c := testkit.StartSigrun(t, "--proto-max-bulk-len", "1mb").Dial(t)
	long := strings.Repeat(" ", 100_000)
	c.MustDo("JSON.SET", "k", "$", "[0"+strings.Repeat(",0", 20)+"]")
	for _, args := range [][]string{{"JSON.SET", "k", "$.*", `"` + long + `"`}, {"JSON.GET", "k", "NEWLINE", long}} {
		if reply := c.Do(args...); !reply.IsError() || !strings.Contains(reply.Text, "proto-max-bulk-len") {
			t.Errorf("%s: %.80s", args[0], reply.Text)
		}
	}
}

// largeJSON is about a megabyte, with large containers inside each other.
func largeJSON() string {
	var members []string
	for i := range 8000 {
		members = append(members, fmt.Sprintf(`"user \"%d\"":{"n":%d,"tags":["é",null,0.5]}`, i, i))
	}
	users := "{" + strings.Join(members, ",") + "}"
	return `{"n":0,"users":` + users + `,"old":[1,` + users + `,2],"text":"` + strings.Repeat(`a\n`, 70_000) + `"}`
}

// TestJSONRewriteUnderWrites: the base file must hold the document as it was at the cut, or
// the writes after it would count twice.
func TestJSONRewriteUnderWrites(t *testing.T) {
	for _, options := range []string{"--aof-use-rdb-preamble no", "--rdbcompression no", "--rdb-version 9", "--rdbcompression yes"} {
		s := testkit.StartSigrun(t, strings.Fields("--appendonly yes --appendfsync no "+options)...)
		c := s.Dial(t)
		c.MustDo("JSON.MSET", "k", "$", largeJSON(), "gone", "$", largeJSON(), "small", "$", "[1]")
		c.MustDo("EXPIRE", "k", "100000")
		writes := [][]string{{"BGREWRITEAOF"}, {"JSON.NUMINCRBY", "gone", "n", "1"}, {"COPY", "gone", "copy"}, {"DEL", "gone"}}
		for i := range 300 {
			writes = append(writes, []string{"JSON.NUMINCRBY", "k", "n", "1"}, []string{"RENAME", "k", "moved"},
				[]string{"JSON.ARRAPPEND", "moved", fmt.Sprintf(`old[1]['user "%d"'].tags`, 20*i), "1"}, []string{"RENAME", "moved", "k"},
				[]string{"JSON.STRAPPEND", "k", "text", `"more"`}, []string{"JSON.DEL", "k", fmt.Sprintf(`users['user "%d"']`, i)})
		}
		if i := slices.IndexFunc(c.Pipeline(writes...), testkit.Reply.IsError); i >= 0 {
			t.Fatalf("%s failed", writes[i])
		}
		moduletest.AwaitInfo(t, c, "aof_rewrite_in_progress:0\r\naof_rewrite_scheduled:0")
		moduletest.AwaitInfo(t, c, "aof_last_bgrewrite_status:ok")
		want := c.MustDo("DEBUG", "DIGEST").Text
		c.MustDo("DEBUG", "LOADAOF")
		if c.MustDo("DEBUG", "DIGEST").Text != want {
			t.Errorf("%s: the AOF holds other data", options)
		}
		c.MustDo("FLUSHALL", "SYNC")
		testkit.Eventually(t, "all values to be freed", func() bool { return strings.Contains(c.Do("MEMORY", "MALLOC-STATS").Text, "values: 0\n") })
	}
}

func TestJSONFilesGoBothWays(t *testing.T) {
	from, want := testkit.StartModulePeer(t), largeJSON()
	from.Dial(t).MustDo("JSON.MSET", "k", "$", want, "small", "$", "7")
	for _, start := range []func(testing.TB, ...string) *testkit.Server{testkit.StartSigrun, testkit.StartModulePeer} {
		from.Dial(t).MustDo("SAVE")
		to := start(t)
		testkit.NoError(t, os.Rename(filepath.Join(from.Dir, "dump.rdb"), filepath.Join(to.Dir, "dump.rdb")))
		to.Kill9()
		to.Restart()
		if got := to.Do("JSON.MGET", "k", "small", ".").Texts(); !slices.Equal(got, []string{want, "7"}) {
			t.Fatalf("loaded %.80q", got)
		}
		from = to
	}
}

func TestJSONReplicas(t *testing.T) {
	for _, oursLeads := range []bool{true, false} {
		args := []string{"--repl-diskless-sync-delay", "0", "--repl-diskless-sync", "no"}
		primary, replica := testkit.StartModulePeer(t, args...), testkit.StartSigrun(t, args...)
		if oursLeads {
			primary, replica = replica, primary
		}
		c, follower, m := primary.Dial(t), replica.Dial(t), jsonMaker{moduletest.NewRand(1)}
		c.Hello(3)
		c.MustDo("JSON.SET", "edge", "$", "[9223372036854775807,2,3]")
		follower.MustDo("REPLICAOF", "127.0.0.1", strconv.Itoa(primary.Port))
		moduletest.AwaitInfo(t, follower, "master_link_status:up")
		c.MustDo("JSON.ARRPOP", "edge", "FORMAT", "EXPAND", "$")
		c.Do("JSON.NUMINCRBY", "edge", "$[0]", "1") // only the peer accepts these two
		c.Do("JSON.SET", "edge", "$[1]", "4 5")
		ask := []string{"JSON.MGET", "edge"}
		for round := range 60 {
			c.MustDo("JSON.SET", "k", "$", m.object(3))
			for range 12 {
				if args := m.command(); !strings.Contains(args[2], "[?") {
					c.Do(args...)
				}
			}
			ask = append(ask, strconv.Itoa(round))
			c.MustDo("RENAME", "k", strconv.Itoa(round))
		}
		moduletest.AwaitLastWrite(t, primary, replica)
		ask = append(ask, "$")
		if want, got := testkit.Show(c.Do(ask...)), testkit.Show(follower.Do(ask...)); got != want {
			t.Errorf("Sigrun is the primary: %v\nprimary: %s\nreplica: %s", oursLeads, want, got)
		}
	}
}
