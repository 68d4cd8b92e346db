package bloomcmd_test

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/testkit/moduletest"

	"sigrun/internal/testkit"
)

func TestSketchScripts(t *testing.T) {
	moduletest.Suite{}.Scripts(t, "testdata/*.txt")
}

// sketchLine picks one of the commands in choices, which semicolons separate. In it, a|b is a
// choice, @ an item, # a fraction and % a small integer. A word with a * stands several times.
func sketchLine(r moduletest.Rand, choices string) (args []string) {
	for _, word := range strings.Fields(moduletest.Pick(r, strings.Split(choices, ";")...)) {
		times := 1
		if rest, many := strings.CutSuffix(word, "*"); many {
			word, times = rest, 1+r.IntN(12)
		}
		for range times {
			switch n := r.IntN(150); word {
			case "@":
				args = append(args, strings.Repeat("\xe9x", n%11)+strconv.Itoa(n))
			case "#":
				args = append(args, fmt.Sprint(r.Float64()))
			case "%":
				args = append(args, strconv.Itoa(n%40))
			default:
				args = append(args, moduletest.Pick(r, strings.Split(word, "|")...))
			}
		}
	}
	return args
}

// sketchStreams create the key k and then use it.
var sketchStreams = []struct{ name, create, use string }{
	{"BF", "BF.ADD k @; BF.RESERVE k # 1|7|50 EXPANSION 1|2|5; BF.RESERVE k 0.01|1e-9 30 NONSCALING; BF.INSERT k ERROR # CAPACITY 3 ITEMS @*",
		"BF.ADD|BF.EXISTS k @; BF.MADD|BF.MEXISTS k @*; BF.INSERT k NOCREATE ITEMS @*; BF.CARD|BF.INFO|BF.DEBUG k; BF.INFO k size|items|filters|expansion"},
	{"CF", "CF.ADD k @; CF.RESERVE k 8|20|64 BUCKETSIZE 1|2|3|4 MAXITERATIONS 1|5|20 EXPANSION 0|1; CF.RESERVE k 8 BUCKETSIZE 4 EXPANSION 2|3",
		"CF.ADD|CF.ADDNX|CF.EXISTS|CF.COUNT k @; CF.DEL k @; CF.DEL k @; CF.DEL k @; CF.INSERT|CF.INSERTNX k ITEMS @*; CF.MEXISTS k @*; CF.INFO|CF.DEBUG|CF.COMPACT k"},
	{"CMS", "CMS.INITBYDIM k 1|7|64 1|3|5; CMS.INITBYPROB k 0.3|0.01 0.5|0.25|0.1|0.001|0.9",
		"CMS.INCRBY k @ % @ %; CMS.QUERY k @*; CMS.INFO k; CMS.MERGE k 2 k k WEIGHTS 2 -1|-1|-3|9999999999"},
	// With so low a decay, the peer's random numbers make no difference.
	{"TOPK", "TOPK.RESERVE k 1|2|5|16 3|50 1|4 1e-300",
		"TOPK.ADD|TOPK.ADD|TOPK.QUERY|TOPK.COUNT k @*; TOPK.INCRBY k @ % @ %; TOPK.LIST|TOPK.INFO k; TOPK.LIST k WITHCOUNT"},
	{"TDIGEST", "TDIGEST.CREATE k; TDIGEST.CREATE k COMPRESSION 1|10|30", "TDIGEST.ADD k # #* #*; TDIGEST.MIN|TDIGEST.MAX k"},
}

const digestReads = "TDIGEST.QUANTILE k 0 1 #*; TDIGEST.CDF|TDIGEST.RANK|TDIGEST.REVRANK k -1 #* %*; TDIGEST.BYRANK|TDIGEST.BYREVRANK k %*;" +
	"TDIGEST.TRIMMED_MEAN k # #; TDIGEST.INFO k"

func TestSketchStreams(t *testing.T) {
	moduletest.Suite{Args: []string{"--rdbcompression", "no"}}.Stream(t, 12, func(p *moduletest.Pair, r moduletest.Rand) {
		for _, stream := range sketchStreams[:4] {
			p.Do("DEL", "k")
			p.Do(sketchLine(r, stream.create)...)
			for i := range 100 {
				p.Do(sketchLine(r, stream.use)...)
				if i == 50 {
					p.CrossRestore("k")
				}
			}
			if stream.name != "TOPK" { // the peer's dump has pointers
				p.Do("DUMP", "k")
			}
			if stream.name == "BF" || stream.name == "CF" {
				copyInChunks(p, stream.name)
			}
		}
	})
}

