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
	asked         *selection
	c             *command.Ctx
	w             *resp.Writer
	mark, entries int
	aggregators   []string
	group         *group // the one that is being filled, or nil
}

type group struct {
	*series.Reduction
	value   []byte // of its label
	sources []string
}

func newReport(c *command.Ctx, s *selection) *report {
	r := &report{asked: s, c: c, w: c.W, mark: c.W.Mark()}
	for _, kind := range slices.Concat(s.kinds...) {
		r.aggregators = append(r.aggregators, kind.String())
	}
	return r
}

// add takes the series in the order of their groups and keys. It keeps none of its arguments.
func (r *report) add(key []byte, labels series.Labels, t *table) {
	switch {
	case r.asked.reducer != 0:
		r.addToGroup(key, labels.Get(r.asked.groupBy), t.samples)
	case r.asked.newestOnly:
		r.begin(key, labels, 0)
		writeNewest(r.w, t.samples)
	default:
		r.begin(key, labels, 1)
		writeList(r.w, "aggregators", r.aggregators...)
		r.asked.writeRows(r.c, t)
	}
}

func (r *report) addToGroup(key, value []byte, samples []series.Sample) {
	if value == nil {
		return
	}
	if r.group == nil || !bytes.Equal(r.group.value, value) {
		r.endGroup()
		r.group = &group{Reduction: series.NewReduction(r.asked.reducer, r.c.Budget()), value: bytes.Clone(value)}
	}
	r.group.sources = append(r.group.sources, string(key))
	r.group.Add(samples)
}

// begin writes an entry up to its labels. That many lists follow in RESP3, and then the samples.
func (r *report) begin(name []byte, labels series.Labels, lists int) {
	r.entries++
	beginEntry(r.w, name, 2, lists)
	if r.asked.allLabels {
		writeLabels(r.w, labels)
		return
	}
	beginEntries(r.w, len(r.asked.someLabels))
	for _, wanted := range r.asked.someLabels {
		var found []byte
		for name, value := range labels.All {
			if bytes.EqualFold(name, wanted) {
				wanted, found = name, value
				break
			}
		}
		writeLabel(r.w, wanted, found)
	}
}

// endGroup writes the group that is being filled, if there is one.
func (r *report) endGroup() {
	s, g := r.asked, r.group
	if g == nil {
		return
	}
	defer g.Release()
	labels := series.Labels{}.With(s.groupBy, g.value)
	if !r.w.Proto3 || !s.allLabels {
		labels = labels.With([]byte("__reducer__"), []byte(s.reducer.String())).With([]byte("__source__"), []byte(strings.Join(g.sources, ",")))
	}
	r.begin(slices.Concat(s.groupBy, []byte("="), g.value), labels, 2)
	writeList(r.w, "reducers", s.reducer.String())
	writeList(r.w, "sources", g.sources...)
	samples := g.Samples()
	if s.Reverse {
		slices.Reverse(samples)
	}
	writeSamples(r.c, samples[:min(len(samples), s.Count)])
}

func (r *report) finish() error {
	r.endGroup()
	endEntries(r.w, r.mark, r.entries)
	return r.c.Budget().Err()
}

// runByLabels answers TS.MGET, TS.MRANGE and TS.MREVRANGE.
func runByLabels(c *command.Ctx) error {
	s, err := parseSelection(c)
	if err != nil {
		return err
	}
	r := newReport(c, s)
	if err := s.each(c, r.add); err != nil {
		return err
	}
	return r.finish()
}
