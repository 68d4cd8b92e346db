package tscmd_test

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

func TestIndexFollowsKeys(t *testing.T) {
	moduletest.Converse(t, testkit.StartSigrun(t).Dial(t), `
		TS.CREATE a LABELS l 1; COPY a b; COPY a c; COPY a d; COPY a e
		EXPIRE a 100000; SET b x; MOVE c 1; RENAME b d; PEXPIREAT e 1; TS.QUERYINDEX l=1 => *["a"]
		SWAPDB 0 1; TS.QUERYINDEX l=1 => *["c"]; DEBUG RELOAD; TS.QUERYINDEX l=1 => *["c"]
		FLUSHDB ASYNC; TS.QUERYINDEX l=1 => *[]; SELECT 1
		MULTI; TS.CREATE f LABELS l 1; TS.QUERYINDEX l=1; EXEC => *[+OK *["a" "f"]]
		EVAL return(redis.call('TS.QUERYINDEX','l=1')) 0 => *["a" "f"]
		ACL SETUSER u on nopass %R~a +@timeseries; AUTH u x
		TS.QUERYINDEX l=1 => *["a"]; TS.MGET FILTER l=1 => -NOPERM; TS.MRANGE - + FILTER l=1 => -NOPERM
		TS.GET a => *[]; TS.ADD a 1 1 => -NOPERM; TS.NRANGE 2 a f - + => -NOPERM`)
}

func TestWatch(t *testing.T) {
	moduletest.Converse(t, testkit.StartSigrun(t).Dial(t), `
		TS.CREATE s; TS.CREATE d; TS.CREATERULE s d AGGREGATION sum 10; TS.ADD s 1 1
		WATCH s; TS.ADD s 1 0 ON_DUPLICATE max; TS.DEL s 5 6; TS.ALTER s RETENTION 0; MULTI; EXEC => *[]
		WATCH d; TS.ADD s 2 1; MULTI; EXEC => *[]
		WATCH d; TS.ADD s 10 1; MULTI; EXEC => *nil`)
}

func TestEvents(t *testing.T) {
	var heard [2][]string
	for i, start := range []func(testing.TB, ...string) *testkit.Server{testkit.StartModulePeer, testkit.StartSigrun} {
		s := start(t, "--notify-keyspace-events", "Edgn")
		listener := s.Dial(t)
		listener.MustDo("PSUBSCRIBE", "*")
		moduletest.Converse(t, s.Dial(t), `
			TS.ADD s 1 1; TS.CREATE d; TS.CREATERULE s d AGGREGATION sum 10; TS.MADD s 2 1 s 3 1; TS.ADD s 10 1
			TS.INCRBY s 1 TIMESTAMP 11; TS.DECRBY s 1 TIMESTAMP 12; TS.DEL s 2 2
			TS.DELETERULE s d; TS.ALTER s RETENTION 9; PUBLISH end 1`)
		for !slices.Contains(heard[i], "end 1") {
			message, err := listener.Receive()
			testkit.NoError(t, err)
			heard[i] = append(heard[i], strings.Join(message.Texts()[2:], " "))
		}
	}
	if !slices.Equal(heard[0], heard[1]) {
		t.Errorf("events = %q, want the peer's %q", heard[1], heard[0])
	}
}

func TestBlockingRead(t *testing.T) {
	s := testkit.StartSigrun(t)
	c, reader := s.Dial(t), s.Dial(t)
	for _, step := range [][3]string{
		{"s $ BLOCK 0 2", "TS.ADD s 1 1; TS.ADD s 2 2", "*[*[:1 +1] *[:2 +2]]"},
		{"d $ BLOCK 0 1", "TS.CREATE d; TS.CREATERULE s d AGGREGATION sum 10; TS.MADD s 11 5 s 21 1", "*[*[:10 +5]]"},
		{"s $ BLOCK 0 5", "TS.ADD s 22 2; CLIENT UNBLOCK " + reader.Do("CLIENT", "ID").Text, "*[*[:22 +2]]"},
		{"s + BLOCK 0 5", "DEL s", "*[]"},
	} {
		reader.Send(strings.Fields("TS.READ " + step[0])...)
		moduletest.AwaitInfo(t, c, "blocked_clients:1")
		moduletest.Converse(t, c, step[1])
		if got, err := reader.Receive(); err != nil || testkit.Show(got) != step[2] {
			t.Fatalf("%q: got %s, %v; want %s", step, testkit.Show(got), err, step[2])
		}
	}
	moduletest.Converse(t, c, "MULTI; TS.READ s - BLOCK 0 1; EXEC => *[-\"TSDB: blocking")
}

