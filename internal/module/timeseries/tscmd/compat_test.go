package tscmd_test

import (
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/testkit/moduletest"

	"sigrun/internal/testkit"
)

var chunkFigures = regexp.MustCompile(`\+(memoryUsage|chunkCount|size|bytesPerSample) [^ \]]+`)

func showWithoutChunks(r testkit.Reply) string {
	return chunkFigures.ReplaceAllString(testkit.Show(r), "")
}

var timeSeries = moduletest.Suite{Rules: []moduletest.Rule{
	{Commands: "TS.INFO", Why: "Sigrun has chunks of its own.", Same: func(_ []string, peer, ours testkit.Reply) bool {
		return showWithoutChunks(peer) == showWithoutChunks(ours)
	}},
	{Commands: "TS.MRANGE TS.MREVRANGE", Why: "The peer adds up a group in the order of a heap, Sigrun in that of the keys.",
		Same: func(args []string, peer, ours testkit.Reply) bool {
			return len(args) > 4 && args[len(args)-2] == "REDUCE" && sameButRounding(peer, ours)
		}},
}}

func sameButRounding(a, b testkit.Reply) bool {
	if a.Kind != b.Kind || len(a.Elems) != len(b.Elems) {
		return false
	}
	for i := range a.Elems {
		if !sameButRounding(a.Elems[i], b.Elems[i]) {
			return false
		}
	}
	x, errX := strconv.ParseFloat(a.Text, 64)
	y, errY := strconv.ParseFloat(b.Text, 64)
	return a.Text == b.Text || errX == nil && errY == nil && math.Abs(x-y) <= 1e-9*max(1, math.Abs(x))
}

func TestSeriesScripts(t *testing.T) {
	timeSeries.Scripts(t, "testdata/*.txt")
}

// seriesMaker makes random commands about times from 1000 to now.
type seriesMaker struct {
	moduletest.Rand
	now int
}

func seriesLine(format string, args ...any) []string {
	return strings.Fields(fmt.Sprintf(format, args...))
}

func (m *seriesMaker) maybe(format string, args ...any) string {
	return moduletest.Pick(m.Rand, "", "", " "+fmt.Sprintf(format, args...))
}

func (m *seriesMaker) past() int { return 1000 + m.IntN(m.now-999) }

func (m *seriesMaker) time() int {
	if m.IntN(5) == 0 {
		return m.past()
	}
	m.now += moduletest.Pick(m.Rand, 0, 1, 2, 2, 2, 7, 40)
	return m.now
}

// value has few binary digits, so that no variance rounds to less than 0.
func (m *seriesMaker) value() float64 { return float64(m.IntN(4000)-1000) / 8 }

func (m *seriesMaker) policy() string {
	return moduletest.Pick(m.Rand, "block", "FIRST", "last", "min", "max", "sum")
}

func (m *seriesMaker) reducer() string {
	return moduletest.Pick(m.Rand, "avg", "SUM", "min", "max", "range", "count", "std.p", "std.s", "var.p", "var.s")
}

func (m *seriesMaker) aggregator() string {
	return moduletest.Pick(m.Rand, m.reducer(), m.reducer(), m.reducer(), "first", "last", "twa")
}

func (m *seriesMaker) span(command string) string {
	from := m.past()
	text := fmt.Sprint(command, " ", moduletest.Pick[any](m.Rand, "-", from, from), " ", moduletest.Pick[any](m.Rand, "+", from+m.IntN(300))) + m.maybe("COUNT %d", 1+m.IntN(9))
	kind, stamp := m.aggregator(), ""
	if kind != "twa" {
		text += m.maybe("FILTER_BY_VALUE 0 200") + m.maybe("%s", m.maybe("FILTER_BY_TS %d %d %d", m.past(), m.now, m.past()))
		stamp = m.maybe("BUCKETTIMESTAMP %s", moduletest.Pick(m.Rand, "-", "mid", "end"))
	}
	if m.IntN(4) == 0 {
		return text
	}
	return text + m.maybe("ALIGN %s", moduletest.Pick(m.Rand, "start", "+", "3", "5000")) +
		fmt.Sprint(" AGGREGATION ", kind, " ", moduletest.Pick(m.Rand, 1, 7, 20, 500)) + stamp
}

func (m *seriesMaker) write(key string) []string {
	switch m.IntN(8) {
	case 0:
		return seriesLine("TS.%s %s %v TIMESTAMP %d", moduletest.Pick(m.Rand, "INCRBY", "DECRBY"), key, m.value(), m.time())
	case 1, 2:
		args := []string{"TS.MADD"}
		for range 1 + m.IntN(60) {
			args = append(args, seriesLine("%s %d %v", key, m.time(), m.value())...)
		}
		return args
	}
	return seriesLine("TS.ADD %s %d %v%s", key, m.time(), m.value(), m.maybe("ON_DUPLICATE %s", m.policy()))
}

func (m *seriesMaker) labels() string {
	return "LABELS" + m.maybe("a 1") + m.maybe("a 2") + m.maybe("b x") + " c " + moduletest.Pick(m.Rand, "1", "2", "3")
}

func (m *seriesMaker) filter() string {
	return moduletest.Pick(m.Rand, "a=1", "a=(1,2)", "c=(1,2,3)", "c=(3,1)") + " " + moduletest.Pick(m.Rand, "", "", "b=", "b!=", "a!=2", "c!=(1,2)", "b=x")
}

