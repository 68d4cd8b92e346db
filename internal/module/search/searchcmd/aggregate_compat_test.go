package searchcmd_test

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/internal/testkit/moduletest"
)

var aggregations = moduletest.Suite{Rules: []moduletest.Rule{
	missingIndexRule,
	{
		Commands: "FT.AGGREGATE",
		Why:      "Cursors have random ids.",
		Same: func(args []string, peer, ours testkit.Reply) bool {
			return slices.Contains(args, "WITHCURSOR") && sameChunk(peer, ours)
		},
	},
	{
		Commands: "FT.AGGREGATE",
		Why:      "As in Redis 8, the total in RESP3 counts on. The sign of NaN depends on the processor.",
		Same:     func(_ []string, peer, ours testkit.Reply) bool { return sameRows(peer, ours) },
	},
}}

var totalInRESP3 = regexp.MustCompile(`\+total_results :(\d+)`)

// sameRows reports whether two replies are the same, except that ours may have a higher total in RESP3.
func sameRows(peer, ours testkit.Reply) bool {
	split := func(r testkit.Reply) (total int, rest string) {
		text := strings.ReplaceAll(testkit.Show(r), "-nan", "nan")
		if found := totalInRESP3.FindStringSubmatch(text); found != nil {
			total, _ = strconv.Atoi(found[1])
		}
		return total, totalInRESP3.ReplaceAllString(text, "")
	}
	peerTotal, peerRest := split(peer)
	ourTotal, ourRest := split(ours)
	return ourRest == peerRest && ourTotal >= peerTotal
}

func sameChunk(peer, ours testkit.Reply) bool {
	return len(peer.Elems) == 2 && len(ours.Elems) == 2 && sameRows(peer.Elems[0], ours.Elems[0]) &&
		(peer.Elems[1].Text == "0") == (ours.Elems[1].Text == "0")
}

func TestAggregateScripts(t *testing.T) {
	aggregations.Scripts(t, "testdata/aggregate.txt")
	aggregations.Scripts(t, "testdata/aggregate-edges.txt")
	moduletest.Suite{}.Scripts(t, "testdata/aggregate-redis8.txt")
}

// aggregateMaker makes pipelines over the number n, the text t, the tag g and the number
// "some", which not all documents have.
type aggregateMaker struct{ moduletest.Rand }

func (m aggregateMaker) pick(words string) string {
	return moduletest.Pick(m.Rand, strings.Split(words, ";")...)
}

func (m aggregateMaker) fill(p *moduletest.Pair) {
	json := m.IntN(2) == 0
	create := "FT.CREATE i SKIPINITIALSCAN SCHEMA"
	if json {
		create = "FT.CREATE i ON JSON SKIPINITIALSCAN SCHEMA"
	}
	for _, f := range [][2]string{{"n", "NUMERIC"}, {"t", "TEXT"}, {"g", "TAG"}, {"some", "NUMERIC"}} {
		if json {
			create += " $." + f[0] + " AS"
		}
		create += " " + f[0] + " " + f[1] + m.pick("; SORTABLE; SORTABLE UNF")
	}
	p.Do(strings.Fields(create)...)
	for i := range 30 {
		n := fmt.Sprint(float64(m.IntN(40)-10) / 4)
		t := m.pick("Red fox;red hen;blue Fox;owl")
		g := m.pick("a;B;a, c;c,B")
		some := m.pick("some;other")
		if json {
			p.Do("JSON.SET", fmt.Sprint("d", i), "$", fmt.Sprintf(`{"n":%s,"t":%q,"g":%q,%q:%d}`, n, t, g, some, i%4))
		} else {
			p.Do("HSET", fmt.Sprint("d", i), "n", n, "t", t, "g", g, some, fmt.Sprint(i%4))
		}
	}
}

const (
	numberForms = "N + N;N - N;N * N;N / 4;(floor(N) % 3);((N) ^ 2);(N < N);(N >= N);(N == N);(S != S);(S <= S);" +
		"(N && N);(N || N);(!N);abs(N);floor(N);ceil(N);sqrt(abs(N));strlen(S);contains(S, 'o');startswith(S, S);" +
		"to_number(to_str(N))"
	stringForms = "upper(S);lower(S);substr(S, 1, 3);substr(S, 0, -1);to_str(N);format('%s%%%s', S, N);timefmt(N)"
)

// expression replaces N by a number and S by a string.
func (m aggregateMaker) expression(form string, depth int) (src string) {
	for _, c := range form {
		switch {
		case c == 'N' && depth == 0:
			src += m.pick("@n;@n;2;-3;0.5;1e2;exists(@some)")
		case c == 'S' && depth == 0:
			src += m.pick(`@t;@g;'o';"red"`)
		case c == 'N':
			src += m.expression(m.pick(numberForms), depth-1)
		case c == 'S':
			src += m.expression(m.pick(stringForms), depth-1)
		default:
			src += string(c)
		}
	}
	return src
}

