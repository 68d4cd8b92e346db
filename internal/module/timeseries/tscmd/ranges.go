package tscmd

import (
	"math"
	"slices"

	"sigrun/internal/command"
	"sigrun/internal/memory/budget"
	"sigrun/internal/module/timeseries/series"
	"sigrun/internal/sys/offheap"
)

// A range query runs once for each aggregator of each series. Each run gives a column of a table (table.go), and the
// reply joins the columns by time. The usual query has only one column, and streams it into the reply instead.

const (
	errNumKeys   = tsErr + "numkeys must be a positive integer"
	errGetOption = tsErr + "wrong 3rd argument"
)

// runGet answers TS.GET key [LATEST].
func runGet(c *command.Ctx) error {
	if len(c.Argv) > 3 {
		return command.ErrArity(c.Spec)
	}
	latest := len(c.Argv) == 3
	if latest {
		if _, err := lockIfLinked(c); err != nil {
			return err
		}
	}
	s, err := read(c, c.Keys[0])
	if err != nil {
		return err
	}
	if latest && !command.Is(c.Arg(2), "latest") {
		return errGetOption
	}

	var open []series.Sample
	if latest {
		open = openBucket(c, s)
	}
	var room [1]series.Sample
	last, hasSamples := s.Last()
	writeNewest(c.W, appendNewest(room[:0], open, last, hasSamples))
	return nil
}

// runRange answers TS.RANGE and TS.REVRANGE key from to [option ...].
func runRange(c *command.Ctx) error {
	var r request
	a := c.Args(2)
	r.parse(c, &a, 1)
	checkOptions(c, &a, 4, rangeOptions)
	if r.latest {
		if _, err := lockIfLinked(c); err != nil {
			return err
		}
	}
	s, err := read(c, c.Keys[0])
	if err != nil { // a bad key is reported before a bad option
		return err
	}
	if err := a.Err(); err != nil {
		return err
	}

	t := newTable()
	defer t.release()
	if len(r.kindsOf(0)) == 1 {
		return r.stream(c, t, s)
	}
	if err := r.addColumns(c, t, s, 0); err != nil {
		return err
	}
	r.writeRows(c, t)
	return r.Budget.Err()
}

// addColumns runs the request on s, and adds a column to t for each aggregator. key is the index of s among the
// request's keys.
func (r *request) addColumns(c *command.Ctx, t *table, s keyedSeries, key int) error {
	var open []series.Sample
	if r.latest {
		open = openBucket(c, s)
	}
	v := s.View()
	r.addColumnsOf(t, &v, open, key)
	return r.Budget.Err()
}

// addColumnsOf runs the request on the samples of v followed by open, the unfinished compaction bucket for LATEST. It
// adds a column to t for each aggregator.
func (r *request) addColumnsOf(t *table, v *series.View, open []series.Sample, key int) {
	v.Extend(open)
	r.Occupied = needsAllBuckets(r.kindsOf(key))
	for _, kind := range r.kindsOf(key) {
		start := len(t.samples)
		t.samples = r.Run(t.samples, v, kind)
		t.endColumn(start)
	}
}

// needsAllBuckets reports whether there are several aggregators that together cover both NaN and other samples. Each of
// them must then produce a row for every bucket that has any sample.
func needsAllBuckets(kinds []series.Aggregator) bool {
	takesNaN := slices.ContainsFunc(kinds, series.Aggregator.TakesNaN)
	return len(kinds) > 1 && takesNaN && slices.ContainsFunc(kinds, series.Aggregator.TakesNumbers)
}

// writeRows writes the columns of one series, each row as its time and its values. It stops when the budget is spent.
func (r *request) writeRows(c *command.Ctx, t *table) {
	if len(t.columns) == 1 {
		writeSamples(c, t.samples, r.Pacer)
		return
	}
	mark := c.W.Mark()
	rows := 0
	for ; rows < r.Count; rows++ {
		time, ok := t.nextTime(r.Reverse)
		if !ok {
			break
		}
		c.W.Array(1 + len(t.columns))
		c.W.Int(time)
		t.writeRow(c.W, time)
		if !c.ChargeReply(0) || !r.Pacer.Spend(stepsPerValue*len(t.columns)) {
			return
		}
	}
	c.W.PatchArray(mark, rows)
}

// stream runs a single-column request on s, and writes the rows to the reply in batches instead of collecting them
// first.
func (r *request) stream(c *command.Ctx, t *table, s keyedSeries) error {
	mark := c.W.Mark()
	rows := 0
	r.Drain = func(batch []series.Sample) {
		writeEach(c, batch, nil)
		rows += len(batch)
	}
	if err := r.addColumns(c, t, s, 0); err != nil {
		return err
	}
	c.W.PatchArray(mark, rows)
	return nil
}

// runNRange answers TS.NRANGE and TS.NREVRANGE numkeys key ... from to [option ...]. Each row is a time and an array of
// values.
func runNRange(c *command.Ctx) error {
	a := c.Args(1)
	numKeys := a.IntIn(1, math.MaxInt64, errNumKeys)
	if err := a.Err(); err != nil {
		return err
	}
	if numKeys > int64(a.Left()-2) {
		return command.ErrArity(c.Spec)
	}
	var r request
	a = c.Args(2 + int(numKeys))
	r.parse(c, &a, int(numKeys))
	checkOptions(c, &a, 4+int(numKeys), rangeOptions)
	if err := a.Err(); err != nil {
		return err
	}
	if r.latest {
		if _, err := lockIfLinked(c); err != nil {
			return err
		}
	}

	t := newTable()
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
		if err := r.addColumns(c, t, s, i); err != nil {
			return err
		}
	}
	return r.writeSideBySide(c, t)
}

// Series without common times make a reply that is mostly missing values, so these count as work.
const (
	stepsPerMissing      = 4
	freeMissingPerSample = 4
)

// writeSideBySide writes the rows of TS.NRANGE. A column that has no sample at the time of a row shows NaN.
func (r *request) writeSideBySide(c *command.Ctx, t *table) error {
	r.Budget.Allow(len(t.samples) * freeMissingPerSample * stepsPerMissing)

	mark := c.W.Mark()
	rows := 0
	for ; rows < r.Count; rows++ {
		time, ok := t.nextTime(r.Reverse)
		if !ok {
			break
		}
		c.W.Array(2)
		c.W.Int(time)
		c.W.Array(len(t.columns))
		missing := t.writeRow(c.W, time)
		if !r.Budget.Work(missing*stepsPerMissing) || !c.ChargeReply(0) {
			return r.Budget.Err()
		}
	}
	c.W.PatchArray(mark, rows)
	return nil
}
