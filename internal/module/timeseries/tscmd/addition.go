package tscmd

import (
	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/module/timeseries/series"
)

const (
	errValue        = tsErr + "invalid value"
	errTime         = tsErr + "invalid timestamp"
	errNegativeTime = tsErr + "invalid timestamp, must be a nonnegative integer"
)

// timeOrNow reads a time, or * for the present.
func timeOrNow(c *command.Ctx, b []byte) (int64, error) {
	switch t, ok := num.ParseInt(b); {
	case string(b) == "*":
		return c.Now(), nil
	case !ok:
		return 0, errTime
	case t < 0:
		return 0, errNegativeTime
	default:
		return t, nil
	}
}

// addition is one sample on its way into a series.
type addition struct {
	series.Sample
	args     words         // key, time and value
	policy   series.Policy // 0 for that of the series
	outcome  series.Outcome
	near     bool // to the newest sample, so that the policy LAST ignores it
	inserted bool // late, and at a time that had no sample
}

func (a *addition) parse(c *command.Ctx, args words) (err error) {
	var ok bool
	a.args, a.outcome = args, series.Refused
	if a.Value, ok = parseValue(args[2], c.Origin == command.FromReplay); !ok {
		return errValue
	}
	a.Time, err = timeOrNow(c, args[1])
	return err
}

// verbatim reports whether the arguments do the same anywhere and at any time.
func (a *addition) verbatim() bool {
	return a.outcome == series.Appended && !a.near && string(a.args[1]) != "*"
}

func (a *addition) changed() bool { return a.outcome <= series.Amended }

// ignoresPolicy reports whether a was stored, and would be under any policy for duplicates.
func (a *addition) ignoresPolicy() bool {
	return a.inserted || a.outcome == series.Appended && !a.near
}

// addEffects propagates the samples of TS.MADD. They stay together where they can, so that a
// replica saves the same work on a backfill.
func addEffects(c *command.Ctx, done []addition) {
	batch := [][]byte{[]byte("TS.MADD")}
	flush := func() {
		if len(batch) > 1 {
			c.Effect(batch...)
			batch = batch[:1]
		}
	}
	for i := range done {
		if a := &done[i]; a.ignoresPolicy() {
			batch = append(batch, a.args[0], decimal(a.Time), a.args[2])
		} else if a.changed() {
			flush()
			a.addEffect(c)
		}
	}
	flush()
}

func (a *addition) addEffect(c *command.Ctx) {
	if a.changed() {
		c.Effect([]byte("TS.ADD"), a.args[0], decimal(a.Time), a.args[2], []byte("ON_DUPLICATE"), []byte(a.policy.String()))
	}
}
