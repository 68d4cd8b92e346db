package tscmd

import (
	"math"
	"sync"

	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/module/timeseries/series"
	"sigrun/internal/net/resp"
	"sigrun/internal/sys/budget"
	"sigrun/internal/sys/offheap"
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
	t.reset()
	if cap(t.samples) <= maxKeptSamples {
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
	return r.Budget.Err()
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

// writeRows writes the columns of one series, each row as its time and its values. It stops when
// the budget is spent.
func (r *request) writeRows(c *command.Ctx, t *table) {
	if len(t.columns) == 1 {
		writeSamples(c, t.samples)
		return
	}
	w, mark, n := c.W, c.W.Mark(), 0
	for time, ok := t.nextTime(r.Reverse); ok && n < r.Count; time, ok = t.nextTime(r.Reverse) {
		w.Array(1 + len(t.columns))
		w.Int(time)
		t.writeRow(w, time)
		if !c.ChargeReply(0) {
			return
		}
		n++
	}
	w.PatchArray(mark, n)
}

// stream is run and writeRows for a single column, which it never holds as a whole.
func (r *request) stream(c *command.Ctx, t *table, s named) error {
	mark, n := c.W.Mark(), 0
	r.Drain = func(rows []series.Sample) {
		writeEach(c, rows)
		n += len(rows)
	}
	if err := r.run(c, t, s, 0); err != nil {
		return err
	}
	c.W.PatchArray(mark, n)
	return nil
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
	if len(r.kindsOf(0)) == 1 {
		return r.stream(c, t, s)
	}
	if err := r.run(c, t, s, 0); err != nil {
		return err
	}
	r.writeRows(c, t)
	return r.Budget.Err()
}

const (
	errNumKeys = tsErr + "numkeys must be a positive integer"
	errGetWord = tsErr + "wrong 3rd argument"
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
	seen := map[offheap.Ref]bool{}
	for i, k := range c.Keys {
		s, err := read(c, k)
		if err != nil {
			return err
		}
		if seen[s.Ref] { // only the first pass over a series is free
			v := s.View()
			r.Budget.Work(budget.Product(v.Steps(r.From, r.To), len(r.kindsOf(i))))
		}
		seen[s.Ref] = true
		if err := r.run(c, t, s, i); err != nil {
			return err
		}
	}
	return r.writeSideBySide(c, t)
}

// stepsPerMissing is the work for a value that stands for no sample.
const stepsPerMissing = 4

func (r *request) writeSideBySide(c *command.Ctx, t *table) error {
	for i := range t.columns {
		t.columns[i].missing = math.NaN()
	}
	const freePerSample = 4 // missing values
	r.Budget.Allow(len(t.samples) * freePerSample * stepsPerMissing)
	w, mark, n := c.W, c.W.Mark(), 0
	for time, ok := t.nextTime(r.Reverse); ok && n < r.Count; time, ok = t.nextTime(r.Reverse) {
		w.Array(2)
		w.Int(time)
		w.Array(len(t.columns))
		missing := t.writeRow(w, time)
		if !r.Budget.Work(missing*stepsPerMissing) || !c.ChargeReply(0) {
			return r.Budget.Err()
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