// addLongSeries makes k, which is saved in parts, with a rule for each aggregator.
func addLongSeries(t *testing.T, c *testkit.Client) {
	moduletest.Converse(t, c, "TS.CREATE k LABELS all 1; TS.CREATE empty UNCOMPRESSED LABELS all 1")
	for _, kind := range strings.Fields("avg sum min max range count first last std.p std.s var.p var.s twa") {
		moduletest.Converse(t, c, fmt.Sprintf(`TS.CREATE to-%s LABELS all 1 kind %[1]s
			TS.CREATERULE k to-%[1]s AGGREGATION %[1]s 700`, kind))
	}
	args := []string{"TS.MADD"}
	for i := range 6000 {
		args = append(args, "k", strconv.Itoa(i), fmt.Sprint(i*i%1009, ".5"))
	}
	c.MustDo(args...)
}

func askAllSeries(c *testkit.Client, moreFilters string) testkit.Reply {
	return c.MustDo(words("TS.MRANGE - + LATEST WITHLABELS FILTER all=1 %s", moreFilters)...)
}

func allSeries(c *testkit.Client) string { return testkit.Show(askAllSeries(c, "")) }

// sameAsPeer compares all series but those of one aggregator. Only variances may differ, in their last digits.
func sameAsPeer(a, b *testkit.Client, except string) bool {
	const spreads = "(std.p,std.s,var.p,var.s)"
	others := "kind!=" + spreads + " kind!=" + except
	return testkit.Show(askAllSeries(a, others)) == testkit.Show(askAllSeries(b, others)) &&
		sameButRounding(askAllSeries(a, "kind="+spreads), askAllSeries(b, "kind="+spreads))
}

func TestInteropFilesGoBothWays(t *testing.T) {
	from := testkit.StartModulePeer(t)
	addLongSeries(t, from.Dial(t))
	for i, start := range []func(testing.TB, ...string) *testkit.Server{testkit.StartSigrun, testkit.StartModulePeer} {
		from.Dial(t).MustDo("SAVE")
		to := start(t)
		testkit.NoError(t, os.Rename(filepath.Join(from.Dir, "dump.rdb"), filepath.Join(to.Dir, "dump.rdb")))
		to.Kill9()
		to.Restart()
		a, b := from.Dial(t), to.Dial(t)
		more := fmt.Sprintf("TS.MADD k %d001 7 k %d000 8 empty %d 1", 6+i, 7+i, i)
		moduletest.Converse(t, a, more)
		moduletest.Converse(t, b, more)
		if !sameAsPeer(a, b, "none") {
			t.Fatalf("the two servers hold different series after transfer %d", i)
		}
		from = to
	}
}

func TestReplicas(t *testing.T) {
	for _, oursLeads := range []bool{true, false} {
		args := []string{"--repl-diskless-sync-delay", "0", "--repl-diskless-sync", "no"}
		primary, replica := testkit.StartModulePeer(t, args...), testkit.StartSigrun(t, args...)
		if oursLeads {
			primary, replica = replica, primary
			moduletest.Converse(t, primary.Dial(t), "CONFIG SET ts-duplicate-policy sum ts-compaction-policy max:10m:0")
		}
		c, reader := primary.Dial(t), replica.Dial(t)
		m := &maker{moduletest.NewRand(1), 6000}
		addLongSeries(t, c)
		moduletest.Replicate(t, primary, replica)
		moduletest.Converse(t, c, `TS.ADD new 1 1 LABELS all 1; TS.ADD new * 2
			MULTI; RENAME to-sum total; TS.ADD k 6500 1; EXEC`)
		for range 40 {
			c.Do(m.write("k")...)
		}
		moduletest.AwaitLastWrite(t, primary, replica)
		// The peer does not pass a late sample on to the neighbors of a TWA.
		if !sameAsPeer(reader, c, "twa") || strings.Contains(allSeries(reader), "new_MAX_10") != oursLeads {
			t.Errorf("the replica differs; Sigrun is the primary: %v", oursLeads)
		}
	}
}