func (m aggregateMaker) command(limits string) []string {
	args := []string{"FT.AGGREGATE", "i", m.pick("*;*;fox;@n:[0 5];nothing")}
	add := func(words string) { args = append(args, strings.Fields(m.pick(words))...) }
	if m.IntN(3) > 0 {
		add("LOAD 4 @n @t @g @some;LOAD 8 some g t n @__key @t AS u")
		for range m.IntN(3) {
			args = append(args, moduletest.Pick(m.Rand,
				[]string{"APPLY", m.expression(m.pick("N;S"), m.IntN(4)), "AS", m.pick("x;y")},
				[]string{"FILTER", m.expression("N", 2)})...)
		}
		add(";;APPLY split(@g) AS g")
	}
	if m.IntN(2) == 0 {
		add(";SORTBY 1 @n;SORTBY 2 @some DESC MAX 20;SORTBY 4 @t DESC @n ASC;SORTBY 3 @some @n DESC MAX 3")
	} else {
		by := m.pick("1 @g;1 @some;2 @t @g;2 @n @some")
		add("GROUPBY " + by)
		for i := range m.IntN(4) {
			add("REDUCE " + m.pick("COUNT 0;SUM 1 @some;AVG 1 n;MIN 1 @n;MAX 1 @some;STDDEV 1 @n;"+
				"COUNT_DISTINCT 1 @t;COUNT_DISTINCTISH 1 @n;"+
				"HLL 1 @t;FIRST_VALUE 1 @some;FIRST_VALUE 4 @t BY @n DESC") + fmt.Sprint(" AS r", i))
		}
		add("SORTBY " + by) // groups have no order of their own
	}
	add(limits)
	add("TIMEOUT 0")
	return args
}

var totalOfChunk = regexp.MustCompile(`^(\*\[|%\[\+attributes \*\[\] \+total_results ):\d+`)

// asInRedis7 prints a reply without the changes of Redis 8 that random pipelines meet. A FILTER lowers the total, and
// RESP3 has it from the last row. A group without numbers has no 0 as its SUM or MAX. TestPipelinesAgainstAModel checks
// such groups, and the totals of WITHCOUNT. The other totals are in aggregate-redis8.txt.
func asInRedis7(args []string, reply testkit.Reply) string {
	text := testkit.Show(reply)
	countsAllFirst := slices.Contains(args, "SORTBY")
	if slices.Contains(args, "FILTER") || text[0] == '%' && !countsAllFirst {
		text = totalOfChunk.ReplaceAllString(text, "")
	}
	for i, arg := range args {
		if empty, ok := map[string]string{"SUM": "nan", "MAX": "-inf"}[arg]; ok && args[i-1] == "REDUCE" {
			name := args[i+4]
			text = strings.ReplaceAll(text, fmt.Sprintf("%q %q", name, empty), fmt.Sprintf("%q %q", name, "0"))
		}
	}
	return strings.ReplaceAll(text, "-nan", "nan")
}

func TestAggregateStreams(t *testing.T) {
	same := func(args []string, peer, ours testkit.Reply) bool {
		return asInRedis7(args, peer) == asInRedis7(args, ours)
	}
	suite := moduletest.Suite{Rules: []moduletest.Rule{{Commands: "FT.AGGREGATE", Why: "See asInRedis7.", Same: same}}}
	suite.Stream(t, 10, func(p *moduletest.Pair, r moduletest.Rand) {
		m := aggregateMaker{r}
		m.fill(p)
		for range 50 {
			p.Do(m.command(";;LIMIT 0 50;LIMIT 2 3;LIMIT 40 1")...)
		}
		for range 8 {
			// After an offset, the peer sends an empty chunk more.
			args := append(m.command(";LIMIT 0 12"), "WITHCURSOR", "COUNT", m.pick("1;5;7"))
			for peer, ours := p.Both(args...); ; {
				sameEnd := len(ours.Elems) == 2 && (peer.Elems[1].Text == "0") == (ours.Elems[1].Text == "0")
				if !sameEnd || !same(args, peer.Elems[0], ours.Elems[0]) {
					p.T.Fatalf("%q\npeer: %s\nours: %s", args, testkit.Show(peer), testkit.Show(ours))
				}
				if ours.Elems[1].Text == "0" {
					break
				}
				count := strings.Fields(m.pick(";COUNT 10"))
				peer = p.Peer.Do(append([]string{"FT.CURSOR", "READ", "i", peer.Elems[1].Text}, count...)...)
				ours = p.Ours.Do(append([]string{"FT.CURSOR", "READ", "i", ours.Elems[1].Text}, count...)...)
			}
		}
	})
}

