package tscmd

import (
	"bytes"
	"slices"

	"sigrun/internal/memory/budget"
	"sigrun/internal/module/timeseries"
	"sigrun/internal/module/timeseries/series"
)

const (
	errMatcher   = tsErr + "failed parsing labels"
	errNoMatcher = tsErr + "please provide at least one matcher"
)

// matcher is one expression about a label. Each form has an opposite:
//
//	l=v      l!=v      the label has this value
//	l=(v,w)  l!=(v,w)  it has one of these
//	l!=      l=        it has any value
type matcher struct {
	name     []byte
	values   [][]byte // sorted
	anyValue bool
	negated  bool
}

func parseMatcher(expression []byte) (m matcher, ok bool) {
	name, text, found := bytes.Cut(expression, []byte("="))
	m.name, m.negated = bytes.CutSuffix(name, []byte("!"))
	if !found || len(m.name) == 0 {
		return m, false
	}

	text = bytes.TrimLeft(text, "=")
	switch {
	case len(text) == 0:
		m.anyValue = true
		m.negated = !m.negated
	case text[0] == '(':
		m.values, ok = parseValueList(text)
		return m, ok
	default:
		m.values = [][]byte{text}
	}
	return m, true
}

// parseValueList reads (v,w,…), and returns the different values in order. The list may be empty, but no value may.
func parseValueList(text []byte) (values [][]byte, ok bool) {
	inner, closed := bytes.CutSuffix(text[1:], []byte(")"))
	if !closed || len(inner) == 0 {
		return nil, closed
	}
	if bytes.Contains(inner, []byte(",,")) { // before the split, which takes 24 bytes for each comma
		return nil, false
	}
	values = bytes.Split(inner, []byte(","))
	slices.SortFunc(values, bytes.Compare)
	return slices.CompactFunc(values, bytes.Equal), len(values[0]) > 0
}

func (m *matcher) matches(labels series.Labels) bool {
	for name, value := range labels.All {
		if bytes.Equal(name, m.name) {
			if _, listed := slices.BinarySearchFunc(m.values, value, bytes.Compare); listed || m.anyValue {
				return !m.negated
			}
		}
	}
	return m.negated
}

// filter selects the series for which all its matchers hold. The zero value selects all that have a label.
type filter struct {
	matchers []matcher
	clauses  [][]uint64 // for the keyspace's index: the tags of each matcher that asks for certain values
}

// parseFilter needs at least one expression that asks for certain values.
func parseFilter(expressions [][]byte) (f filter, err error) {
	for _, expression := range expressions {
		m, ok := parseMatcher(expression)
		if !ok {
			return f, errMatcher
		}
		f.matchers = append(f.matchers, m)
		if !m.negated && !m.anyValue {
			f.clauses = append(f.clauses, m.tags())
		}
	}
	if f.clauses == nil {
		return f, errNoMatcher
	}
	return f, nil
}

func (m *matcher) tags() (tags []uint64) {
	for _, value := range m.values {
		tags = append(tags, timeseries.Tag(m.name, value))
	}
	return tags
}

// The work of matchers. A usual filter is free, however many series it has to look at.
const (
	stepsPerMatcher    = 2
	labelBytesPerStep  = 16
	freeStepsPerSeries = 256
)

func stepsToMatch(labels series.Labels) int { return stepsPerMatcher + len(labels)/labelBytesPerStep }

// steps returns the maximum budget cost of matching f against labels.
func (f *filter) steps(labels series.Labels) int { return len(f.matchers) * stepsToMatch(labels) }

// matches returns false once the budget is spent.
func (f *filter) matches(labels series.Labels, b *budget.Budget) bool {
	b.Allow(freeStepsPerSeries)
	steps := stepsToMatch(labels)
	for i := range f.matchers {
		if !b.Work(steps) || !f.matchers[i].matches(labels) {
			return false
		}
	}
	return true
}