func copyInChunks(p *moduletest.Pair, family string) {
	p.Do("DEL", "copy")
	for chunk := p.Do(family+".SCANDUMP", "k", "0").Texts(); chunk[0] != "0"; chunk = p.Do(family+".SCANDUMP", "k", chunk[0]).Texts() {
		p.Do(family+".LOADCHUNK", "copy", chunk[0], chunk[1])
	}
	p.Do("DUMP", "copy")
}

func TestSketchDigests(t *testing.T) {
	moduletest.Suite{}.Stream(t, 12, func(p *moduletest.Pair, r moduletest.Rand) {
		do := func(times int, choices string) {
			for range times {
				p.Do(sketchLine(r, choices)...)
			}
		}
		for _, key := range []string{"a", "b"} {
			do(1, sketchStreams[4].create)
			do(moduletest.Pick(r, 1, 10, 100), "TDIGEST.ADD k # #* #*")
			do(20, digestReads)
			p.Do("RENAME", "k", key)
		}
		do(2, "TDIGEST.MERGE k 2 a b; TDIGEST.MERGE k 1 a|b OVERRIDE; TDIGEST.MERGE k 3 b b a COMPRESSION 100000")
		do(1, "TDIGEST.INFO k")
		do(1, "TDIGEST.MERGE k 2 a b OVERRIDE")
		do(20, digestReads)
		// Each server compresses the other's dump in the same way.
		want := testkit.Show(p.Do("TDIGEST.QUANTILE", "k", "0.1", "0.5", "0.99"))
		p.CrossRestore("k")
		p.Do("TDIGEST.MERGE", "c", "1", "k")
		if got := testkit.Show(p.Do("TDIGEST.QUANTILE", "c", "0.1", "0.5", "0.99")); got != want {
			p.T.Fatalf("restored %s, want %s", got, want)
		}
		// Reads between writes, and equal values, make no difference while nothing is joined.
		p.Do("DEL", "k")
		do(1, "TDIGEST.CREATE k COMPRESSION 100000")
		do(40, "TDIGEST.ADD k % %*;"+digestReads)
	})
}

// useSketches leaves a sketch of each stream under its name.
func useSketches(c *testkit.Client, r moduletest.Rand, suffix string) {
	for _, stream := range sketchStreams {
		if c.Do("RENAME", stream.name+suffix, "k").IsError() {
			c.MustDo(sketchLine(r, stream.create)...)
		}
		for range 30 {
			c.Do(sketchLine(r, stream.use)...)
		}
		c.MustDo("RENAME", "k", stream.name+suffix)
	}
}

func TestSketchReplicasAreExact(t *testing.T) {
	primary := testkit.StartSigrun(t, "--repl-diskless-sync-delay", "0", "--sketch-max-allocation", "64kb")
	replica := testkit.StartSigrun(t, strings.Fields("--bf-initial-size 7 --bf-error-rate 0.3 --bf-expansion-factor 0 "+
		"--cf-bucket-size 9 --cf-max-expansions 1 --sketch-max-allocation 1kb")...)
	c, reader, r := primary.Dial(t), replica.Dial(t), moduletest.NewRand(1)
	c.MustDo("TOPK.RESERVE", "TOPK0", "5")
	for round := range 12 {
		useSketches(c, r, strconv.Itoa(round%4))
		if round == 0 {
			moduletest.Replicate(t, primary, replica)
		}
		moduletest.Pick(r, c, reader).Do("TDIGEST.QUANTILE", "TDIGEST0", "0.5") // a replica that lags may miss the key
	}
	for line := range strings.SplitSeq("BF.INSERT v TIGHTENING 0.8 CAPACITY 2 ITEMS a b c;BF.ADD b x;CF.INSERTNX c CAPACITY 4 ITEMS x x;"+
		"BF.INSERT b2 CAPACITY 1 EXPANSION 99999 ITEMS a b c;CF.RESERVE c2 4 EXPANSION 32768;CF.INSERT c2 ITEMS a a a a a a;"+
		"CMS.INCRBY CMS0 a 1 b 4294967295 c 1;TDIGEST.MERGE m 2 TDIGEST0 TDIGEST1", ";") {
		c.MustDo(strings.Fields(line)...)
	}
	moduletest.AwaitLastWrite(t, primary, replica)
	for _, key := range c.MustDo("KEYS", "*").Texts() {
		if c.MustDo("DUMP", key).Text != reader.MustDo("DUMP", key).Text {
			t.Errorf("the replica's %s differs", key)
		}
	}
}

