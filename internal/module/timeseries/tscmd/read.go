package tscmd

import (
	"math"

	"sigrun/internal/base/clock"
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
	errReadNested  = bareErr +
		"blocking TS.READ (with BLOCK) is not allowed inside MULTI, EVAL, or a deny-blocking context"
)

// reading is a TS.READ. While it waits, the lock of its key's partition guards it.
type reading struct {
	after       int64           // samples up to this time are not wanted
	least, most int64           // minimum and maximum sample count; least is 0 without BLOCK
	deadline    clock.UnixMilli // 0 for none
	found       []series.Sample // samples collected at the key's last change; sent on a timeout
}

// maxHeld is the number of samples at which a blocked TS.READ replies even if it asked for more. A waiting client's
// memory is not charged to any budget.
const maxHeld = 1 << 16

// parseReading is stricter than the other commands: it refuses any word beyond its two options and their values.
func parseReading(c *command.Ctx) (*reading, error) {
	options := c.Args(3)
	expected := 0
	if options.Has("block") {
		expected += 3
	}
	if options.Has("max_count") {
		expected += 2
	}
	if options.Left() != expected {
		return nil, command.ErrArity(c.Spec)
	}

	r := &reading{after: -1, most: math.MaxInt}
	if options.Seek("block") {
		r.parseBlock(c, &options)
	}
	if options.Seek("max_count") {
		r.most = options.IntIn(1, math.MaxInt64, errReadMost)
	}
	if r.least > r.most {
		options.Fail(errReadCounts)
	}
	if err := options.Err(); err != nil {
		return nil, err
	}

	from := c.ArgsTo(2, 3)
	if symbolic := from.Flag("-") || from.Flag("+") || from.Flag("$"); !symbolic {
		r.after = takeTime(&from, errReadTime) - 1
	}
	return r, from.Err()
}

func (r *reading) parseBlock(c *command.Ctx, a *command.Args) {
	a.Need(errReadTimeout)
	var err error
	if r.deadline, err = c.TimeoutMillis(a.Next()); err != nil {
		a.Fail(errReadTimeout)
	}
	r.least = a.IntOr(errReadTimeout)
	if r.least <= 0 {
		a.Fail(errReadLeast)
	}
}

// runRead answers TS.READ key (time | - | + | $) [BLOCK milliseconds least] [MAX_COUNT most].
//
// While the command blocks, it runs again after changes of the key, with the reading of its first run. So + and $ keep
// the meaning that they had then. Each run collects the samples anew, and a timeout replies with those of the last run.
func runRead(c *command.Ctx) (err error) {
	var r *reading
	resumed := c.Resumed != nil
	if resumed {
		r = c.Resumed.Job.(*reading)
	} else if r, err = parseReading(c); err != nil {
		return err
	}
	o, exists, err := c.Read(c.Keys[0], timeseries.Is)
	if err != nil {
		return err
	}

	r.found = r.found[:0]
	if exists {
		s := timeseries.Of(o)
		if !resumed {
			r.resolveStart(c.Arg(2), s)
		}
		r.collect(c, s)
	}

	enough := int64(len(r.found)) >= min(r.least, maxHeld)
	deleted := resumed && !exists
	if enough || deleted || c.Budget().Spent() {
		writeSamples(c, r.found, nil)
		return c.Budget().Err()
	}
	if !c.MayBlock() {
		return errReadNested
	}
	return &command.Wait{
		Reason: command.ForKeys, Keys: command.KeyWait{Any: c.Keys, Class: timeseries.Name, WakeOnDelete: true},
		Timeout: command.Timeout{At: r.deadline, Reply: r.replyToTimeout}, Job: r,
	}
}

// resolveStart turns + and $ into times. + starts at the newest sample, and $ after it.
func (r *reading) resolveStart(from []byte, s series.Series) {
	newest, hasSamples := s.Last()
	if !hasSamples {
		return
	}
	switch string(from) {
	case "+":
		r.after = newest.Time - 1
	case "$":
		r.after = newest.Time
	}
}

func (r *reading) collect(c *command.Ctx, s series.Series) {
	if newest, _ := s.Last(); r.after < newest.Time {
		q := series.Query{From: r.after + 1, To: math.MaxInt64, Count: int(r.most), Budget: c.Budget()}
		v := s.View()
		r.found = q.Run(r.found, &v, series.None)
	}
}

func (r *reading) replyToTimeout(w *resp.Writer) {
	w.Array(len(r.found))
	for _, s := range r.found {
		writeSample(w, s)
	}
}
