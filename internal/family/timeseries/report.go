package timeseries

import (
	"bytes"
	"maps"
	"slices"
	"strings"

	"sigrun/internal/command"
	"sigrun/internal/ds/series"
	"sigrun/internal/resp"
)

// report writes the reply to a selection from the results for its series.
type report struct {
	asked         *selection
	w             *resp.Writer
	mark, entries int
	aggregators   []string
	groups        map[string]*group // by the value of their label
}

type group struct {
	*series.Reduction
	sources []string
}

func newReport(w *resp.Writer, s *selection) *report {
	r := &report{asked: s, w: w, mark: w.Mark(), groups: map[string]*group{}}
	for _, kind := range slices.Concat(s.kinds...) {
		r.aggregators = append(r.aggregators, kind.String())
	}
	return r
}

// add takes the series in the order of their keys. It keeps none of its arguments.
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
		r.asked.writeRows(r.w, t)
	}
}

func (r *report) addToGroup(key, value []byte, samples []series.Sample) {
	if value == nil {
		return
	}
	g := r.groups[string(value)]
	if g == nil {
		g = &group{Reduction: series.NewReduction(r.asked.reducer)}
		r.groups[string(value)] = g
	}
	g.sources = append(g.sources, string(key))
	g.Add(samples)
}

// begin writes an entry up to its labels. That many lists follow in RESP3, and then the samples.
func (r *report) begin(name []byte, labels series.Labels, lists int) {
	r.entries++
	if beginEntry(r.w, name, 2, lists); r.asked.allLabels {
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

func (r *report) writeGroup(value []byte, g *group) {
	s := r.asked
	labels := series.Labels{}.With(s.groupBy, value)
	if !r.w.Proto3 || !s.allLabels {
		labels = labels.With([]byte("__reducer__"), []byte(s.reducer.String())).With([]byte("__source__"), []byte(strings.Join(g.sources, ",")))
	}
	r.begin(slices.Concat(s.groupBy, []byte("="), value), labels, 2)
	writeList(r.w, "reducers", s.reducer.String())
	writeList(r.w, "sources", g.sources...)
	samples := g.Samples()
	if s.Reverse {
		slices.Reverse(samples)
	}
	writeSamples(r.w, samples[:min(len(samples), s.Count)])
}

func (r *report) finish() {
	for _, value := range slices.Sorted(maps.Keys(r.groups)) {
		r.writeGroup([]byte(value), r.groups[value])
	}
	endEntries(r.w, r.mark, r.entries)
}

// runByLabels answers TS.MGET, TS.MRANGE and TS.MREVRANGE.
func runByLabels(c *command.Ctx) error {
	s, err := parseSelection(c)
	if err != nil {
		return err
	}
	r := newReport(c.W, s)
	if err := s.each(c, r.add); err != nil {
		return err
	}
	r.finish()
	return nil
}
