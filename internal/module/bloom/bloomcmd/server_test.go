package bloomcmd_test

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/internal/testkit/moduletest"
)

// useSketches leaves a sketch of each stream under its name.
func useSketches(c *testkit.Client, r moduletest.Rand, suffix string) {
	for _, stream := range streams {
		if c.Do("RENAME", stream.name+suffix, "k").IsError() {
			c.MustDo(randomLine(r, stream.create)...)
		}
		for range 30 {
			c.Do(randomLine(r, stream.use)...)
		}
		c.MustDo("RENAME", "k", stream.name+suffix)
	}
}

func TestReplicasAreExact(t *testing.T) {
	primary := testkit.StartSigrun(t, "--repl-diskless-sync-delay", "0", "--sketch-max-allocation", "64kb")
	replica := testkit.StartSigrun(t, strings.Fields("--bf-initial-size 7 --bf-error-rate 0.3 --bf-expansion-factor 0 "+
		"--cf-bucket-size 9 --cf-max-expansions 1 --sketch-max-allocation 1kb")...)
	c, reader := primary.Dial(t), replica.Dial(t)
	r := moduletest.NewRand(1)
	c.MustDo("TOPK.RESERVE", "TOPK0", "5")
	for round := range 12 {
		useSketches(c, r, strconv.Itoa(round%4))
		if round == 0 {
			moduletest.Replicate(t, primary, replica)
		}
		moduletest.Pick(r, c, reader).Do("TDIGEST.QUANTILE", "TDIGEST0", "0.5") // a replica that lags may miss the key
	}
	moduletest.Converse(t, c, `
		BF.INSERT v TIGHTENING 0.8 CAPACITY 2 ITEMS a b c; BF.ADD b x; CF.INSERTNX c CAPACITY 4 ITEMS x x
		BF.INSERT b2 CAPACITY 1 EXPANSION 99999 ITEMS a b c
		CF.RESERVE c2 4 EXPANSION 32768; CF.INSERT c2 ITEMS a a a a a a
		CMS.INCRBY CMS0 a 1 b 4294967295 c 1; TDIGEST.MERGE m 2 TDIGEST0 TDIGEST1`)
	moduletest.AwaitLastWrite(t, primary, replica)
	for _, key := range c.MustDo("KEYS", "*").Texts() {
		if c.MustDo("DUMP", key).Text != reader.MustDo("DUMP", key).Text {
			t.Errorf("the replica's %s differs", key)
		}
	}
}

func TestReplicationWithPeer(t *testing.T) {
	for _, oursLeads := range []bool{true, false} {
		args := []string{"--repl-diskless-sync", "no", "--rdbcompression", "no"}
		primary, replica := testkit.StartModulePeer(t, args...), testkit.StartSigrun(t, args...)
		if oursLeads {
			primary, replica = replica, primary
		}
		c, r := primary.Dial(t), moduletest.NewRand(2)
		c.MustDo("BF.RESERVE", "BF0", "0.01", "200000")
		for round := range 6 {
			useSketches(c, r, strconv.Itoa(round%5))
			if round == 0 {
				moduletest.Replicate(t, primary, replica)
			}
		}
		moduletest.AwaitLastWrite(t, primary, replica)
		for i := range 5 {
			for _, ask := range []string{
				"DUMP BF%d", "DUMP CF%d", "DUMP CMS%d", "TOPK.LIST TOPK%d WITHCOUNT", "TDIGEST.RANK TDIGEST%d 2",
			} {
				args := strings.Fields(fmt.Sprintf(ask, i))
				if testkit.Show(c.MustDo(args...)) != testkit.Show(replica.Do(args...)) {
					t.Errorf("%s differs; Sigrun is the primary: %v", args, oursLeads)
				}
			}
		}
	}
}

