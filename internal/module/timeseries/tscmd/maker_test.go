package tscmd_test

import (
	"fmt"
	"strings"

	"sigrun/internal/testkit/moduletest"
)

// words formats a command line and splits it.
func words(format string, args ...any) []string { return strings.Fields(fmt.Sprintf(format, args...)) }

const firstTime = 1000

// maker makes random commands about the times from firstTime to now.
type maker struct {
	moduletest.Rand
	now int
}

func newMaker(r moduletest.Rand) *maker { return &maker{r, firstTime} }

func (m *maker) pick(choices ...string) string { return moduletest.Pick(m.Rand, choices...) }

// maybe returns an option after a blank in one of three calls, and otherwise nothing.
func (m *maker) maybe(format string, args ...any) string {
	return m.pick("", "", " "+fmt.Sprintf(format, args...))
}

func (m *maker) past() int { return firstTime + m.IntN(m.now-firstTime+1) }

// time returns a timestamp for a new sample. Most calls advance m.now.
func (m *maker) time() int {
	if m.IntN(5) == 0 {
		return m.past()
	}
	m.now += moduletest.Pick(m.Rand, 0, 1, 2, 2, 2, 7, 40)
	return m.now
}

// value has few binary digits, so that no variance rounds to less than 0.
func (m *maker) value() float64 { return float64(m.IntN(4000)-1000) / 8 }

func (m *maker) policy() string { return m.pick("block", "FIRST", "last", "min", "max", "sum") }

func (m *maker) reducer() string {
	return m.pick("avg", "SUM", "min", "max", "range", "count", "std.p", "std.s", "var.p", "var.s")
}

func (m *maker) aggregator() string {
	return m.pick(m.reducer(), m.reducer(), m.reducer(), "first", "last", "twa")
}

// rangeOptions returns the times and the options of the command name, which is TS.RANGE or a relative.
func (m *maker) rangeOptions(name string) string {
	start := m.past()
	from := m.pick("-", fmt.Sprint(start), fmt.Sprint(start))
	to := m.pick("+", fmt.Sprint(start+m.IntN(300)))
	text := from + " " + to + m.maybe("COUNT %d", 1+m.IntN(9))

	kind := m.aggregator()
	if (kind == "first" || kind == "last") && strings.Contains(name, "REV") { // the peer swaps them
		kind = "max"
	}
	var stamp string
	if kind != "twa" {
		text += m.maybe("FILTER_BY_VALUE 0 200")
		text += m.maybe("%s", m.maybe("FILTER_BY_TS %d %d %d", m.past(), m.now, m.past()))
		stamp = m.maybe("BUCKETTIMESTAMP %s", m.pick("-", "mid", "end"))
	}
	if m.IntN(4) == 0 {
		return text
	}
	text += m.maybe("ALIGN %s", m.pick("start", "+", "3", "5000"))
	return text + " AGGREGATION " + kind + " " + m.pick("1", "7", "20", "500") + stamp
}

func (m *maker) write(key string) []string {
	switch m.IntN(8) {
	case 0:
		return words("TS.%s %s %v TIMESTAMP %d", m.pick("INCRBY", "DECRBY"), key, m.value(), m.time())
	case 1, 2:
		args := []string{"TS.MADD"}
		for range 1 + m.IntN(60) {
			args = append(args, words("%s %d %v", key, m.time(), m.value())...)
		}
		return args
	}
	return words("TS.ADD %s %d %v%s", key, m.time(), m.value(), m.maybe("ON_DUPLICATE %s", m.policy()))
}

func (m *maker) labels() string {
	return "LABELS" + m.maybe("a 1") + m.maybe("a 2") + m.maybe("b x") + " c " + m.pick("1", "2", "3")
}

func (m *maker) filter() string {
	required := m.pick("a=1", "a=(1,2)", "c=(1,2,3)", "c=(3,1)")
	return required + " " + m.pick("", "", "b=", "b!=", "a!=2", "c!=(1,2)", "b=x")
}

func (m *maker) shownLabels() string {
	return m.pick("", "WITHLABELS", "SELECTED_LABELS C b __source__")
}

func (m *maker) newestByLabels() []string {
	return words("TS.MGET %s FILTER %s", m.shownLabels(), m.filter())
}

func (m *maker) rangeByLabels() []string {
	name := m.pick("TS.MRANGE", "TS.MREVRANGE")
	reducer := m.pick("avg", "sum", "min", "max", "range", "count", "var.s")
	groups := m.maybe("GROUPBY %s REDUCE %s", m.pick("a", "c"), reducer)
	return words("%s %s %s FILTER %s%s", name, m.rangeOptions(name), m.shownLabels(), m.filter(), groups)
}
