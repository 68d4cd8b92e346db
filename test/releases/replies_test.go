package releases

import (
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// tags name the two halves of the data. The first goes into a snapshot, and the second into the log after it. As hash
// tags, they lie in different halves of the slots.
var tags = []string{"a", "b"}

var repeated = regexp.MustCompile(`^(.*#.*)\*(\d+)$`)

// writeHalf runs testdata/writes.txt.
func writeHalf(t *testing.T, n *harness.Node, tag string) {
	for line := range strings.Lines(strings.ReplaceAll(readFile(t, "testdata/writes.txt"), "%", tag)) {
		if line[0] == '#' || line[0] == '\n' {
			continue
		}
		var args []string
		for _, word := range split(t, line) {
			m := repeated.FindStringSubmatch(word)
			if m == nil {
				args = append(args, word)
				continue
			}
			count, _ := strconv.Atoi(m[2]) // the pattern admits only digits
			for i := range count {
				args = append(args, strings.Split(strings.ReplaceAll(m[1], "#", strconv.Itoa(i+1)), ",")...)
			}
		}
		n.Do(args...)
	}
}

// writeAll writes both halves, and calls snapshot between them.
func writeAll(t *testing.T, n *harness.Node, snapshot func()) {
	writeHalf(t, n, tags[0])
	snapshot()
	writeHalf(t, n, tags[1])
}

func split(t *testing.T, line string) []string {
	words, err := testkit.SplitArgs(strings.TrimSpace(line))
	testkit.NoError(t, err)
	return words
}

// valueQueries show the whole value of the key K, by its type. A sketch shows its bytes where a command can do that.
var valueQueries = map[string][]string{
	"string":    {"GET K"},
	"list":      {"LRANGE K 0 -1"},
	"set":       {"SMEMBERS K"},
	"hash":      {"HGETALL K", "HPEXPIRETIME K FIELDS 2 lasting timed"},
	"zset":      {"ZRANGE K 0 -1 WITHSCORES"},
	"stream":    {"XINFO STREAM K FULL COUNT 0"},
	"array":     {"ARSCAN K 0 1000000", "ARNEXT K"},
	"pathhash":  {"PHPATHCOUNT K", "PHPREFIXES K 4420 WITHVALUES"},
	"ReJSON-RL": {"JSON.GET K"},
	"MBbloom--": {"BF.CARD K", "BF.INFO K CAPACITY", "BF.INFO K FILTERS", "BF.SCANDUMP K 1", "BF.MEXISTS K e1 e10 x"},
	"MBbloomCF": {"CF.SCANDUMP K 0", "CF.SCANDUMP K 1", "CF.COUNT K e1"},
	"CMSk-TYPE": {"CMS.INFO K", "CMS.QUERY K e1 e2 x"},
	"TopK-TYPE": {"TOPK.INFO K", "TOPK.LIST K WITHCOUNT"},
	"TDIS-TYPE": {"TDIGEST.BYRANK K 0 1 5 10 18 19 20"},
	"TSDB-TYPE": {"TS.RANGE K - + LATEST", "TS.INFO K"},
	"vectorset": {"VRANGE K - +", "VEMB K east", "VEMB K north", "VEMB K only", "VGETATTR K east"},
	"trietype0": {"FT.SUGLEN K", "FT.SUGGET K he WITHSCORES WITHPAYLOADS"},
}

// definitionQueries show what a server has besides keys.
var definitionQueries = []string{
	"FUNCTION LIST LIBRARYNAME lib% WITHCODE", "FCALL hello% 0", "FT._LIST", "FT.DICTDUMP words%", "FT.SYNDUMP books%",
	"FT.SEARCH alias% @tags:{shop} SORTBY price", "FT.SEARCH books% run", "FT.SEARCH books% wellies",
	`FT.SEARCH books% "@price:[15 25]" NOCONTENT`, "FT.SEARCH docs% @name:ada", "TS.QUERYINDEX room=%",
	`FT.SEARCH books% "*=>[KNN 1 @v $v]" PARAMS 2 v "\x00\x00\x00\x00\x00\x00\x00\x40" NOCONTENT DIALECT 2`,
}

// unordered has the commands whose replies have no order, and how many elements belong together.
var unordered = map[string]int{"KEYS": 1, "SMEMBERS": 1, "HGETALL": 2, "FT._LIST": 1, "FT.DICTDUMP": 1, "FT.SYNDUMP": 2}

// unstored are the fields of replies that describe a process and not its data.
var unstored = []string{"seen-time", "active-time", "radix-tree-keys", "radix-tree-nodes", "memoryUsage"}

// render returns a reply in one line, in a form that is equal for equal data.
func render(command string, r testkit.Reply) string {
	if r.Elems == nil {
		return fmt.Sprintf("%c%+q%s", r.Kind, r.Text, map[bool]string{true: "nil"}[r.Nil])
	}
	var parts []string
	for group := range slices.Chunk(r.Elems, max(unordered[command], 1)) {
		part := render("", group[0])
		for _, more := range group[1:] {
			part += " " + render("", more)
		}
		parts = append(parts, part)
	}
	for i := range len(parts) - 1 {
		if slices.Contains(unstored, r.Elems[i].Text) && unordered[command] == 0 {
			parts[i+1] = "_"
		}
	}
	if unordered[command] != 0 {
		slices.Sort(parts)
	}
	return "[" + strings.Join(parts, " ") + "]"
}

// exchange is a query, and the reply that a release gave.
type exchange struct{ Query, Reply string }

// recording collects a release's replies.
type recording struct {
	t         *testing.T
	n         *harness.Node
	exchanges []exchange
}

func (r *recording) ask(queries ...string) *recording {
	for _, query := range queries {
		r.exchanges = append(r.exchanges, exchange{query, answer(r.t, r.n, query)})
	}
	return r
}

// answer waits for a reply other than an error, because indexes and other shards take a moment after a start.
func answer(t *testing.T, n *harness.Node, query string) string {
	t.Helper()
	args := split(t, query)
	var reply testkit.Reply
	n.Await("a reply to "+query, func() bool {
		if args[0] == "FT.SEARCH" {
			if indexing, _ := n.Try("FT.INFO", args[1]).Get("indexing"); indexing.Int() != 0 {
				return false
			}
		}
		reply = n.Try(args...)
		return !reply.IsError()
	})
	return render(args[0], reply)
}

// recordKeys asks for all keys of some databases, with their types, expiry times and values.
func recordKeys(t *testing.T, n *harness.Node, databases ...string) *recording {
	r := &recording{t: t, n: n}
	for _, db := range databases {
		r.ask("SELECT "+db, "KEYS *")
		for _, key := range slices.Sorted(slices.Values(n.Do("KEYS", "*").Texts())) {
			kind := n.Do("TYPE", key).Text
			if valueQueries[kind] == nil {
				t.Fatalf("valueQueries lacks the type %s", kind)
			}
			for _, query := range append([]string{"TYPE K", "PEXPIRETIME K"}, valueQueries[kind]...) {
				r.ask(strings.Replace(query+" ", " K ", " "+testkit.Quote(key)+" ", 1))
			}
		}
	}
	return r.ask("SELECT 0")
}

// recordAll asks for all that writeAll has stored.
func recordAll(t *testing.T, n *harness.Node) *recording {
	r := recordKeys(t, n, "0", "3")
	for _, tag := range tags {
		for _, query := range definitionQueries {
			r.ask(strings.ReplaceAll(query, "%", tag))
		}
	}
	return r
}

const repliesFile = "replies.json"

func (r *recording) save(path string) {
	text, err := json.MarshalIndent(r.exchanges, "", " ")
	testkit.NoError(r.t, err)
	testkit.NoError(r.t, os.WriteFile(path, text, 0o600))
}

// expectReplies checks that n replies as in the recording at path.
func expectReplies(t *testing.T, n *harness.Node, path string) {
	t.Helper()
	r := &recording{t: t}
	testkit.NoError(t, json.Unmarshal([]byte(readFile(t, path)), &r.exchanges))
	r.expect(n)
}

func (r *recording) expect(n *harness.Node) {
	r.t.Helper()
	if len(r.exchanges) == 0 {
		r.t.Fatal("the recording is empty")
	}
	for _, e := range r.exchanges {
		if got := answer(r.t, n, e.Query); got != e.Reply {
			r.t.Fatalf("%s\n got %.2000s\nwant %.2000s", e.Query, got, e.Reply)
		}
	}
}