// The base file must hold each sketch as it was at the start of the snapshot, or later writes would count twice.
func TestRewriteUnderWrites(t *testing.T) {
	for _, preamble := range []string{"yes", "no"} {
		s := testkit.StartSigrun(t, "--appendonly", "yes", "--appendfsync", "no", "--aof-use-rdb-preamble", preamble)
		c := s.Dial(t)
		r := moduletest.NewRand(3)
		useSketches(c, r, "")
		const (
			start = `BF.INSERT b CAPACITY 1 EXPANSION 1000000 ITEMS x y; BF.INSERT v CAPACITY 500000 TIGHTENING 0.5;
				CF.RESERVE c 1000000; CF.INSERT c ITEMS x x x x x; CMS.INITBYDIM m 100000 3;
				TOPK.RESERVE t 5 50000 3 0.9; EXPIRE b 100000; COPY m gone;
				BGREWRITEAOF; CF.DEL c x; CMS.INCRBY gone x 1; COPY gone copy; DEL gone;`
			round = "BF.ADD b|v @; CF.ADD c @; RENAME m n; CMS.INCRBY n @ 1; RENAME n m; TOPK.ADD t @;"
		)
		var writes [][]string
		for line := range strings.SplitSeq(start+strings.Repeat(round, 300)+"CMS.MERGE m 2 m m", ";") {
			writes = append(writes, randomLine(r, line))
		}
		for i, reply := range c.Pipeline(writes...) {
			if reply.IsError() {
				t.Fatalf("%s: %s", writes[i], reply.Text)
			}
		}
		moduletest.AwaitInfo(t, c, "aof_rewrite_in_progress:0\r\naof_rewrite_scheduled:0")
		moduletest.AwaitInfo(t, c, "aof_last_bgrewrite_status:ok")
		want := c.MustDo("DEBUG", "DIGEST").Text
		c.MustDo("DEBUG", "LOADAOF")
		if c.MustDo("DEBUG", "DIGEST").Text != want {
			t.Errorf("preamble %s: the AOF holds other data", preamble)
		}
		c.MustDo("FLUSHALL", "SYNC")
		testkit.Eventually(t, "all values to be freed", func() bool {
			return strings.Contains(c.Do("MEMORY", "MALLOC-STATS").Text, "values: 0\n")
		})
	}
}

func TestWatchSeesExactlyTheChanges(t *testing.T) {
	c, r := testkit.StartSigrun(t).Dial(t), moduletest.NewRand(4)
	for _, stream := range streams {
		c.MustDo("DEL", "k")
		c.MustDo(randomLine(r, stream.create)...)
		for range 200 {
			line, dump := randomLine(r, stream.use+";TDIGEST.CDF k #"), []string{"DUMP", "k"}
			got := c.Pipeline(dump, []string{"WATCH", "k"}, line, dump, []string{"MULTI"}, []string{"EXEC"})
			overwritten := line[0] == "CMS.MERGE" && !got[2].IsError()
			if changed := got[0].Text != got[3].Text || overwritten; changed != got[5].Nil {
				t.Fatalf("%q: changed %v, but EXEC answers %s", line, changed, testkit.Show(got[5]))
			}
		}
	}
}

func TestKeysInACLAndCluster(t *testing.T) {
	c := testkit.StartSigrun(t, "--cluster-enabled", "yes").Dial(t)
	c.MustDo("CLUSTER", "ADDSLOTSRANGE", "0", "16383")
	testkit.Eventually(t, "the cluster to be up", func() bool {
		return !c.Do("CMS.INITBYDIM", "{a}r", "2", "2").IsError()
	})
	c.MustDo(strings.Fields("ACL SETUSER default resetkeys %R~{a}r %W~{a}w ~b -@all +@cms +@tdigest")...)
	for _, step := range [][2]string{
		{"CMS.INITBYDIM {a}w 2 2", "+OK"}, {"CMS.MERGE {a}w 1 {a}r", "+OK"}, {"CMS.QUERY {a}r x", "*"},
		{"CMS.MERGE {a}w 1 {a}secret", "-NOPERM"}, {"TDIGEST.MERGE {a}w 1 {a}secret", "-NOPERM"},
		{"CMS.INCRBY {a}r x 1", "-NOPERM"}, {"CMS.INCRBY {a}w x 0", "-NOPERM"}, {"BF.ADD b x", "-NOPERM"},
		{"CMS.MERGE b 1 {a}r", "-CROSSSLOT"}, {"TDIGEST.MERGE b 1 {a}r", "-CROSSSLOT"},
	} {
		if got := testkit.Show(c.Do(strings.Fields(step[0])...)); !strings.HasPrefix(got, step[1]) {
			t.Errorf("%s: got %s, want %s", step[0], got, step[1])
		}
	}
}

func TestMergeOfDigestsHasABudget(t *testing.T) {
	c := testkit.StartSigrun(t, "--sketch-max-allocation", "1kb").Dial(t)
	moduletest.Converse(t, c, `TDIGEST.CREATE a; TDIGEST.ADD a 1 2 3 4 5 6 7 8 9
		TDIGEST.MERGE m 8 a a a a a a a a => -ERR Insufficient; EXISTS m => :0
		TDIGEST.MERGE m 8 a a a a a a a a COMPRESSION 5; TDIGEST.MERGE n 2 a a`)
}