// talk sends command lines to a dedicated Sigrun server.
type talk struct {
	*testkit.Client
	t *testing.T
}

func newTalk(t *testing.T, lines ...string) talk {
	c := talk{testkit.StartSigrun(t, "--search-timeout", "0").Dial(t), t}
	for _, line := range lines {
		if reply := c.say(line); reply.IsError() {
			t.Fatalf("%s failed: %s", line, reply.Text)
		}
	}
	return c
}

func (c talk) say(line string) testkit.Reply {
	args, err := testkit.SplitArgs(line)
	testkit.NoError(c.t, err)
	return c.Do(args...)
}

// expect demands a part of the reply, as Show prints it without quotes and stars.
func (c talk) expect(line, part string) {
	c.t.Helper()
	if got := strings.NewReplacer(`"`, "", "*", "").Replace(testkit.Show(c.say(line))); !strings.Contains(got, part) {
		c.t.Errorf("%s\n got %s\nwant %s", line, got, part)
	}
}

func TestCursorLife(t *testing.T) {
	c := newTalk(t, "FT.CREATE i PREFIX 1 d SCHEMA n NUMERIC", "FT.CREATE open PREFIX 1 o SCHEMA n NUMERIC",
		"HSET d1 n 1", "HSET d2 n 2", "HSET d3 n 3", "HSET d4 n 4", "ACL SETUSER guest on nopass ~o* +@all")
	const start = "FT.AGGREGATE i * LOAD 1 n WITHCURSOR COUNT 1"
	c.say("FT.CONFIG SET INDEX_CURSOR_LIMIT 0")
	c.expect(start, "-INDEX_CURSOR_LIMIT of")
	c.say("FT.CONFIG SET INDEX_CURSOR_LIMIT 128")
	id := c.say(start).Elems[1].Text
	c.say("DEL d2")
	c.say("HSET d3 n 30")
	c.say("AUTH guest x")
	c.expect("FT.CURSOR READ i "+id, "-NOPERM")
	c.expect("FT.CURSOR READ open "+id, "-Cursor not found")
	c.say("AUTH default x")
	c.expect("FT.CURSOR READ i "+id+" COUNT 9", "[[:1 [n 30] [n 4]] :0]")
	c.expect("FT.CURSOR READ i "+id, "-Cursor not found")

	c.say(start + " MAXIDLE 1")
	testkit.Eventually(t, "the cursor to expire", func() bool {
		return strings.Contains(testkit.Show(c.say("FT.INFO i")), "index_total :0")
	})
	for range 128 {
		id = c.say(start).Elems[1].Text
	}
	c.expect(start, "-INDEX_CURSOR_LIMIT of")
	c.expect("FT.CURSOR DEL i "+id, "+OK")
	id = c.say(start).Elems[1].Text
	c.say("FT.DROPINDEX i")
	c.say("FT.CREATE i SKIPINITIALSCAN SCHEMA n NUMERIC")
	c.expect("FT.CURSOR READ i "+id, "-Cursor not found")
}

