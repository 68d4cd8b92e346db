package tscmd

import (
	"cmp"
	"slices"
	"strings"

	"sigrun/internal/command"
	"sigrun/internal/command/gather"
	"sigrun/internal/module/timeseries"
	"sigrun/internal/module/timeseries/series"
	"sigrun/internal/net/client"
	"sigrun/internal/net/resp"
)

// gatherRules say how queries by labels work across a cluster.
var gatherRules = map[string]gather.Rule{
	"ts.mget":        {Part: writePart, Merge: mergeParts},
	"ts.mrange":      {Part: writePart, Merge: mergeParts},
	"ts.mrevrange":   {Part: writePart, Merge: mergeParts},
	"ts.queryindex":  {Merge: gather.Union},
	"ts.querylabels": {Merge: gather.Union},
}

// runRefreshCluster is for the scripts that tell RedisTimeSeries of a change in its cluster.
func runRefreshCluster(c *command.Ctx) error {
	c.W.OK()
	return nil
}

// A primary's part of a selection has an entry for each series: [key, [name, value, …], column, …]. The labels are
// left out unless the reply needs them. A column is a string of plain samples. Grouping is left to mergeParts, so that
// sums round as they do on a single server.
const (
	entryKey = iota
	entryLabels
	entryColumns
)

func writePart(c *command.Ctx) error {
	s, err := parseSelection(c)
	if err != nil {
		return err
	}
	mark := c.W.Mark()
	entries := 0
	err = s.each(func(key string, labels series.Labels, t *table) {
		if c.ChargeReply(len(labels) + timeseries.SampleBytes*len(t.samples)) {
			writePartEntry(c.W, key, labels, t, s.Pacer)
			entries++
		}
	})
	if err != nil {
		return err
	}
	c.W.PatchArray(mark, entries)
	return nil
}

func writePartEntry(w *resp.Writer, key string, labels series.Labels, t *table, p series.Pacer) {
	w.Array(entryColumns + len(t.columns))
	w.BulkString(key)
	w.Array(2 * labels.Len())
	for name, value := range labels.All {
		w.Bulk(name)
		w.Bulk(value)
	}
	for _, col := range t.columns {
		w.BulkHeader(timeseries.SampleBytes * (col.end - col.start))
		for batch := range slices.Chunk(t.samples[col.start:col.end], batchSize) {
			for _, x := range batch {
				w.Buf = timeseries.AppendSample(w.Buf, x)
			}
			if !p.Spend(len(batch)) {
				return
			}
		}
		w.BulkEnd()
	}
}

// remoteSeries is one series in a primary's partial reply to a cluster-wide query.
type remoteSeries struct {
	entry  client.Reply
	labels series.Labels
}

func newRemoteSeries(entry client.Reply) remoteSeries {
	s := remoteSeries{entry: entry}
	for pairs := entry.At(entryLabels).Elems; len(pairs) >= 2; pairs = pairs[2:] {
		s.labels = s.labels.With([]byte(pairs[0].Text), []byte(pairs[1].Text))
	}
	return s
}

func (s *remoteSeries) key() string { return s.entry.At(entryKey).Text }

// fill gives t the first n columns of s.
func (s *remoteSeries) fill(t *table, n int) {
	t.reset()
	for i := range n {
		start := len(t.samples)
		column := []byte(s.entry.At(entryColumns + i).Text)
		for ; len(column) >= timeseries.SampleBytes; column = column[timeseries.SampleBytes:] {
			t.samples = append(t.samples, timeseries.SampleAt(column))
		}
		t.endColumn(start)
	}
}

// mergeParts writes the reply that a single server with the series of all parts would give.
func mergeParts(c *command.Ctx, parts []client.Reply) error {
	s, err := parseSelection(c)
	if err != nil {
		return err
	}
	var all []remoteSeries
	for _, part := range parts {
		for _, entry := range part.Elems {
			all = append(all, newRemoteSeries(entry))
			if !s.Pacer(stepsPerSeries) {
				return s.pacer.err()
			}
		}
	}
	slices.SortFunc(all, func(a, b remoteSeries) int {
		return cmp.Or(s.compareGroups(a.labels, b.labels), strings.Compare(a.key(), b.key()))
	})

	r := newReport(c, s)
	var t table
	for _, one := range all {
		one.fill(&t, len(s.kindsOf(0)))
		r.add(one.key(), one.labels, &t)
		s.Pacer(stepsPerSeries)
		if err := s.pacer.err(); err != nil {
			return err
		}
	}
	return r.finish()
}
