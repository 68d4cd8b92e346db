package searcher

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/base/clock"
	"sigrun/internal/memory/budget"
	"sigrun/internal/module/search/collector"
	"sigrun/internal/module/search/query"
	"sigrun/internal/module/search/schema"
	"sigrun/internal/testkit"
)

// ranked is a result.
type ranked struct {
	id    uint64
	score float64
}

func best(all []ranked, n int) []ranked {
	slices.SortFunc(all, func(a, b ranked) int {
		return cmp.Or(cmp.Compare(b.score, a.score), cmp.Compare(a.id, b.id))
	})
	return all[:min(n, len(all))]
}

// The documents of these tests expire before or after now, or never.
const now = 1000

func pick[T any](m *model, from ...T) T { return from[m.intN(len(from))] }

// prose returns words, some of which share a stem.
func (m *model) prose(n int) []string {
	words := make([]string, n)
	for i := range words {
		words[i] = pick(m, m.word(), m.word(), m.word(), pick(m, "walk", "walks", "walking", "talked"))
	}
	return words
}

// write stores a document. A few are too long for a norm, have a score of their own, or expire.
func (m *model) write(k int) {
	d := record{t: m.prose(m.intN(12)), u: m.prose(1), tag: pick(m, "", m.word()), n: m.intN(100)}
	switch m.intN(100) {
	case 0:
		d.t = m.prose(200 + m.intN(1000))
	case 1, 2, 3:
		if k < modelKeys/2 { // so that some windows have only default scores
			d.score = pick(m, "0", "0.3", "7", "-2")
		}
	case 4, 5, 6:
		d.expiry = pick[clock.UnixMilli](m, now-1, now, now+1)
	}
	m.docs[k] = d
	m.put(k)
}

// churn replaces and deletes documents, and changes the expiry of others, which keep their ids.
func (m *model) churn(changes, keys int) {
	for range changes {
		k := m.intN(keys)
		d, exists := m.docs[k]
		switch m.intN(4) {
		case 0:
			m.remove(k)
		case 1:
			if exists {
				d.expiry = pick[clock.UnixMilli](m, 0, 0, 0, now-1)
				m.docs[k] = d
				m.put(k)
			}
		default:
			m.write(k)
		}
	}
}

// weighted returns a random query with weights, stems, wide unions and long intersections.
func (m *model) weighted(depth int) string {
	if depth == 0 {
		leaf, _ := m.clause(0)
		word := m.prose(1)[0]
		return pick(m, leaf, word, word, "@t:"+word, "w0", "wa*", "*1", "@g:{"+m.word()+"}")
	}
	operator := pick(m, "|", "|", " ", " ", " -", " ~")
	clauses := make([]string, pick(m, 2, 2, 3, 4))
	if operator == "|" && m.intN(4) == 0 {
		clauses = make([]string, maxLinearChildren+3)
	}
	for i := range clauses {
		clauses[i] = "(" + m.weighted(m.intN(depth)) + ")"
		if m.intN(6) == 0 {
			clauses[i] = fmt.Sprintf("(%s=>{$weight:%s})", clauses[i], pick(m, "0.1", "0.7", "3.3", "0", "inf"))
		}
	}
	return strings.Join(clauses, operator)
}

func (m *model) options(scorer Scorer) Options {
	return Options{
		Index:         &m.snapshot,
		Time:          new(budget.Budget),
		Arena:         new(Arena),
		Now:           now,
		Fields:        schema.AllFields,
		Slop:          query.AnySlop,
		MaxExpansions: 1e4,
		Scorer:        scorer,
		TanhFactor:    4,
	}
}

func (m *model) match(text string, o Options) *Matches {
	q, err := query.Parse(text, m.index.Schema(), &query.Options{Dialect: 2}, nil)
	testkit.NoError(m, err)
	found, err := Run(q, &o)
	testkit.NoError(m, err)
	return found
}

func collect(found *Matches, n int) (total int, results []ranked) {
	top := collector.NewTopN(n, collector.Order{}, nil)
	total = found.Collect(&top)
	for _, h := range top.Sorted() {
		results = append(results, ranked{h.ID, -h.Key.Number})
	}
	return total, results
}

// checkCollect compares Collect with scoring each match by the tree, and reports whether it has used a window.
func (m *model) checkCollect(text string, o Options) (windowed bool) {
	var all []ranked
	for found := m.match(text, o); found.Next(); {
		all = append(all, ranked{found.ID(), found.Score()})
	}
	if count := m.match(text, o).Collect(nil); count != len(all) {
		m.Fatalf("%s: counts %d matches, want %d", text, count, len(all))
	}

	n, found := pick(m, 1, 10, 10, 40, len(all)+1), m.match(text, o)
	total, got := collect(found, n)
	if want := best(all, n); total != len(all) || !slices.Equal(got, want) {
		m.Fatalf("%s with %s: %d of %d matches, and the best are\n%v, want\n%v",
			text, scorerNames[o.Scorer], total, len(all), got, want)
	}
	for _, r := range got[:min(len(got), 10)] {
		found.Revisit(r.id, true)
		if found.Score() != r.score {
			m.Fatalf("%s: the score %v has become %v", text, r.score, found.Score())
		}
	}
	return found.root != nil && found.root.listed > 0
}