func TestSeriesRanges(t *testing.T) {
	timeSeries.Stream(t, 12, func(p *moduletest.Pair, r moduletest.Rand) {
		m := &seriesMaker{r, 1000}
		retention := m.maybe("RETENTION 700")
		p.Do(seriesLine("TS.CREATE k%s%s%s%s", retention, m.maybe("UNCOMPRESSED"), m.maybe("IGNORE 2 50"), m.maybe("DUPLICATE_POLICY %s", m.policy()))...)
		for range 100 {
			p.Do(m.write("k")...)
			p.Do(strings.Fields(m.span(moduletest.Pick(r, "TS.RANGE k", "TS.REVRANGE k")))...)
			switch from := m.past(); r.IntN(20) {
			case 0:
				p.CrossRestore("k")
			case 1:
				p.Do("TS.INFO", "k")
				p.Do("TS.GET", "k")
			case 2:
				if retention == "" {
					p.Do(seriesLine("TS.DEL k %d %d", from, from+r.IntN(300))...)
				}
			}
		}
	})
}

func TestSeriesNumbers(t *testing.T) {
	timeSeries.Stream(t, 2, func(p *moduletest.Pair, r moduletest.Rand) {
		args, now := []string{"TS.MADD"}, 0
		for range 1500 {
			now += 1 + r.IntN(1<<r.IntN(40))
			args = append(args, seriesLine("k %d %s%de%d", now, moduletest.Pick(r, "", "-"), r.IntN(1<<r.IntN(60)), r.IntN(40)-25)...)
		}
		p.Do("TS.CREATE", "k")
		p.Do(args...)
		p.CrossRestore("k")
		peer, ours := p.Both("TS.RANGE", "k", "-", "+")
		for i, want := range peer.Elems {
			if testkit.Show(want) != testkit.Show(ours.Elems[i]) {
				p.T.Errorf("peer: %s, ours: %s", testkit.Show(want), testkit.Show(ours.Elems[i]))
			}
		}
	})
}

func TestSeriesCompaction(t *testing.T) {
	timeSeries.Stream(t, 16, func(p *moduletest.Pair, r moduletest.Rand) {
		m := &seriesMaker{r, 1000}
		p.Do("TS.CREATE", "k", "DUPLICATE_POLICY", "SUM")
		for _, key := range []string{"a", "b", "c"} {
			p.Do("TS.CREATE", key, "LABELS", "of", "k")
			p.Do(seriesLine("TS.CREATERULE k %s AGGREGATION %s %d%s", key, m.aggregator(), moduletest.Pick(r, 5, 30, 100), m.maybe("3"))...)
		}
		var times []int // late samples in buckets of their own are left to TestSeriesChains
		for range 60 {
			m.now += moduletest.Pick(r, 1, 2, 7, 40)
			times = append(times, moduletest.Pick(r, m.now, m.now, moduletest.Pick(r, append(times, m.now)...)))
			p.Do(seriesLine("TS.ADD k %d %v", times[len(times)-1], m.value())...)
			p.Do(seriesLine("TS.%s%s FILTER of=k", moduletest.Pick(r, "MGET", "MRANGE - +", "MREVRANGE - +"), m.maybe("LATEST"))...)
			if r.IntN(30) == 0 {
				p.Ours.MustDo("DEBUG", "RELOAD")
			}
		}
	})
}

func TestSeriesLabels(t *testing.T) {
	timeSeries.Stream(t, 8, func(p *moduletest.Pair, r moduletest.Rand) {
		m := &seriesMaker{r, 1000}
		key := func() string { return fmt.Sprint("k", r.IntN(12)) }
		for range 60 {
			p.Do(seriesLine("TS.ADD %s %d %v %s", key(), m.time(), m.value(), m.labels())...)
			p.Do(strings.Fields(moduletest.Pick(r, "DEL "+key(), "RENAMENX "+key()+" "+key(), "COPY "+key()+" "+key(), "TS.ALTER "+key()+" "+m.labels(), "PING"))...)
			shown := moduletest.Pick(r, "", "WITHLABELS", "SELECTED_LABELS C b __source__")
			p.Do(seriesLine("TS.%s %s", moduletest.Pick(r, "QUERYINDEX", "MGET "+shown+" FILTER"), m.filter())...)
			p.Do(seriesLine("%s %s FILTER %s%s", m.span(moduletest.Pick(r, "TS.MRANGE", "TS.MREVRANGE")), shown, m.filter(),
				m.maybe("GROUPBY %s REDUCE %s", moduletest.Pick(r, "a", "c"), moduletest.Pick(r, "avg", "sum", "min", "max", "range", "count", "var.s")))...)
		}
	})
}

// TestSeriesEmptyBuckets: EMPTY closes all gaps, and both directions give the same rows.
func TestSeriesEmptyBuckets(t *testing.T) {
	c, m := testkit.StartSigrun(t).Dial(t), &seriesMaker{moduletest.NewRand(1), 1000}
	for range 200 {
		c.Do(seriesLine("TS.ADD k %d %v", m.time(), m.value())...)
		query := fmt.Sprintf("k %d %d AGGREGATION %s,twa 7 EMPTY", m.past(), m.past()+30, m.reducer())
		want, got := c.MustDo(seriesLine("TS.RANGE %s", query)...), c.MustDo(seriesLine("TS.REVRANGE %s", query)...)
		for i := 1; i < len(want.Elems); i++ {
			if want.Elems[i].Elems[0].Int() != want.Elems[i-1].Elems[0].Int()+7 {
				t.Fatalf("%s: a gap in %s", query, testkit.Show(want))
			}
		}
		slices.Reverse(got.Elems)
		if !sameButRounding(want, got) {
			t.Fatalf("%s\nforwards:  %s\nbackwards: %s", query, testkit.Show(want), testkit.Show(got))
		}
	}
}
