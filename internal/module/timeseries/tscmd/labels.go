package tscmd

import (
	"bytes"
	"maps"
	"slices"

	"sigrun/internal/command"
	"sigrun/internal/module/timeseries/series"
)

// These commands look only at the labels of series, and at no samples. They leave out the series that the user may not
// read, whereas TS.MGET and TS.MRANGE fail if their filter matches one.

const (
	errSubtype      = tsErr + "unknown subtype, must be one of LABELS|VALUES"
	errNotFilter    = tsErr + "unknown argument, expected FILTER"
	errNoExpression = tsErr + "FILTER given with no filter expressions"
)

// runQueryIndex answers TS.QUERYINDEX expression ... with the keys.
func runQueryIndex(c *command.Ctx) error {
	f, err := parseFilter(c.Argv[1:])
	if err != nil {
		return err
	}
	r := newReader(newPacer(c), needs{filter: &f})
	defer r.close()
	found, _, err := r.findMatches(nil)
	if err != nil {
		return err
	}

	c.W.Set(len(found))
	for _, m := range found {
		if !c.ChargeReply(len(m.key)) || !r.spend(stepsPerValue) {
			break
		}
		c.W.BulkString(m.key)
	}
	return r.err()
}

// labelQuery is a TS.QUERYLABELS.
type labelQuery struct {
	filter filter
	values bool // list the values of label, instead of all label names
	label  []byte
}

func parseLabelQuery(c *command.Ctx) (q labelQuery, err error) {
	a := c.Args(1)
	switch {
	case a.Flag("labels"):
	case !a.Flag("values"):
		return q, errSubtype
	case !a.More():
		return q, command.ErrArity(c.Spec)
	default:
		q.values = true
		q.label = a.Next()
	}

	switch {
	case !a.More():
		return q, nil
	case !a.Flag("filter"):
		return q, errNotFilter
	case !a.More():
		return q, errNoExpression
	}
	q.filter, err = parseFilter(a.Rest())
	return q, err
}

// runQueryLabels answers TS.QUERYLABELS (LABELS | VALUES label) [FILTER expression ...].
func runQueryLabels(c *command.Ctx) error {
	q, err := parseLabelQuery(c)
	if err != nil {
		return err
	}
	r := newReader(newPacer(c), needs{filter: &q.filter})
	defer r.close()
	texts, err := q.collect(r)
	if err != nil {
		return err
	}

	c.W.Set(len(texts))
	for _, text := range slices.Sorted(maps.Keys(texts)) {
		if !r.spend(stepsPerValue) {
			break
		}
		c.W.BulkString(text)
	}
	return r.err()
}

// collect returns the names or values that q asks for.
func (q *labelQuery) collect(r *reader) (map[string]bool, error) {
	const overhead = 64 // bytes for a text in the map and in the sorted list
	texts := map[string]bool{}
	add := func(text []byte) {
		size := overhead + 2*len(text) // one copy in the map, and one in the reply
		if !texts[string(text)] && r.c.Budget().Take(size) {
			texts[string(text)] = true
		}
	}
	_, err := r.eachMatch(func(_ string, labels series.Labels) {
		for name, value := range labels.All {
			if !q.values {
				add(name)
			} else if bytes.Equal(name, q.label) {
				add(value)
			}
		}
	})
	return texts, err
}
