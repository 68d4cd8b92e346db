package streams

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/base/rng"
	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// epoch is the time of all entries. It is so far ahead that "*" gives the next sequence number, and no record expires.
const epoch = "9000000000000"

// smallBlocks lets a short stream have several blocks.
const smallBlocks = "stream-node-max-entries 4"

// A template is a command. In it, (a|b) is a choice, <id> a recent ID, <ids> a list of them, <old> an older ID, and
// <n> a small number.
var (
	// common is what Sigrun and Redis answer and replicate alike.
	common = []string{
		"XADD s * f <n>",
		"XADD s IDMP (p|q) i<n> * f v",
		"XADD s IDMPAUTO (p|q) (|MAXLEN 30|MAXLEN ~ 25 DELREF|MAXLEN ~ 20 ACKED) * (a|b) <n> b 1",
		"XADD s (KEEPREF|DELREF|ACKED) MINID <old> * f v",
		"XTRIM s MAXLEN (~|=) 2<n> (KEEPREF|DELREF)",
		"XTRIM s MAXLEN ~ 1<n> ACKED (|LIMIT <n>)",
		"XDELEX s (|KEEPREF|ACKED) <ids>",
		"XACKDEL s (g|h) (|KEEPREF|DELREF|ACKED) <ids>",
		"XACK s (g|h) <id> <id> <id> <old>",
		"XREADGROUP GROUP (g|h) (c|d) COUNT <n> (|NOACK) STREAMS s >",
		"XREADGROUP GROUP (g|h) (c|d) COUNT <n> CLAIM (0|3600000|3600000) (|NOACK) STREAMS s >",
		"XCLAIM s (g|h) (c|d) (0|3600000) <id> <id> (|JUSTID)",
		"XAUTOCLAIM s (g|h) (c|d) (0|3600000) <old> COUNT 3",
		"(XPENDING s g|XPENDING s h|XCFGSET s IDMP-MAXSIZE 5|XCFGSET s IDMP-MAXSIZE 5<n>)",
	}
	// releasing has no form that Valkey 9.1 knows.
	releasing = []string{
		"XNACK s (g|h) (SILENT|FAIL|FATAL) <ids> (||FORCE|RETRYCOUNT <n>)",
	}
	// notReplicatedByRedis can leave a replica of Redis with other data than its primary.
	notReplicatedByRedis = []string{
		"XDELEX s DELREF <ids>",
		"XGROUP DELCONSUMER s g d", // a read that gets nothing brings the consumer back only on the primary
		"XTRIM s MINID ~ <old> (DELREF|ACKED)",
	}
	// endsEarlyOnRedis removes less there.
	endsEarlyOnRedis = []string{"XTRIM s MAXLEN 1<n> ACKED"}
)

// generator makes random commands for the stream s.
type generator struct {
	rand      *rng.Source
	templates []string
	last      int // the sequence number of the last entry
}

// newGenerator creates the stream on each node.
func newGenerator(templates []string, nodes ...*harness.Node) *generator {
	for _, n := range nodes {
		n.Run("XADD s %s-0 f v", epoch)
		n.Run("XGROUP CREATE s g 0")
		n.Run("XGROUP CREATE s h 0")
	}
	return &generator{rand: rng.New(1), templates: templates}
}

func (g *generator) below(n int) int { return int(g.rand.Uint64n(uint64(n))) }

func (g *generator) next() []string {
	line := g.templates[g.below(len(g.templates))]
	for strings.Contains(line, "(") {
		before, rest, _ := strings.Cut(line, "(")
		inside, after, _ := strings.Cut(rest, ")")
		choices := strings.Split(inside, "|")
		line = before + choices[g.below(len(choices))] + after
	}
	line = strings.ReplaceAll(line, "<ids>", "IDS 3 <id> <id> <id>")
	for strings.Contains(line, "<") {
		line = strings.Replace(line, "<id>", g.id(0), 1)
		line = strings.Replace(line, "<old>", g.id(15), 1)
		line = strings.Replace(line, "<n>", strconv.Itoa(g.below(10)), 1)
	}
	return strings.Fields(line)
}

// id is one that is at least so many entries old.
func (g *generator) id(age int) string {
	return fmt.Sprint(epoch, "-", max(g.last-age-g.below(20), 0))
}

// note learns the last ID from the reply to an XADD.
func (g *generator) note(reply testkit.Reply) {
	if seq, ok := strings.CutPrefix(reply.Text, epoch+"-"); ok {
		n, _ := strconv.Atoi(seq)
		g.last = max(g.last, n)
	}
}