func FuzzCollect(f *testing.F) {
	for seed := range uint64(testkit.Cases(1, 6)) {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, seed uint64) {
		const rounds = 300
		m, windowed := newModel(t, seed), 0
		m.churn(modelKeys, modelKeys)
		for round := range rounds {
			m.churn(5, modelKeys)
			o := m.options(Scorer(round % len(scorerNames)))
			if m.intN(8) == 0 {
				o.Hidden = func(key []byte) bool { return key[0] == '1' }
			}
			m.snapshot.Open(m.index)
			if m.checkCollect(m.weighted(m.intN(3)), o) {
				windowed++
			}
			m.snapshot.Close()
		}
		if windowed < rounds/4 {
			t.Errorf("%d queries used a window, want at least %d", windowed, rounds/4)
		}
	})
}

// The ids lie in two dense runs, so windows grow wide in the gaps and overflow behind them.
func TestCollectInManyWindows(t *testing.T) {
	const keys = 5000
	m := newModel(t, 1)
	m.index.Stats.LastID += 1 << 22
	for k := modelKeys; k < keys; k++ {
		m.write(k)
	}
	m.churn(keys/20, keys)
	m.snapshot.Open(m.index)
	defer m.snapshot.Close()
	testkit.NoError(t, m.index.Check())

	const dense = "w0|w1|walking|w2|talked"
	for _, text := range []string{dense, "w*", "(" + dense + ") (w*|walks)", "w2 (w1*|w0) -w3 @n:[5 95]", "w0"} {
		for _, scorer := range []Scorer{TFIDF, BM25Std} {
			if !m.checkCollect(text, m.options(scorer)) {
				t.Errorf("%s has used no window", text)
			}
		}
	}

	m.checkTimeouts(dense, TFIDF)
	m.checkTimeouts("(w0|w1) w*", BM25Std)
}

// checkTimeouts times a query out at ever later points. The partial results must be correct.
func (m *model) checkTimeouts(text string, scorer Scorer) {
	scores := map[uint64]float64{}
	for found := m.match(text, m.options(scorer)); found.Next(); {
		scores[found.ID()] = found.Score()
	}
	isWrong := func(r ranked) bool {
		score, matches := scores[r.id]
		return !matches || score != r.score
	}
	for checks, late := 0, true; late; checks++ {
		o, left := m.options(scorer), checks
		found := m.match(text, o)
		o.Time.SetDeadline(func() bool {
			left--
			return left < 0
		})
		total, got := collect(found, 10)
		late = o.Time.Spent()
		if slices.ContainsFunc(got, isWrong) || total > len(scores) || !late && checks == 0 {
			m.Fatalf("after %d looks at the clock: %d matches, and the best are %v", checks, total, got)
		}
	}
}

// Writers run whenever the query checks the clock, and it must still see its snapshot.
func TestCollectWhileTheIndexChanges(t *testing.T) {
	const keys = 2500
	m := newModel(t, 1)
	for k := range keys {
		m.write(k)
	}
	for _, text := range []string{"w0|w1|walking|w2|talked", "w*", "(w0|w1) (w2|walks|w3) -w4"} {
		for _, scorer := range []Scorer{TFIDF, BM25Std} {
			m.snapshot.Open(m.index)
			o, pauses := m.options(scorer), 0
			wantTotal, want := collect(m.match(text, o), keys)
			found := m.match(text, o)
			o.Time.SetDeadline(func() bool {
				pauses++
				m.snapshot.Pause()
				m.churn(max(100-10*pauses, 1), keys)
				testkit.NoError(t, m.snapshot.Resume())
				return false
			})
			total, got := collect(found, keys)
			testkit.NoError(t, m.index.Check())
			m.snapshot.Close()
			if pauses == 0 || total != wantTotal || !slices.Equal(got, want) {
				t.Fatalf("%s: other results after %d pauses; %d matches, want %d", text, pauses, total, wantTotal)
			}
		}
	}
}

// naiveBM25 scores a document from its words alone. Only the number of documents with a word comes from the index,
// because it includes those that have not been swept yet.
func (m *model) naiveBM25(d record, asked []string, averageLength float64) (score float64, matches bool) {
	words := slices.Concat(d.t, d.u)
	for _, word := range asked {
		f := float64(strings.Count(" "+strings.Join(words, "  ")+" ", " "+word+" "))
		if f == 0 {
			continue
		}
		n := min(m.index.Terms.Find(m.index.Heap, []byte(word)).Len(), len(m.docs))
		idf := math.Log(1 + (float64(len(m.docs)-n)+0.5)/(float64(n)+0.5))
		score += idf * f * k1PlusOne / (f + float64(k1*(0.25+0.75*float64(len(words))/averageLength)))
		matches = true
	}
	own, _ := strconv.ParseFloat(cmp.Or(d.score, "1"), 32)
	return own * score, matches
}

func TestCollectAgreesWithTheFormula(t *testing.T) {
	m := newModel(t, 1)
	for range 20 {
		m.churn(100, modelKeys)
		m.snapshot.Open(m.index)
		length := 0
		for d := range maps.Values(m.docs) {
			length += len(d.t) + len(d.u)
		}
		asked := []string{m.word(), m.word(), m.word(), m.word()}
		var all []ranked
		for k, d := range m.docs {
			score, matches := m.naiveBM25(d, asked, float64(length)/float64(len(m.docs)))
			if matches && d.expiry != now-1 {
				all = append(all, ranked{m.index.Docs.ByKey(fmt.Append(nil, k)).ID(), score})
			}
		}
		total, got := collect(m.match(strings.Join(asked, "|"), m.options(BM25Std)), 30)
		m.snapshot.Close()
		if want := best(all, 30); total != len(all) || !slices.Equal(got, want) {
			t.Fatalf("%v: %d of %d matches, and the best are\n%v, want\n%v", asked, total, len(all), got, want)
		}
	}
}
