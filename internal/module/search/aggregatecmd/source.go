package aggregatecmd

import (
	"sigrun/internal/memory/budget"
	"sigrun/internal/module/search"
	"sigrun/internal/module/search/aggregate"
	"sigrun/internal/module/search/document"
	"sigrun/internal/module/search/expr"
	"sigrun/internal/module/search/index"
	"sigrun/internal/module/search/schema"
	"sigrun/internal/module/search/searcher"
)

// scoreProperty is the name of a row's score.
const scoreProperty = "__score"

// documents is the part of an aggregate.Source that reads fields.
type documents struct {
	view       *search.View
	properties []string
	find       func(doc uint64) index.Doc
	texts      expr.Arena
}

func (s *documents) valueOf(v *document.Value) expr.Value {
	switch v.Kind {
	case document.Missing:
		if v.Null {
			return expr.Null()
		}
		return expr.Value{}
	case document.Number:
		return expr.Number(v.Number)
	case document.JSON:
		text := string(v.Bytes)
		return expr.String(text).WithJSON(text)
	}
	return s.texts.String(v.Bytes)
}

// Properties implements aggregate.Source.
func (s *documents) Properties() []string { return s.properties }

// Pin implements aggregate.Source.
func (s *documents) Pin(uint64) string { return "" }

// Locate implements aggregate.Source.
func (s *documents) Locate(doc uint64, _ string) (uint64, bool) { return doc, true }

// Paused implements aggregate.Source.
func (s *documents) Paused() bool { return s.view.Paused() }

// Budget implements aggregate.Source.
func (s *documents) Budget() *budget.Budget { return s.view.Budget() }

// Expired implements aggregate.Source.
func (s *documents) Expired() bool { return s.view.Expired() }

// Field implements aggregate.Source.
func (s *documents) Field(name string) (known, sortable bool) {
	f := s.view.Index().Schema().Field(name)
	return f != nil, f != nil && f.Is(schema.Sortable)
}

// CheckPath implements aggregate.Source.
func (s *documents) CheckPath(path string) error {
	column := s.view.Column(path)
	return column.Err()
}

// Reader implements aggregate.Source. If a JSON path has several matches, expressions use the first.
func (s *documents) Reader(path string, original bool) func(uint64) expr.Value {
	first := s.view.Column(path)
	column := first
	column.Original = original
	field := s.view.Index().Schema().Field(path)
	inIndex, isHashText := s.view.InIndex(&column), s.view.IsHashText(&column)
	return func(doc uint64) expr.Value {
		d := s.find(doc)
		switch { // the usual cases avoid a document.Value, which is too large to stay in registers
		case !d.Exists():
			return expr.Value{}
		case inIndex && field.Type == schema.Numeric:
			if n := d.Numbers(field); n != nil {
				return expr.Number(n.At(0))
			}
		case inIndex:
			if text := d.Text(field); text != nil {
				return s.texts.String(text)
			}
		case isHashText:
			if text, ok := s.view.HashText(d, &column); ok {
				return s.texts.String(text)
			}
			return expr.Value{}
		}
		v := s.view.Value(d, &column)
		if v.Kind != document.JSON {
			return s.valueOf(&v)
		}
		all := string(v.Bytes)
		v = s.view.Value(d, &first)
		return s.valueOf(&v).OrNull().WithJSON(all)
	}
}

// Each implements aggregate.Source.
func (s *documents) Each(doc uint64, visit func(aggregate.Field)) {
	s.view.Each(s.find(doc), func(name []byte, v document.Value) {
		visit(aggregate.Field{Name: string(name), Value: s.valueOf(&v)})
	})
}

// matchSource is the documents of a running query, by their ids.
type matchSource struct {
	documents
	matches *searcher.Matches
	ahead   search.Lookahead // prefetches matches; used only if there are no properties
	values  []property       // one function for each name in properties
}

// property computes something about the current document.
type property func(m *searcher.Matches) expr.Value

