package aggregate

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"testing"

	"sigrun/internal/base/rng"
	"sigrun/internal/command"
	"sigrun/internal/module/search/expr"
	"sigrun/internal/testkit"
)

// record is a row of the model: its values by name.
type record map[string]expr.Value

// records is a source of documents. Its properties come along with each, and the other values are fields.
type records struct {
	counter
	all        []record
	properties []string
}

func (s *records) Properties() []string { return s.properties }

func (s *records) Next(values []expr.Value) (uint64, bool) {
	if int(s.last) == len(s.all) {
		return 0, false
	}
	for i, name := range s.properties {
		values[i] = s.all[s.last][name]
	}
	s.last++
	return s.last - 1, true
}

func (s *records) Reader(path string, _ bool) func(uint64) expr.Value {
	return func(doc uint64) expr.Value { return s.all[doc][path] }
}

func parsePlan(t *testing.T, steps string) *Plan {
	plan := &Plan{Limits: Limits{math.MaxInt, math.MaxInt, math.MaxInt}, WithCount: true}
	a := command.NewArgs(bytes.Fields([]byte(steps)))
	for a.More() && plan.ParseStep(a) {
	}
	testkit.NoError(t, a.Err())
	plan.Finish(math.MaxInt)
	return plan
}

// results runs a plan to its end. total is Pipeline.Total after the first row.
func results(t *testing.T, plan *Plan, source Source, dropped int) (rows []record, total int) {
	p, err := plan.Start(source)
	testkit.NoError(t, err)
	p.AddDropped(dropped)
	fields, more := p.Next()
	for total = p.Total(); more; fields, more = p.Next() {
		r := record{}
		for _, f := range fields {
			r[f.Name] = f.Value
		}
		rows = append(rows, r)
	}
	testkit.NoError(t, p.Err())
	return rows, total
}

// clusterResults runs a plan to its end, with the documents spread over three cluster shards.
func clusterResults(t *testing.T, plan *Plan, all []record) (rows []record, total int) {
	head, tail := plan.Split()
	var sent records
	dropped := 0
	for part := range slices.Chunk(all, len(all)/3+1) {
		if head != nil {
			groups, _ := results(t, head, &records{all: part}, 0)
			sent.all = append(sent.all, groups...)
			continue
		}
		docs, n, limited, err := plan.Candidates(&records{all: part})
		testkit.NoError(t, err)
		dropped += n
		for i, r := range part {
			if !limited || slices.Contains(docs, uint64(i)) {
				sent.all = append(sent.all, r)
			}
		}
	}
	if head != nil {
		p, _ := head.Start(new(records))
		sent.properties = p.Columns()
	}
	return results(t, cmp.Or(tail, plan), &sent, dropped)
}

func (r record) number(name string) float64 {
	x, _ := r[name].Float()
	return x
}

// model evaluates steps naively, and writes them down. Its rows have the numbers a and b, and some have c.
type model struct {
	*rng.Source
	steps    string
	rows     []record
	total    int
	arranged bool // there was a SORTBY or LIMIT since the last GROUPBY
}

func (m *model) pick(n int) int { return int(m.Uint64n(uint64(n))) }

func (m *model) filter() {
	bound := float64(m.pick(6))
	m.steps += fmt.Sprintf(" FILTER @a!=%v&&(!exists(@c)||@c<@b)", bound)
	m.total -= len(m.rows)
	m.rows = slices.DeleteFunc(m.rows, func(r record) bool {
		return r.number("a") == bound || r["c"].Kind() != expr.KindMissing && !(r.number("c") < r.number("b"))
	})
	m.total += len(m.rows)
}

func (m *model) apply() {
	m.steps += " APPLY (@a+@b)%5 AS a"
	for _, r := range m.rows {
		r["a"] = expr.Number(math.Mod(r.number("a")+r.number("b"), 5))
	}
}

// arrange is a SORTBY, a LIMIT, or both.
func (m *model) arrange() {
	if m.arranged {
		return
	}
	m.arranged = true
	offset, count := 0, defaultRows
	form := m.pick(3)
	if form != 0 {
		m.steps += " SORTBY 4 @a DESC @b ASC"
		slices.SortStableFunc(m.rows, func(x, y record) int {
			return cmp.Or(cmp.Compare(y.number("a"), x.number("a")), cmp.Compare(x.number("b"), y.number("b")))
		})
	}
	if form != 1 {
		offset, count = m.pick(4), 1+m.pick(25)
		m.steps += fmt.Sprint(" LIMIT ", offset, " ", count)
	}
	m.rows = m.rows[min(offset, len(m.rows)):min(offset+count, len(m.rows))]
}

func (m *model) group() {
	reducer := []string{"SUM", "MAX", "COUNT_DISTINCT"}[m.pick(3)]
	m.steps += " GROUPBY 1 @a REDUCE COUNT 0 AS b REDUCE " + reducer + " 1 @c AS c"
	var groups []record
	values := map[float64][]float64{}
	for _, r := range m.rows {
		at := slices.IndexFunc(groups, func(g record) bool { return g.number("a") == r.number("a") })
		if at < 0 {
			at, groups = len(groups), append(groups, record{"a": r["a"]})
		}
		groups[at]["b"] = expr.Number(groups[at].number("b") + 1)
		if c, ok := r["c"].Float(); ok {
			values[r.number("a")] = append(values[r.number("a")], c)
		}
	}
	for _, g := range groups {
		g["c"] = expr.Number(reduceNaively(reducer, values[g.number("a")]))
	}
	m.rows, m.total, m.arranged = groups, len(groups), false
}

func reduceNaively(reducer string, values []float64) (result float64) {
	switch {
	case reducer == "COUNT_DISTINCT":
		distinct := map[string]bool{}
		for _, x := range values {
			distinct[fmt.Sprint(x)] = true
		}
		return float64(len(distinct))
	case reducer == "MAX":
		return slices.Max(append(values, math.Inf(-1)))
	case len(values) == 0:
		return math.NaN()
	}
	for _, x := range values {
		result += x
	}
	return result
}

func showRecords(rows []record, total int) string {
	text := fmt.Sprint(total)
	for _, r := range rows {
		text += fmt.Sprintf(" (%s %s %s)", r["a"].Text(), r["b"].Text(), r["c"].Text())
	}
	return text
}

func TestPipelinesAgainstAModel(t *testing.T) {
	for seed := range testkit.Cases(300, 3000) {
		m := model{Source: rng.New(uint64(seed)), steps: "LOAD 3 @a @b @c"}
		docs := make([]record, m.pick(40))
		for i := range docs {
			docs[i] = record{"a": expr.Number(float64(m.pick(6))), "b": expr.Number(float64(m.pick(9)))}
			if m.pick(3) == 0 {
				docs[i]["c"] = expr.Number(float64(m.pick(9)))
			}
			m.rows = append(m.rows, maps.Clone(docs[i]))
		}
		m.total = len(docs)
		for range m.pick(6) {
			[]func(){m.filter, m.apply, m.arrange, m.group}[m.pick(4)]()
		}

		plan, want := parsePlan(t, m.steps), showRecords(m.rows, m.total)
		alone := showRecords(results(t, plan, &records{all: docs}, 0))
		merged := showRecords(clusterResults(t, plan, docs))
		if alone != want || merged != want {
			t.Fatalf("seed %d: %s\n  alone %s\ncluster %s\n   want %s", seed, m.steps, alone, merged, want)
		}
	}
}
