package tscmd

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"maps"
	"slices"

	"sigrun/internal/command"
	"sigrun/internal/module/timeseries"
	"sigrun/internal/module/timeseries/series"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/budget"
)

const (
	errMatcher      = tsErr + "failed parsing labels"
	errNoMatcher    = tsErr + "please provide at least one matcher"
	errSubtype      = tsErr + "unknown subtype, must be one of LABELS|VALUES"
	errNotFilter    = tsErr + "unknown argument, expected FILTER"
	errNoExpression = tsErr + "FILTER given with no filter expressions"
)

// matcher is one expression about a label: l=v, l=(v,w), l!= and their opposites l!=v, l!=(v,w), l=.
type matcher struct {
	name     []byte
	values   [][]byte // sorted
	anyValue bool
	negated  bool
}

func parseMatcher(b []byte) (m matcher, ok bool) {
	name, text, ok := bytes.Cut(b, []byte("="))
	m.name, m.negated = bytes.CutSuffix(name, []byte("!"))
	text = bytes.TrimLeft(text, "=")
	switch {
	case len(text) == 0:
		m.anyValue, m.negated = true, !m.negated
	case text[0] != '(':
		m.values = [][]byte{text}
	case text[len(text)-1] != ')' || bytes.Contains(text, []byte(",,")):
		return m, false
	case len(text) > 2:
		m.values = bytes.Split(text[1:len(text)-1], []byte(","))
		slices.SortFunc(m.values, bytes.Compare)
		m.values, ok = slices.CompactFunc(m.values, bytes.Equal), len(m.values[0]) > 0
	}
	return m, ok && len(m.name) > 0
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

// filter selects series by their labels. The zero value selects all that have a label.
type filter struct {
	matchers []matcher
	clauses  [][]uint64 // the tags of the matchers that the index can answer
}

func parseFilter(w words) (f filter, err error) {
	for _, word := range w {
		m, ok := parseMatcher(word)
		if !ok {
			return f, errMatcher
		}
		f.matchers = append(f.matchers, m)
		if !m.negated && !m.anyValue {
			var tags []uint64
			for _, value := range m.values {
				tags = append(tags, timeseries.Tag(m.name, value))
			}
			f.clauses = append(f.clauses, tags)
		}
	}
	if f.clauses == nil {
		return f, errNoMatcher
	}
	return f, nil
}

// The work of matchers: a usual filter is free, however many series it has to look at.
const (
	labelBytesPerStep  = 16
	freeStepsPerSeries = 256
)

// matches returns false once the budget is spent.
func (f *filter) matches(labels series.Labels, b *budget.Budget) bool {
	b.Allow(freeStepsPerSeries)
	for i := range f.matchers {
		if !b.Work(2+len(labels)/labelBytesPerStep) || !f.matchers[i].matches(labels) {
			return false
		}
	}
	return true
}

// match is a series that a filter has selected.
type match struct {
	value.Object
	order uint64 // the first bytes of its key in which the matches differ
}

func (m match) series() named { return named{timeseries.Of(m.Object), keyspace.KeyOf(m.Rec.Key())} }

// sortByKey also removes repetitions. Most comparisons need not look at the keys.
func sortByKey(all []match) []match {
	if len(all) < 2 {
		return all
	}
	common := all[0].Rec.Key()
	for _, m := range all {
		key, n := m.Rec.Key(), 0
		for n < min(len(key), len(common)) && key[n] == common[n] {
			n++
		}
		common = common[:n]
	}
	for i := range all {
		var b [8]byte
		copy(b[:], all[i].Rec.Key()[len(common):])
		all[i].order = binary.BigEndian.Uint64(b[:])
	}
	slices.SortFunc(all, func(a, b match) int {
		if a.order != b.order {
			return cmp.Compare(a.order, b.order)
		}
		return bytes.Compare(a.Rec.Key(), b.Rec.Key())
	})
	return slices.Compact(all)
}

// with enters each shard and calls use with the matches that the user may read, in the order of
// their keys. denied says that there are others.
func (f *filter) with(c *command.Ctx, use func(found []match, denied bool) error) error {
	if !c.Tx.Locks.All() {
		c.Tx.Locks.LockEachShard()
		defer c.Tx.Unlock()
	}
	used := c.Tx.Used
	c.Tx.Used = nil // the keys are checked here
	defer func() { c.Tx.Used = used }()
	var found []match
	readsAll, denied := c.ReadsAllKeys(), false
	c.Tx.Tagged(f.clauses, func(o value.Object) {
		switch {
		case !f.matches(timeseries.Of(o).Labels(), c.Budget()):
		case readsAll || c.MayUseKey(o.Rec.Key(), false):
			if room, ok := budget.Grow(c.Budget(), found, 1); ok {
				found = append(room, match{Object: o})
			}
		default:
			denied = true
		}
	})
	if err := c.Budget().Err(); err != nil {
		return err
	}
	return use(sortByKey(found), denied)
}

// runQueryIndex answers TS.QUERYINDEX expression ...: the keys.
func runQueryIndex(c *command.Ctx) error {
	f, err := parseFilter(c.Argv[1:])
	if err != nil {
		return err
	}
	return f.with(c, func(found []match, _ bool) error {
		c.W.Set(len(found))
		for _, m := range found {
			if !c.ChargeReply(len(m.Rec.Key())) {
				break
			}
			c.W.Bulk(m.Rec.Key())
		}
		return c.Budget().Err()
	})
}

func parseQueryLabels(c *command.Ctx) (f filter, values bool, err error) {
	rest := words(c.Argv[2:])
	values = is(c.Arg(1), "values")
	switch {
	case !values && !is(c.Arg(1), "labels"):
		return f, false, errSubtype
	case values && len(rest) == 0:
		return f, false, command.ErrArity(c.Spec)
	case values:
		rest = rest[1:]
	}
	switch {
	case len(rest) == 0:
	case !is(rest[0], "filter"):
		err = errNotFilter
	case len(rest) == 1:
		err = errNoExpression
	default:
		f, err = parseFilter(rest[1:])
	}
	return f, values, err
}

// runQueryLabels answers TS.QUERYLABELS (LABELS | VALUES label) [FILTER expression ...].
func runQueryLabels(c *command.Ctx) error {
	f, values, err := parseQueryLabels(c)
	if err != nil {
		return err
	}
	return f.with(c, func(found []match, _ bool) error {
		texts := map[string]bool{}
		note := func(text []byte) {
			const overhead = 64                                                // in the map and the sorted list
			if !texts[string(text)] && c.Budget().Take(overhead+2*len(text)) { // once more for the reply
				texts[string(text)] = true
			}
		}
		for _, m := range found {
			for name, value := range timeseries.Of(m.Object).Labels().All {
				if !values {
					note(name)
				} else if bytes.Equal(name, c.Arg(2)) {
					note(value)
				}
			}
		}
		if err := c.Budget().Err(); err != nil {
			return err
		}
		c.W.Set(len(texts))
		for _, text := range slices.Sorted(maps.Keys(texts)) {
			c.W.BulkString(text)
		}
		return nil
	})
}
