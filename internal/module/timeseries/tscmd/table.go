package tscmd

import (
	"math"
	"sync"

	"sigrun/internal/module/timeseries/series"
	"sigrun/internal/net/resp"
)

// table is the result of a request, with one column for each key and aggregator. Its rows are the columns merged by
// time.
type table struct {
	samples []series.Sample // all columns, concatenated
	columns []column
}

// column is a range of table.samples. Writing a row advances start.
type column struct{ start, end int }

// maxPooledSamples keeps large tables out of the pool.
const maxPooledSamples = 1 << 14

var tables = sync.Pool{New: func() any { return new(table) }}

// newTable returns an empty table, which the caller releases.
func newTable() *table { return tables.Get().(*table) }

func (t *table) release() {
	t.reset()
	if cap(t.samples) <= maxPooledSamples {
		tables.Put(t)
	}
}

func (t *table) reset() {
	t.samples = t.samples[:0]
	t.columns = t.columns[:0]
}

// endColumn makes a column of the samples from start on.
func (t *table) endColumn(start int) {
	t.columns = append(t.columns, column{start: start, end: len(t.samples)})
}

// nextTime returns the time of the next row: the earliest that is left, or with reverse the latest.
func (t *table) nextTime(reverse bool) (next int64, ok bool) {
	for _, col := range t.columns {
		if col.start == col.end {
			continue
		}
		time := t.samples[col.start].Time
		if later := time > next; !ok || later == reverse {
			next, ok = time, true
		}
	}
	return next, ok
}

// writeRow writes and consumes the values at a time, and returns how many of them were missing. Those show NaN.
func (t *table) writeRow(w *resp.Writer, time int64) (missing int) {
	for i := range t.columns {
		if col := &t.columns[i]; col.start < col.end && t.samples[col.start].Time == time {
			writeValue(w, t.samples[col.start].Value)
			col.start++
		} else {
			writeValue(w, math.NaN())
			missing++
		}
	}
	return missing
}
