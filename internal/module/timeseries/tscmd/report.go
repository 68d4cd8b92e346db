package tscmd

import (
	"bytes"
	"slices"
	"strings"

	"sigrun/internal/command"
	"sigrun/internal/module/timeseries/series"
	"sigrun/internal/net/resp"
)

// report writes the reply to a selection from the results for its series.
type report struct {
	asked       *selection
	c           *command.Ctx
	w           *resp.Writer
	mark        int // where the reply starts
	entries     int
	aggregators []string // names of the requested aggregators
	group       *group   // the group being filled, or nil
}

// group is the series that have the same value of the label of GROUPBY.
type group struct {
	*series.Reduction
	value   []byte   // the shared value of the GROUPBY label
	sources []string // keys of the series in the group
}

func newReport(c *command.Ctx, s *selection) *report {
	r := &report{asked: s, c: c, w: c.W, mark: c.W.Mark()}
	for _, kind := range slices.Concat(s.kinds...) {
		r.aggregators = append(r.aggregators, kind.String())
	}
	return r
}

// add takes the series in the order of their groups and keys. It keeps neither the labels nor the table, which it
// may change.
func (r *report) add(key string, labels series.Labels, t *table) {
	switch {
	case r.asked.grouped():
		r.addToGroup(key, labels.Get(r.asked.groupBy), t.samples)
	case r.asked.newestOnly:
		r.beginEntry([]byte(key), labels, 0)
		writeNewest(r.w, t.samples)
	default:
		r.beginEntry([]byte(key), labels, 1)
		writeList(r.w, "aggregators", r.aggregators...)
		r.asked.writeRows(r.c, t)
	}
}

// addToGroup ignores a series that lacks the label, and so has a nil value.
func (r *report) addToGroup(key string, value []byte, samples []series.Sample) {
	if value == nil {
		return
	}
	if r.group == nil || !bytes.Equal(r.group.value, value) {
		r.endGroup()
		reduction := series.NewReduction(r.asked.reducer, r.c.Budget())
		r.group = &group{Reduction: reduction, value: bytes.Clone(value)}
	}
	r.group.sources = append(r.group.sources, key)
	if r.asked.Reverse { // a reduction is fastest with rising times
		slices.Reverse(samples)
	}
	for batch := range slices.Chunk(samples, batchSize) {
		r.group.Add(batch)
		if !r.asked.Pacer(len(batch)) {
			return
		}
	}
}

// beginEntry writes the name and the labels of an entry. lists is the number of lists that the caller writes before the
// samples in RESP3.
func (r *report) beginEntry(name []byte, labels series.Labels, lists int) {
	r.entries++
	beginEntry(r.w, name, 2, lists)
	if r.asked.allLabels {
		writeLabels(r.w, labels)
		return
	}
	beginEntries(r.w, len(r.asked.someLabels))
	for _, wanted := range r.asked.someLabels {
		name, value := findLabel(labels, wanted)
		writeLabel(r.w, name, value)
	}
}

// findLabel ignores case, and returns the name as the series spells it. A missing label has a nil value.
func findLabel(labels series.Labels, wanted []byte) (name, value []byte) {
	for name, value := range labels.All {
		if bytes.EqualFold(name, wanted) {
			return name, value
		}
	}
	return wanted, nil
}

// endGroup writes the group that is being filled, if there is one.
func (r *report) endGroup() {
	s, g := r.asked, r.group
	if g == nil {
		return
	}
	defer g.Release()

	labels := series.Labels{}.With(s.groupBy, g.value)
	if !r.w.Proto3 || !s.allLabels { // RESP3 has lists for these two, and WITHLABELS does not repeat them
		labels = labels.With([]byte("__reducer__"), []byte(s.reducer.String()))
		labels = labels.With([]byte("__source__"), []byte(strings.Join(g.sources, ",")))
	}
	name := slices.Concat(s.groupBy, []byte("="), g.value)
	r.beginEntry(name, labels, 2)
	writeList(r.w, "reducers", s.reducer.String())
	writeList(r.w, "sources", g.sources...)

	samples := g.Samples()
	if s.Reverse {
		slices.Reverse(samples)
	}
	writeSamples(r.c, samples[:min(len(samples), s.Count)], s.Pacer)
}

func (r *report) finish() error {
	r.endGroup()
	endEntries(r.w, r.mark, r.entries)
	return r.asked.pacer.err()
}

// runByLabels answers TS.MGET, TS.MRANGE and TS.MREVRANGE.
func runByLabels(c *command.Ctx) error {
	s, err := parseSelection(c)
	if err != nil {
		return err
	}
	r := newReport(c, s)
	if err := s.each(r.add); err != nil {
		return err
	}
	return r.finish()
}
