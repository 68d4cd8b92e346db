package timeseries

import (
	"math"
	"sync"

	"sigrun/internal/command"
	"sigrun/internal/ds/series"
	"sigrun/internal/num"
	"sigrun/internal/resp"
)

// table is the result of a request, with one column for each key and aggregator.
type table struct {
	samples []series.Sample
	columns []column
}

type column struct {
	start, end int     // in table.samples
	missing    float64 // stands in where only other columns have a row
}

const maxKeptSamples = 1 << 14

var tables = sync.Pool{New: func() any { return new(table) }}

func (t *table) reset() { t.samples, t.columns = t.samples[:0], t.columns[:0] }

func (t *table) release() {
	if t.reset(); cap(t.samples) <= maxKeptSamples {
		tables.Put(t)
	}
}

// endColumn makes a column of the samples from start on.
func (t *table) endColumn(start int, kind series.Aggregator) {
	t.columns = append(t.columns, column{start, len(t.samples), kind.OfNothing()})
}

var unaggregated = []series.Aggregator{0}

func (r *request) kindsOf(key int) []series.Aggregator {
	if r.kinds == nil {
		return unaggregated
	}
	return r.kinds[key]
}

// run adds the columns of s, which is the request's key with that number.
func (r *request) run(c *command.Ctx, t *table, s named, key int) error {
	var open []series.Sample
	if r.latest {
		open = s.openBucket(c)
	}
	for _, kind := range r.kindsOf(key) {
		start := len(t.samples)
		t.samples = r.Run(t.samples, s.View(), open, kind)
		t.endColumn(start, kind)
	}
	if r.Fill < 0 {
		return errTooManyEmpty
	}
	return nil
}

// nextTime returns the time of the next row.
func (t *table) nextTime(reverse bool) (time int64, ok bool) {
	for _, col := range t.columns {
		if col.start < col.end && (!ok || t.samples[col.start].Time > time == reverse) {
			time, ok = t.samples[col.start].Time, true
		}
	}
	return time, ok
}

// writeRow consumes the row at a time, and returns how many values it lacks.
func (t *table) writeRow(w *resp.Writer, time int64) (missing int) {
	for i := range t.columns {
		if col := &t.columns[i]; col.start < col.end && t.samples[col.start].Time == time {
			writeValue(w, t.samples[col.start].Value)
			col.start++
		} else {
			writeValue(w, col.missing)
			missing++
		}
	}
	return missing
}

// writeRows writes the columns of one series, each row as its time and its values.
func (r *request) writeRows(w *resp.Writer, t *table) {
	if len(t.columns) == 1 {
		writeSamples(w, t.samples)
		return
	}
	mark, n := w.Mark(), 0
	for time, ok := t.nextTime(r.Reverse); ok && n < r.Count; time, ok = t.nextTime(r.Reverse) {
		w.Array(1 + len(t.columns))
		w.Int(time)
		t.writeRow(w, time)
		n++
	}
	w.PatchArray(mark, n)
}

// runRange answers TS.RANGE and TS.REVRANGE key from to [option ...].
func runRange(c *command.Ctx) error {
	var r request
	invalid := r.parse(c, c.Argv[2:], 1)
	if r.latest {
		widenIfLinked(c)
	}
	s, err := read(c, c.Keys[0])
	if err != nil {
		return err
	} else if invalid != nil {
		return invalid
	}
	t := tables.Get().(*table)
	defer t.release()
	if err := r.run(c, t, s, 0); err != nil {
		return err
	}
	r.writeRows(c.W, t)
	return nil
}

const (
	errNumKeys  = tsErr + "numkeys must be a positive integer"
	errTooLarge = tsErr + "the result would exceed proto-max-bulk-len"
	errGetWord  = tsErr + "wrong 3rd argument"
)

// runNRange answers TS.NRANGE and TS.NREVRANGE numkeys key ... from to [option ...]: rows of a
// time and an array of values.
func runNRange(c *command.Ctx) error {
	n, ok := num.ParseInt(c.Arg(1))
	if !ok || n <= 0 {
		return errNumKeys
	} else if n > int64(len(c.Argv)-4) {
		return command.ErrArity(c.Spec)
	}
	var r request
	if err := r.parse(c, c.Argv[2+n:], int(n)); err != nil {
		return err
	}
	if r.latest {
		widenIfLinked(c)
	}
	t := tables.Get().(*table)
	defer t.release()
	for i, k := range c.Keys {
		s, err := read(c, k)
		if err != nil {
			return err
		}
		if err := r.run(c, t, s, i); err != nil {
			return err
		}
		if int64(len(t.samples)) > c.Settings.MaxBulk/sampleBytes { // a key may be named many times
			return errTooLarge
		}
	}
	return r.writeSideBySide(c.W, t)
}

const sampleBytes = 16

func (r *request) writeSideBySide(w *resp.Writer, t *table) error {
	for i := range t.columns {
		t.columns[i].missing = math.NaN()
	}
	mark, n := w.Mark(), 0
	for time, ok := t.nextTime(r.Reverse); ok && n < r.Count; time, ok = t.nextTime(r.Reverse) {
		w.Array(2)
		w.Int(time)
		w.Array(len(t.columns))
		if r.Fill -= t.writeRow(w, time); r.Fill < 0 {
			w.Buf = w.Buf[:mark]
			return errTooLarge
		}
		n++
	}
	w.PatchArray(mark, n)
	return nil
}

// runGet answers TS.GET key [LATEST].
func runGet(c *command.Ctx) error {
	latest := len(c.Argv) == 3
	if len(c.Argv) > 3 {
		return command.ErrArity(c.Spec)
	} else if latest {
		widenIfLinked(c)
	}
	s, err := read(c, c.Keys[0])
	if err != nil {
		return err
	} else if latest && !is(c.Arg(2), "latest") {
		return errGetWord
	}
	writeNewest(c.W, newest(c, s, make([]series.Sample, 0, 1), latest))
	return nil
}
