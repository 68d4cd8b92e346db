package jsoncmd_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/internal/testkit/moduletest"
)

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

// largeJSON is about half a megabyte, with large containers inside each other.
func largeJSON() string {
	var members []string
	for i := range 4000 {
		members = append(members, fmt.Sprintf(`"user \"%d\"":{"n":%d,"tags":["é",null,0.5]}`, i, i))
	}
	users := "{" + strings.Join(members, ",") + "}"
	text := `"` + strings.Repeat(`a\n`, 70_000) + `"`
	return `{"n":0,"users":` + users + `,"old":[1,` + users + `,2],"text":` + text + "}"
}

// The base file must hold the document as it was at the cut, or the writes after it would count twice.
func TestJSONRewriteUnderWrites(t *testing.T) {
	settings := []string{"--aof-use-rdb-preamble no", "--rdbcompression yes"}
	if testkit.All() {
		settings = append(settings, "--rdbcompression no", "--rdb-version 9")
	}
	for _, setting := range settings {
		s := testkit.StartSigrun(t, strings.Fields("--appendonly yes --appendfsync no "+setting)...)
		c := s.Dial(t)
		c.MustDo("JSON.MSET", "k", "$", largeJSON(), "gone", "$", largeJSON(), "small", "$", "[1]")
		c.MustDo("EXPIRE", "k", "100000")

		writes := writesDuringRewrite()
		if i := slices.IndexFunc(c.Pipeline(writes...), testkit.Reply.IsError); i >= 0 {
			t.Fatalf("%s failed", writes[i])
		}
		moduletest.AwaitInfo(t, c, "aof_rewrite_in_progress:0\r\naof_rewrite_scheduled:0")
		moduletest.AwaitInfo(t, c, "aof_last_bgrewrite_status:ok")

		want := c.MustDo("DEBUG", "DIGEST").Text
		c.MustDo("DEBUG", "LOADAOF")
		if c.MustDo("DEBUG", "DIGEST").Text != want {
			t.Errorf("%s: the AOF holds other data", setting)
		}

		c.MustDo("FLUSHALL", "SYNC")
		testkit.Eventually(t, "all values to be freed", func() bool {
			return strings.Contains(c.Do("MEMORY", "MALLOC-STATS").Text, "values: 0\n")
		})
	}
}

func writesDuringRewrite() [][]string {
	writes := [][]string{
		{"BGREWRITEAOF"},
		{"JSON.NUMINCRBY", "gone", "n", "1"},
		{"COPY", "gone", "copy"},
		{"DEL", "gone"},
	}
	for i := range 300 {
		writes = append(writes, [][]string{
			{"JSON.NUMINCRBY", "k", "n", "1"},
			{"RENAME", "k", "moved"},
			{"JSON.ARRAPPEND", "moved", fmt.Sprintf(`old[1]['user "%d"'].tags`, 10*i), "1"},
			{"RENAME", "moved", "k"},
			{"JSON.STRAPPEND", "k", "text", `"more"`},
			{"JSON.DEL", "k", fmt.Sprintf(`users['user "%d"']`, i)},
		}...)
	}
	return writes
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
		c, onReplica, m := primary.Dial(t), replica.Dial(t), jsonMaker{moduletest.NewRand(1)}
		c.Hello(3)
		c.MustDo("JSON.SET", "edge", "$", "[9223372036854775807,2,3]")
		onReplica.MustDo("REPLICAOF", "127.0.0.1", strconv.Itoa(primary.Port))
		moduletest.AwaitInfo(t, onReplica, "master_link_status:up")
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
		if want, got := testkit.Show(c.Do(ask...)), testkit.Show(onReplica.Do(ask...)); got != want {
			t.Errorf("Sigrun is the primary: %v\nprimary: %s\nreplica: %s", oursLeads, want, got)
		}
	}
}