func TestSketchReplicationWithPeer(t *testing.T) {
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
			for _, ask := range []string{"DUMP BF%d", "DUMP CF%d", "DUMP CMS%d", "TOPK.LIST TOPK%d WITHCOUNT", "TDIGEST.RANK TDIGEST%d 2"} {
				if args := strings.Fields(fmt.Sprintf(ask, i)); testkit.Show(c.MustDo(args...)) != testkit.Show(replica.Do(args...)) {
					t.Errorf("%s differs; Sigrun is the primary: %v", args, oursLeads)
				}
			}
		}
	}
}

// The base file must hold each sketch as it was at the cut, or later writes would count twice.
func TestSketchRewriteUnderWrites(t *testing.T) {
	for _, preamble := range []string{"yes", "no"} {
		c := testkit.StartSigrun(t, "--appendonly", "yes", "--appendfsync", "no", "--aof-use-rdb-preamble", preamble).Dial(t)
		r := moduletest.NewRand(3)
		useSketches(c, r, "")
		var writes [][]string
		for line := range strings.SplitSeq("BF.INSERT b CAPACITY 1 EXPANSION 1000000 ITEMS x y;BF.INSERT v CAPACITY 500000 TIGHTENING 0.5;"+
			"CF.RESERVE c 1000000;CF.INSERT c ITEMS x x x x x;CMS.INITBYDIM m 100000 3;TOPK.RESERVE t 5 50000 3 0.9;EXPIRE b 100000;COPY m gone;"+
			"BGREWRITEAOF;CF.DEL c x;CMS.INCRBY gone x 1;COPY gone copy;DEL gone;"+
			strings.Repeat("BF.ADD b|v @;CF.ADD c @;RENAME m n;CMS.INCRBY n @ 1;RENAME n m;TOPK.ADD t @;", 300)+"CMS.MERGE m 2 m m", ";") {
			writes = append(writes, sketchLine(r, line))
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
		testkit.Eventually(t, "all values to be freed", func() bool { return strings.Contains(c.Do("MEMORY", "MALLOC-STATS").Text, "values: 0\n") })
	}
}

func TestSketchWatchSeesExactlyTheChanges(t *testing.T) {
	c, r := testkit.StartSigrun(t).Dial(t), moduletest.NewRand(4)
	for _, stream := range sketchStreams {
		c.MustDo("DEL", "k")
		c.MustDo(sketchLine(r, stream.create)...)
		for range 200 {
			line, dump := sketchLine(r, stream.use+";TDIGEST.CDF k #"), []string{"DUMP", "k"}
			got := c.Pipeline(dump, []string{"WATCH", "k"}, line, dump, []string{"MULTI"}, []string{"EXEC"})
			overwritten := line[0] == "CMS.MERGE" && !got[2].IsError()
			if changed := got[0].Text != got[3].Text || overwritten; changed != got[5].Nil {
				t.Fatalf("%q: changed %v, but EXEC answers %s", line, changed, testkit.Show(got[5]))
			}
		}
	}
}

func TestSketchKeysInACLAndCluster(t *testing.T) {
	c := testkit.StartSigrun(t, "--cluster-enabled", "yes").Dial(t)
	c.MustDo("CLUSTER", "ADDSLOTSRANGE", "0", "16383")
	testkit.Eventually(t, "the cluster to be up", func() bool { return !c.Do("CMS.INITBYDIM", "{a}r", "2", "2").IsError() })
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

func TestSketchMergeOfDigestsHasABudget(t *testing.T) {
	c := testkit.StartSigrun(t, "--sketch-max-allocation", "1kb").Dial(t)
	moduletest.Converse(t, c, `TDIGEST.CREATE a; TDIGEST.ADD a 1 2 3 4 5 6 7 8 9
		TDIGEST.MERGE m 8 a a a a a a a a => -ERR Insufficient; EXISTS m => :0
		TDIGEST.MERGE m 8 a a a a a a a a COMPRESSION 5; TDIGEST.MERGE n 2 a a`)
}
