package tscmd

import (
	"cmp"
	"encoding/binary"
	"math"
	"slices"
	"strings"

	"sigrun/internal/command"
	"sigrun/internal/command/gather"
	"sigrun/internal/module/timeseries/series"
	"sigrun/internal/net/client"
)

// Rules says how queries by labels work across a cluster.
func Rules() map[string]gather.Rule {
	samples, names := gather.Rule{Part: writePart, Merge: mergeParts}, gather.Rule{Merge: gather.Union}
	return map[string]gather.Rule{
		"ts.mget": samples, "ts.mrange": samples, "ts.mrevrange": samples, "ts.queryindex": names, "ts.querylabels": names,
	}
}

const sampleBytes = 16

// writePart writes [key, [name, value, …], column, …] for each series. A column is a string of
// times and values, each in 8 bytes, little endian. Grouping is left to mergeParts, so that
// sums round as they do on a single server.
func writePart(c *command.Ctx) error {
	s, err := parseSelection(c)
	if err != nil {
		return err
	}
	w, mark, n := c.W, c.W.Mark(), 0
	err = s.each(c, func(key []byte, labels series.Labels, t *table) {
		if !c.ChargeReply(len(labels) + sampleBytes*len(t.samples)) {
			return
		}
		n++
		w.Array(2 + len(t.columns))
		w.Bulk(key)
		w.Array(2 * labels.Len())
		for name, value := range labels.All {
			w.Bulk(name)
			w.Bulk(value)
		}
		for _, col := range t.columns {
			w.BulkHeader(sampleBytes * (col.end - col.start))
			for _, x := range t.samples[col.start:col.end] {
				w.Buf = binary.LittleEndian.AppendUint64(w.Buf, uint64(x.Time))
				w.Buf = binary.LittleEndian.AppendUint64(w.Buf, math.Float64bits(x.Value))
			}
			w.BulkEnd()
		}
	})
	if err == nil {
		w.PatchArray(mark, n)
	}
	return err
}

// remoteSeries is an entry that writePart has written.
type remoteSeries struct {
	client.Reply
	labels series.Labels
}

func labelsOf(entry client.Reply) (labels series.Labels) {
	for l := entry.At(1).Elems; len(l) >= 2; l = l[2:] {
		labels = labels.With([]byte(l[0].Text), []byte(l[1].Text))
	}
	return labels
}

func mergeParts(c *command.Ctx, parts []client.Reply) error {
	s, err := parseSelection(c)
	if err != nil {
		return err
	}
	var all []remoteSeries
	for _, part := range parts {
		for _, one := range part.Elems {
			all = append(all, remoteSeries{one, labelsOf(one)})
		}
	}
	slices.SortFunc(all, func(a, b remoteSeries) int {
		return cmp.Or(s.compareGroups(a.labels, b.labels), strings.Compare(a.At(0).Text, b.At(0).Text))
	})
	r, t := newReport(c, s), new(table)
	for _, one := range all {
		t.reset()
		for i, kind := range s.kindsOf(0) {
			start := len(t.samples)
			for b := []byte(one.At(2 + i).Text); len(b) >= sampleBytes; b = b[sampleBytes:] {
				time, bits := binary.LittleEndian.Uint64(b), binary.LittleEndian.Uint64(b[8:])
				t.samples = append(t.samples, series.Sample{Time: int64(time), Value: math.Float64frombits(bits)})
			}
			t.endColumn(start, kind)
		}
		r.add([]byte(one.At(0).Text), one.labels, t)
		if err := c.Budget().Err(); err != nil {
			return err
		}
	}
	return r.finish()
}