// drive sends n commands. If nested is set, some go in transactions and scripts.
func (g *generator) drive(node *harness.Node, n int, nested bool) {
	for i := range n {
		switch {
		case nested && i%7 == 0:
			node.Do("MULTI")
			node.Do(g.next()...)
			node.Do(g.next()...)
			node.Do("EXEC")
		case nested && i%7 == 1:
			g.note(node.Do(append([]string{"EVAL", "return redis.call(unpack(ARGV))", "1", "s"}, g.next()...)...))
		default:
			g.note(node.Do(g.next()...))
		}
	}
}

// The fields of XINFO STREAM FULL that may differ.
var (
	// No replica has these exactly.
	local = []string{"radix-tree-keys", "radix-tree-nodes", "seen-time", "active-time"}
	// Redis and Valkey count a group's reads in different ways.
	counters = []string{"entries-read", "lag"}
	// Only these tell of repeats, which Sigrun does not replicate.
	repeats = []string{"iids-duplicates"}
	// No command sets these.
	totals = []string{"iids-added", "iids-duplicates"}
	// Valkey 9.1 has none of these, and no totals.
	producers = []string{"idmp-duration", "idmp-maxsize", "pids-tracked", "iids-tracked"}
)

// without removes fields at any depth, and a count of released entries that is 0. It also removes the times of
// deliveries, which a replica caps by its own clock.
func without(r testkit.Reply, fields []string) testkit.Reply {
	const timeDigits = 13
	if r.Kind == testkit.Integer && len(r.Text) == timeDigits {
		r.Text = "1"
	}
	var kept []testkit.Reply
	for i := 0; i < len(r.Elems); i++ {
		name := r.Elems[i].Text
		if slices.Contains(fields, name) || name == "nacked-count" && r.Elems[i+1].Int() == 0 {
			i++
		} else {
			kept = append(kept, without(r.Elems[i], fields))
		}
	}
	r.Elems = kept
	return r
}

func describe(n *harness.Node, ignored ...[]string) string {
	return testkit.Show(without(n.Run("XINFO STREAM s FULL COUNT 0"), slices.Concat(ignored...)))
}

// expectSame compares the stream on two servers.
func expectSame(t *testing.T, a, b *harness.Node, ignored ...[]string) {
	t.Helper()
	if x, y := describe(a, ignored...), describe(b, ignored...); x != y {
		t.Fatalf("%s has\n%s\n%s has\n%s", a.Kind, x, b.Kind, y)
	}
}

// expectSameHidden compares what XINFO does not show: the order of released entries, and the records. It changes the
// streams, and makes b a primary.
func expectSameHidden(t *testing.T, a, b *harness.Node) {
	t.Helper()
	b.Run("REPLICAOF NO ONE")
	var lines []string
	for _, group := range []string{"g", "h"} {
		lines = append(lines, "XREADGROUP GROUP "+group+" c CLAIM 3600000 STREAMS s >")
	}
	for i := range 10 {
		lines = append(lines, fmt.Sprintf("XADD s IDMP p i%d * f v", i), fmt.Sprintf("XADD s IDMPAUTO q * b 1 a %d", i))
	}
	for _, line := range lines {
		expectSameReply(t, strings.Fields(line), a.Ask(line), b.Ask(line))
	}
}

func expectSameReply(t *testing.T, args []string, a, b testkit.Reply) {
	t.Helper()
	if x, y := testkit.Show(withoutIdleTimes(args, a)), testkit.Show(withoutIdleTimes(args, b)); x != y {
		t.Fatalf("%s: the replies differ:\n%s\n%s", args, x, y)
	}
}

// withoutIdleTimes leaves of an idle time only whether it is that of a released entry.
func withoutIdleTimes(args []string, r testkit.Reply) testkit.Reply {
	const hour, idleAt = 3_600_000, 2
	var entries []testkit.Reply
	switch {
	case args[0] == "XPENDING" && len(args) > 3:
		entries = r.Elems
	case slices.Contains(args, "CLAIM") && len(r.Elems) > 0:
		entries = r.Elems[0].Elems[1].Elems
	}
	for _, e := range entries {
		idle := e.Elems[idleAt].Int()
		e.Elems[idleAt].Text = strconv.FormatBool(idle < 0 || idle > hour)
	}
	return r
}