// source returns the matches with the properties that q asks for.
func (q *aggregation) source(v *search.View, m *searcher.Matches) *matchSource {
	s := &matchSource{documents: documents{view: v}, matches: m, ahead: search.NewLookahead(m, v)}
	s.find = func(id uint64) index.Doc { return s.view.Index().Docs.ByID(id) }
	provide := func(wanted bool, name string, value property) {
		if wanted {
			s.properties = append(s.properties, name)
			s.values = append(s.values, value)
		}
	}
	for i, name := range m.DistanceNames {
		provide(true, name, distanceOf(i))
	}
	provide(q.addScores, scoreProperty, scoreOf)
	provide(q.plan.Terms, expr.Terms, termsOf)
	provide(q.format.scores, shownScore, scoreOf)
	provide(q.format.explanations, shownExplanation, func(m *searcher.Matches) expr.Value {
		return explainScore(m, s.Budget())
	})
	provide(q.format.payloads, shownPayload, payloadOf)
	return s
}

func distanceOf(i int) property {
	return func(m *searcher.Matches) (v expr.Value) {
		if d, ok := m.Distance(i); ok {
			v = expr.Number(d)
		}
		return v
	}
}

func scoreOf(m *searcher.Matches) expr.Value { return expr.Number(m.Score()) }

func termsOf(m *searcher.Matches) expr.Value {
	var terms []expr.Value
	for _, term := range m.Terms() {
		terms = append(terms, expr.String(term))
	}
	return expr.List(terms)
}

func payloadOf(m *searcher.Matches) (v expr.Value) {
	if payload := m.Doc().Payload(); payload != nil {
		v = expr.String(string(payload))
	}
	return v
}

// Next implements aggregate.Source.
func (s *matchSource) Next(values []expr.Value) (doc uint64, ok bool) {
	s.texts.Rewind()
	if len(s.properties) == 0 {
		return s.ahead.Next()
	}
	m := s.matches
	if !m.Next() {
		return 0, false
	}
	s.describe(values)
	return m.ID(), true
}

// describe stores the properties of the current document.
func (s *matchSource) describe(values []expr.Value) {
	for i, value := range s.values {
		values[i] = value(s.matches)
	}
}

// keyList is a list of keys with their properties. It can go on in a later view, where it
// skips the keys that have left the index.
type keyList struct {
	documents
	keys   []byte
	ends   []int // key i lies between ends[i] and ends[i+1]
	values []expr.Value
	bytes  int
	next   uint64
}

func newKeyList(v *search.View, properties []string) *keyList {
	s := &keyList{ends: []int{0}}
	s.documents = documents{view: v, properties: properties}
	s.find = func(i uint64) index.Doc { return s.view.Find(s.keys[s.ends[i]:s.ends[i+1]]) }
	return s
}

func (s *keyList) add(key []byte, values []expr.Value) {
	b := s.Budget()
	s.keys = append(budget.Reserve(b, s.keys, len(key)), key...)
	s.values = append(budget.Reserve(b, s.values, len(values)), values...)
	s.ends = budget.Append(b, s.ends, len(s.keys))
	const endBytes = 8
	size := endBytes + len(key) + expr.Size(values...)
	s.bytes += size
	b.Work(size / 16)
	b.Take(size) // if the budget refuses, the search stops
}

// Locate implements aggregate.Source.
func (s *keyList) Locate(doc uint64, _ string) (uint64, bool) { return doc, s.find(doc).Exists() }

// Next implements aggregate.Source.
func (s *keyList) Next(values []expr.Value) (doc uint64, ok bool) {
	width := len(s.properties)
	for int(s.next) < len(s.ends)-1 && !s.Expired() {
		doc = s.next
		s.next++
		if s.find(doc).Exists() {
			copy(values[:width], s.values[int(doc)*width:])
			return doc, true
		}
	}
	return 0, false
}
