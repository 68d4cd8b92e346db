package tscmd

import (
	"slices"

	"sigrun/internal/command"
	"sigrun/internal/module/timeseries/series"
	"sigrun/internal/net/resp"
)

// writeValue writes a double in RESP3, and a simple string in RESP2.
func writeValue(w *resp.Writer, v float64) {
	if w.Proto3 {
		w.Double(v)
		return
	}
	b := append(w.Buf, '+')
	b = appendValue(b, v)
	w.Buf = append(b, '\r', '\n')
}

func writeSample(w *resp.Writer, s series.Sample) {
	w.Buf = append(w.Buf, '*', '2', '\r', '\n') // Array(2), without formatting the number
	w.Int(s.Time)
	writeValue(w, s.Value)
}

// writeSamples writes an array of samples. It stops when the budget is spent, or when p says so. p may be nil.
func writeSamples(c *command.Ctx, samples []series.Sample, p series.Pacer) {
	c.W.Array(len(samples))
	writeEach(c, samples, p)
}

// writeEach writes samples without an array header. It stops when the budget is spent, or when p, if not nil, says so.
func writeEach(c *command.Ctx, samples []series.Sample, p series.Pacer) {
	for batch := range slices.Chunk(samples, batchSize) {
		for _, s := range batch {
			writeSample(c.W, s)
		}
		if !c.ChargeReply(0) || !p.Spend(stepsPerValue*len(batch)) {
			return
		}
	}
}

// writeNewest writes one sample or none.
func writeNewest(w *resp.Writer, samples []series.Sample) {
	if len(samples) == 0 {
		w.Array(0)
	} else {
		writeSample(w, samples[0])
	}
}

// beginEntries starts a map. In RESP2 it is an array of arrays, each with its name first.
func beginEntries(w *resp.Writer, n int) {
	if w.Proto3 {
		w.Map(n)
	} else {
		w.Array(n)
	}
}

// endEntries inserts the header for the n entries written since mark: a map in RESP3, and an array in RESP2.
func endEntries(w *resp.Writer, mark, n int) {
	if w.Proto3 {
		w.PatchMap(mark, n)
	} else {
		w.PatchArray(mark, n)
	}
}

// beginEntry starts a named entry whose value has the given number of fields. In RESP3 it is a map entry, with extra
// more fields. In RESP2 it is an array that starts with the name.
func beginEntry(w *resp.Writer, name []byte, fields, extra int) {
	if w.Proto3 {
		w.Bulk(name)
		w.Array(fields + extra)
	} else {
		w.Array(1 + fields)
		w.Bulk(name)
	}
}

// writeLabel writes an entry of a map of labels. A nil value is written as null.
func writeLabel(w *resp.Writer, name, value []byte) {
	if !w.Proto3 {
		w.Array(2)
	}
	w.Bulk(name)
	if value == nil {
		w.Null()
	} else {
		w.Bulk(value)
	}
}

func writeLabels(w *resp.Writer, labels series.Labels) {
	beginEntries(w, labels.Len())
	for name, value := range labels.All {
		writeLabel(w, name, value)
	}
}

// writeList writes a map from name to the items in RESP3, and nothing in RESP2.
func writeList(w *resp.Writer, name string, items ...string) {
	if w.Proto3 {
		w.Map(1)
		w.BulkString(name)
		w.Array(len(items))
		for _, item := range items {
			w.BulkString(item)
		}
	}
}
