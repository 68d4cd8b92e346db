package bloomcmd_test

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/datatype/cmdtest"
	"sigrun/internal/testkit"
	"sigrun/internal/testkit/moduletest"
)

func TestScripts(t *testing.T) {
	cmdtest.Scripts(t, "testdata", newRig)
}

// These scripts need a setting of the server.
func TestServerScripts(t *testing.T) { moduletest.Suite{}.Scripts(t, "testdata/server/*.txt") }

// randomLine picks one of the commands in choices, which semicolons separate. In it, a|b is a
// choice, @ an item, # a fraction and % a small integer. A word with a * stands several times.
func randomLine(r moduletest.Rand, choices string) (args []string) {
	for _, word := range strings.Fields(moduletest.Pick(r, strings.Split(choices, ";")...)) {
		word, many := strings.CutSuffix(word, "*")
		times := 1
		if many {
			times += r.IntN(12)
		}
		for range times {
			n := r.IntN(150)
			switch word {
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

// stream has the choices for randomLine that create the key k, and those that use it.
type stream struct{ name, create, use string }

var (
	bloomStream = stream{
		name: "BF",
		create: `BF.ADD k @; BF.RESERVE k # 1|7|50 EXPANSION 1|2|5; BF.RESERVE k 0.01|1e-9 30 NONSCALING;
			BF.INSERT k ERROR # CAPACITY 3 ITEMS @*`,
		use: `BF.ADD|BF.EXISTS k @; BF.MADD|BF.MEXISTS k @*; BF.INSERT k NOCREATE ITEMS @*;
			BF.CARD|BF.INFO|BF.DEBUG k; BF.INFO k size|items|filters|expansion`,
	}
	cuckooStream = stream{
		name: "CF",
		create: `CF.ADD k @; CF.RESERVE k 8|20|64 BUCKETSIZE 1|2|3|4 MAXITERATIONS 1|5|20 EXPANSION 0|1;
			CF.RESERVE k 8 BUCKETSIZE 4 EXPANSION 2|3`,
		use: `CF.ADD|CF.ADDNX|CF.EXISTS|CF.COUNT k @; CF.DEL k @; CF.DEL k @; CF.DEL k @;
			CF.INSERT|CF.INSERTNX k ITEMS @*; CF.MEXISTS k @*; CF.INFO|CF.DEBUG|CF.COMPACT k`,
	}
	countMinStream = stream{
		name:   "CMS",
		create: "CMS.INITBYDIM k 1|7|64 1|3|5; CMS.INITBYPROB k 0.3|0.01 0.5|0.25|0.1|0.001|0.9",
		use:    "CMS.INCRBY k @ % @ %; CMS.QUERY k @*; CMS.INFO k; CMS.MERGE k 2 k k WEIGHTS 2 -1|-1|-3|9999999999",
	}
	topKStream = stream{
		name:   "TOPK",
		create: "TOPK.RESERVE k 1|2|5|16 3|50 1|4 1e-300", // so that the peer's random numbers make no difference
		use: `TOPK.ADD|TOPK.ADD|TOPK.QUERY|TOPK.COUNT k @*; TOPK.INCRBY k @ % @ %;
			TOPK.LIST|TOPK.INFO k; TOPK.LIST k WITHCOUNT`,
	}
	digestStream = stream{
		name:   "TDIGEST",
		create: "TDIGEST.CREATE k; TDIGEST.CREATE k COMPRESSION 1|10|30",
		use:    "TDIGEST.ADD k # #* #*; TDIGEST.MIN|TDIGEST.MAX k",
	}
	streams = []stream{bloomStream, cuckooStream, countMinStream, topKStream, digestStream}
)

const digestReads = `TDIGEST.QUANTILE k 0 1 #*; TDIGEST.CDF|TDIGEST.RANK|TDIGEST.REVRANK k -1 #* %*;
	TDIGEST.BYRANK|TDIGEST.BYREVRANK k %*; TDIGEST.TRIMMED_MEAN k # #; TDIGEST.INFO k`

// The random streams need the peer. The scripts named random-*.txt are recorded rounds of them, made shorter.

func TestRandomStreams(t *testing.T) {
	suite := moduletest.Suite{Args: []string{"--rdbcompression", "no"}}
	suite.Stream(t, 12, func(p *moduletest.Pair, r moduletest.Rand) {
		for _, s := range []stream{bloomStream, cuckooStream, countMinStream, topKStream} {
			s.compare(p, r, 100)
		}
	})
}

// compare creates a sketch on both servers, and uses it that many times.
func (s stream) compare(p *moduletest.Pair, r moduletest.Rand, uses int) {
	p.Do("DEL", "k")
	p.Do(randomLine(r, s.create)...)
	for i := range uses {
		p.Do(randomLine(r, s.use)...)
		if i == uses/2 {
			p.CrossRestore("k")
		}
	}
	if s != topKStream { // the peer's dump has pointers
		p.Do("DUMP", "k")
	}
	if s == bloomStream || s == cuckooStream {
		copyInChunks(p, s.name)
	}
}

func copyInChunks(p *moduletest.Pair, family string) {
	p.Do("DEL", "copy")
	for cursor := "0"; ; {
		reply := p.Do(family+".SCANDUMP", "k", cursor).Texts()
		cursor = reply[0]
		if cursor == "0" {
			break
		}
		p.Do(family+".LOADCHUNK", "copy", cursor, reply[1])
	}
	p.Do("DUMP", "copy")
}

func TestRandomDigests(t *testing.T) {
	moduletest.Suite{}.Stream(t, 12, func(p *moduletest.Pair, r moduletest.Rand) {
		do := func(times int, choices string) {
			for range times {
				p.Do(randomLine(r, choices)...)
			}
		}
		for _, key := range []string{"a", "b"} {
			do(1, digestStream.create)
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
