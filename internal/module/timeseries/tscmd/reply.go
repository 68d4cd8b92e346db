package tscmd

import (
	"bytes"
	"math"
	"slices"
	"strconv"

	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/module/timeseries/series"
	"sigrun/internal/net/resp"
)

// appendShort is the fast way to print the usual values: from 1 up, with at most three decimals.
func appendShort(dst []byte, v float64) (_ []byte, ok bool) {
	size := math.Abs(v)
	if !(size >= 1 && size < 1e7) {
		return dst, false
	}
	n := uint64(int64(size*1000 + 0.5))
	if float64(int64(n))/1000 != size {
		return dst, false
	}
	if v < 0 {
		dst = append(dst, '-')
	}
	dst = num.AppendUint(dst, n/1000)
	if n%1000 != 0 {
		dst = append(dst, '.')
	}
	for n %= 1000; n != 0; n = n % 100 * 10 {
		dst = append(dst, byte('0'+n/100))
	}
	return dst, true
}

// appendValue prints the shortest digits that read back. An exponent stands for the zeros in
// front of numbers below 1, and for those at the end of numbers from 2^52 on.
func appendValue(dst []byte, v float64) []byte {
	if dst, ok := appendShort(dst, v); ok {
		return dst
	}
	switch size := math.Abs(v); {
	case math.IsInf(v, 1):
		return append(dst, "Infinity"...)
	case math.IsInf(v, -1):
		return append(dst, "-Infinity"...)
	case size >= 1 && size < 1<<52, size == 0, math.IsNaN(v):
		return strconv.AppendFloat(dst, v, 'f', -1, 64)
	case size >= 1 && size < 1e17:
		if plain := strconv.AppendFloat(dst, v, 'f', -1, 64); plain[len(plain)-1] != '0' {
			return plain
		}
	}
	dst = strconv.AppendFloat(dst, v, 'E', -1, 64)
	i := bytes.LastIndexByte(dst, 'E') + 1
	if dst[i] == '-' {
		i++
	}
	return append(dst[:i], bytes.TrimLeft(dst[i:], "+0")...)
}

func writeValue(w *resp.Writer, v float64) {
	if w.Proto3 {
		w.Double(v)
	} else {
		w.Buf = append(appendValue(append(w.Buf, '+'), v), '\r', '\n')
	}
}

func writeSample(w *resp.Writer, s series.Sample) {
	w.Buf = append(w.Buf, '*', '2', '\r', '\n')
	w.Int(s.Time)
	writeValue(w, s.Value)
}

// writeSamples writes an array of samples. It stops when the budget is spent.
func writeSamples(c *command.Ctx, samples []series.Sample) {
	c.W.Array(len(samples))
	writeEach(c, samples)
}

// writeEach is writeSamples without the head of the array.
func writeEach(c *command.Ctx, samples []series.Sample) {
	const batchSize = 512
	for batch := range slices.Chunk(samples, batchSize) {
		for _, s := range batch {
			writeSample(c.W, s)
		}
		if !c.ChargeReply(0) {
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

// endEntries is beginEntries for the entries that were written since mark.
func endEntries(w *resp.Writer, mark, n int) {
	if w.Proto3 {
		w.PatchMap(mark, n)
	} else {
		w.PatchArray(mark, n)
	}
}

// beginEntry starts an entry with some fields. RESP3 has extra ones.
func beginEntry(w *resp.Writer, name []byte, fields, extra int) {
	if w.Proto3 {
		w.Bulk(name)
		w.Array(fields + extra)
	} else {
		w.Array(1 + fields)
		w.Bulk(name)
	}
}

// writeLabel writes an entry whose value may be nil.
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

// writeList writes a map of one list, in RESP3 only.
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