func TestRewriteUnderWrites(t *testing.T) {
	testkit.Slow(t)
	for _, preamble := range []string{"yes", "no"} {
		s := testkit.StartSigrun(t, "--appendonly", "yes", "--appendfsync", "no", "--aof-use-rdb-preamble", preamble)
		c, others := s.Dial(t), []*testkit.Client{s.Dial(t), s.Dial(t), s.Dial(t)}
		addLongSeries(t, c)
		moduletest.Converse(t, c, "COPY k gone; MULTI; TS.INCRBY now 1 LABELS all 1; EXEC")
		c.Pipeline(
			words("BGREWRITEAOF"),
			words("TS.DEL gone 9 2000"), words("COPY gone copy"), words("DEL gone"), words("TS.INCRBY now 1"),
		)
		for i := range 100 {
			others[0].Send(words("TS.ADD k %d 1 ON_DUPLICATE sum", 90*i)...)
			others[1].Send(words("TS.ADD to-sum %d 1 ON_DUPLICATE sum", 90*i/700*700)...)
			others[2].Send(words("RENAME %s", []string{"to-max moved", "moved to-max"}[i%2])...)
		}
		for i := range 300 {
			_, err := others[i%3].Receive()
			testkit.NoError(t, err)
		}
		moduletest.AwaitInfo(t, c, "aof_rewrite_in_progress:0\r\naof_rewrite_scheduled:0")
		moduletest.AwaitInfo(t, c, "aof_last_bgrewrite_status:ok")
		want := c.MustDo("DEBUG", "DIGEST").Text + allSeries(c)
		c.MustDo("DEBUG", "LOADAOF")
		if c.MustDo("DEBUG", "DIGEST").Text+allSeries(c) != want {
			t.Errorf("preamble %s: the AOF holds other data", preamble)
		}
		c.MustDo("FLUSHALL", "SYNC")
		testkit.Eventually(t, "all values to be freed", func() bool {
			return strings.Contains(c.Do("MEMORY", "MALLOC-STATS").Text, "values: 0\n")
		})
	}
}

func TestExtremeRules(t *testing.T) {
	c, r := testkit.StartSigrun(t).Dial(t), moduletest.NewRand(1)
	n := func() int64 { return moduletest.Pick[int64](r, 1, 2, 1<<62, 1<<63-2, 1<<63-1) }
	for range 100 {
		moduletest.Converse(t, c, fmt.Sprintf(`
			DEL s d; TS.CREATE s; TS.CREATE d; TS.CREATERULE s d AGGREGATION twa %d %d
			TS.MADD s %d 1 s %d 2 s %d nan s 0 4; TS.DEL s %d %d; TS.RANGE d - + LATEST
			TS.DEL s - +; TS.GET d LATEST => *[]`,
			n(), n(), n(), n(), n(), n(), n()))
	}
}

func TestReplayIgnoresTheDefaultPolicy(t *testing.T) {
	c := testkit.StartSigrun(t, "--appendonly", "yes", "--appendfsync", "no").Dial(t)
	moduletest.Converse(t, c, `TS.CREATE k IGNORE 9 9; TS.ADD k 1 1; TS.ADD k 2 2; TS.MADD k 3 3
		CONFIG SET ts-duplicate-policy last; DEBUG LOADAOF; TS.RANGE k - + => *[*[:1 +1] *[:2 +2] *[:3 +3]]`)
}

func TestRulesSurviveIdleRenames(t *testing.T) {
	moduletest.Converse(t, testkit.StartSigrun(t).Dial(t), `
		TS.CREATE s; TS.CREATE d; TS.CREATERULE s d AGGREGATION sum 10
		MULTI; TS.ADD s 1 1; RENAME d d; RENAMENX s d; RENAMENX d s; EXEC; TS.ADD s 10 1; TS.GET d => *[:0 +1]`)
}