// TestHybrid has no peer. By text, a ranks before b. By distance from "A", the order is
// c (0), b (1), a (4), d (9).
func TestHybrid(t *testing.T) {
	c := newTalk(t, "FT.CREATE i SCHEMA t TEXT g TAG my-v VECTOR HNSW 6 TYPE UINT8 DIM 1 DISTANCE_METRIC L2",
		"HSET a t 'fox fox' g x my-v C", "HSET b t 'fox hen' g y my-v B",
		"HSET c t owl g x my-v A", "HSET d t owl g x my-v D")
	for _, test := range []struct{ options, want string }{
		{
			"",
			"[+total_results :4 +results [[__key a __score 0.032266458496] [__key b __score 0.0322580645161] [",
		},
		{
			"COMBINE RRF 4 CONSTANT 1 WINDOW 1",
			":2 +results [[__key a __score 0.5] [__key c __score 0.5]] +warnings [] +execution_time",
		},
		{
			"KNN 4 K 2 EF_RUNTIME 5 YIELD_SCORE_AS s COMBINE LINEAR 6 ALPHA 1 BETA 4 YIELD_SCORE_AS f",
			"[[__key c s 1 f 4] [__key b s 0.5 f 3] [__key a f 2]]",
		},
		{"RANGE 4 RADIUS 1 EPSILON 0.1 FILTER @g:{x} LOAD 1 @__key", "[[__key a] [__key c] [__key b]]"},
		{"FILTER 3 @g:{y} POLICY ADHOC LOAD 1 @g", "[[g y] [g x]]"},
		{"GROUPBY 1 @g REDUCE COUNT 0 AS n", ":2 +results [[g x n 3] [g y n 1]]"},
		{
			"LOAD 1 @t APPLY 1/@__score AS r FILTER @r>50 SORTBY 2 @r DESC LIMIT 0 1",
			"[[t owl __score 0.015625 r 64]]",
		},
		{"KNN 2 K 0", "-Invalid K value"},
		{"KNN 2 EF_RUNTIME 1", "-Missing required argument K"},
		{"KNN 4 K 1 EF_RUNTIME x", "-Invalid EF_RUNTIME value"},
		{"COMBINE MAX 0", "-COMBINE: Invalid value"},
		{"COMBINE RRF 2 ALPHA 1", "-Unknown argument `ALPHA` in RRF"},
		{`LOAD 1 @g FILTER "@g=='x'" LIMIT 0 1`, ":3 +results [[g x]]"},
		{"LOAD 1 @__key APPLY matched_terms() AS m LIMIT 0 3", "[__key b m [fox]] [__key c m "},
		{"LOAD 1 g", "-Missing prefix"},
		{"FILTER '@g:{x}) | (owl'", "-Syntax error"},
		{"FILTER 'owl=>{$weight:2}'", "-Weight attributes are not allowed"},
		{"FILTER '@my\\-v:[VECTOR_RANGE 1 $q]'", "-Vector expressions are not allowed"},
		{"KNN 4 K 1 SHARD_K_RATIO 2", "-Invalid shard k ratio"},
		{"GROUPBY 0 EXPLAINSCORE", "-EXPLAINSCORE is not supported"},
		{
			"COMBINE RRF 4 CONSTANT 1 WINDOW 1 EXPLAINSCORE LIMIT 1 1",
			"[[+score [0.5 [+final score: 0 [text: no match] + 1 / (constant 1.00 + rank 1) = 0.5 " +
				"[[+Hybrid score (RRF: window=1, constant=1.00) [+text rank = <no match> " +
				"[+vector branch (KNN) [+vector rank = 1]]]]]]] __key c __score 0.5]]",
		},
		{
			"COMBINE LINEAR 4 ALPHA 2 BETA 5 EXPLAINSCORE SORTBY 1 @__key MAX 1",
			"[+text contribution = 2.0000  2.0000 = 4.0000 [[+Text scorer: DISMAX [+normalized text score = 2.0000 ",
		},
		{"NOSORT SORTBY 1 @g", "-NOSORT is not allowed"},
	} {
		c.expect("FT.HYBRID i SEARCH fox SCORER DISMAX VSIM @my-v $q "+test.options+" PARAMS 2 q A", test.want)
	}
	c.expect("FT.HYBRID i SEARCH fox VSIM @t A", "-Expected a VECTOR field")
	c.expect("FT.HYBRID i SEARCH fox VSIM @my-v $q", "-Parameter not found")
	c.expect("FT.HYBRID i SEARCH '@g:{y} | hen' SCORER DISMAX YIELD_SCORE_AS s VSIM @my-v B LOAD 1 @g", "[s 1 g y]")
	c.expect("FT.HYBRID i SEARCH '@g:{y}' YIELD_SCORE_AS s VSIM @my-v B LOAD 1 @g", "[s 0 g y]")

	const withCursors = "FT.HYBRID i SEARCH fox SCORER DISMAX VSIM @my-v A KNN 2 K 3 WITHCURSOR COUNT 2"
	ids := c.say(withCursors).Elems
	c.expect("FT.CURSOR READ i "+ids[1].Text+" COUNT 3", "[[:2 [__key a __score 2] [__key b __score 1]] :0]")
	c.expect("FT.CURSOR READ i "+ids[3].Text, "[[:3 [__key c __score 1] [__key b __score 0.5]] :"+ids[3].Text)
	c.expect("FT.CURSOR READ i "+ids[3].Text, "[[:3 [__key a __score 0.2]] :0]")
	c.say("FT.CONFIG SET INDEX_CURSOR_LIMIT 1")
	c.expect(withCursors, "-INDEX_CURSOR_LIMIT")
	c.expect("FT.INFO i", "index_total :0")

	c.Hello(3)
	c.expect("FT.HYBRID i SEARCH hen SCORER DISMAX YIELD_SCORE_AS s VSIM @my-v B KNN 2 K 1 LOAD 1 @g",
		"%[+total_results :1 +results [%[s 1 g y]]")
}
