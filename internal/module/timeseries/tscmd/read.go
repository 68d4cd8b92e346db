package tscmd

import (
	"math"

	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/module/timeseries"
	"sigrun/internal/module/timeseries/series"
	"sigrun/internal/net/resp"
)

const (
	errReadTime    = bareErr + "invalid timestamp"
	errReadTimeout = bareErr + "BLOCK milliseconds must be a non-negative integer"
	errReadLeast   = bareErr + "BLOCK min_count must be a positive integer"
	errReadMost    = bareErr + "MAX_COUNT must be a positive integer"
	errReadCounts  = bareErr + "BLOCK min_count must be <= MAX_COUNT"
	errReadNested  = bareErr + "blocking TS.READ (with BLOCK) is not allowed inside MULTI, EVAL, or a deny-blocking context"
)

// reading is a TS.READ. While it waits, the shard of its key guards it.
type reading struct {
	after       int64 // samples up to this time are not wanted
	least, most int64
	until       int64
	found       []series.Sample // as of the last change of the key; the reply after a timeout
}

// maxHeld is how many samples end a wait early. No budget pays for what a waiting client holds.
const maxHeld = 1 << 16

func (r *reading) timeOut(w *resp.Writer) {
	w.Array(len(r.found))
	for _, s := range r.found {
		writeSample(w, s)
	}
}

func parseRead(c *command.Ctx) (r *reading, err error) {
	r = &reading{after: -1, most: math.MaxInt}
	w, expected := words(c.Argv[3:]), 0
	block, blocks := w.after("block")
	limit, limited := w.after("max_count")
	counted := true
	if blocks {
		r.until, err = c.TimeoutMillis(block.at(0))
		r.least, counted = num.ParseInt(block.at(1))
		expected += 3
	}
	if limited {
		r.most, _ = num.ParseInt(limit.at(0))
		expected += 2
	}
	switch from, ok := parseTime(c.Arg(2)); {
	case len(w) != expected:
		return nil, command.ErrArity(c.Spec)
	case err != nil || !counted:
		return nil, errReadTimeout
	case blocks && r.least <= 0:
		return nil, errReadLeast
	case r.most <= 0:
		return nil, errReadMost
	case r.least > r.most:
		return nil, errReadCounts
	case ok:
		r.after = from - 1
	case !is(c.Arg(2), "-", "+", "$"):
		return nil, errReadTime
	}
	return r, nil
}

// runRead answers TS.READ key (time | - | + | $) [BLOCK milliseconds least] [MAX_COUNT most].
func runRead(c *command.Ctx) error {
	r, err := parseRead(c)
	if c.Resumed != nil {
		r = c.Resumed.Job.(*reading)
	} else if err != nil {
		return err
	}
	o, exists, err := c.Read(c.Keys[0], timeseries.Is)
	if err != nil {
		return err
	}
	r.found = r.found[:0]
	if exists {
		r.collect(c, timeseries.Of(o))
	}
	switch {
	case int64(len(r.found)) >= min(r.least, maxHeld), !exists && c.Resumed != nil, c.Budget().Spent():
		writeSamples(c, r.found)
		return c.Budget().Err()
	case !c.MayBlock():
		return errReadNested
	}
	return c.Block(command.Block{Until: r.until, Timeout: r.timeOut, Keys: c.Keys, Class: timeseries.Name, Gone: true, Job: r})
}

func (r *reading) collect(c *command.Ctx, s series.Series) {
	last, filled := s.Last()
	switch {
	case !filled || c.Resumed != nil:
	case is(c.Arg(2), "+"):
		r.after = last.Time - 1
	case is(c.Arg(2), "$"):
		r.after = last.Time
	}
	if r.after < last.Time {
		q := series.Query{From: r.after + 1, To: math.MaxInt64, Count: int(r.most), Budget: c.Budget()}
		r.found = q.Run(r.found, s.View(), nil, 0)
	}
}
