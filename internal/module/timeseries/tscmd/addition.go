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
		return int64(c.Now()), nil
	case !ok:
		return 0, errTime
	case t < 0:
		return 0, errNegativeTime
	default:
		return t, nil
	}
}

// addition is one sample on its way into a series, and what became of it.
type addition struct {
	series.Sample
	args    [][]byte      // the command's arguments, from this sample's key on
	policy  series.Policy // duplicate policy; 0 selects the series' policy
	outcome series.Outcome
	// nearDuplicate is set if the sample is within the IGNORE limits of the newest one, so that the policy LAST drops
	// it.
	nearDuplicate bool
	inserted      bool // the sample was out of order, and its timestamp was new
}

// The positions in addition.args.
const (
	keyArg = iota
	timeArg
	valueArg
)

func (a *addition) parse(c *command.Ctx, args [][]byte) (err error) {
	a.args = args
	a.outcome = series.Refused // overwritten once the sample is stored

	var ok bool
	if a.Value, ok = parseValue(args[valueArg], c.Origin == command.FromReplay); !ok {
		return errValue
	}
	a.Time, err = timeOrNow(c, args[timeArg])
	return err
}

// verbatim reports whether the arguments can be propagated as they are: they do the same on any server and at any time.
func (a *addition) verbatim() bool {
	return a.outcome == series.Appended && !a.nearDuplicate && string(a.args[timeArg]) != "*"
}

// storedUnderAnyPolicy reports whether a was stored, and would be whatever the policy for duplicates.
func (a *addition) storedUnderAnyPolicy() bool {
	return a.inserted || a.outcome == series.Appended && !a.nearDuplicate
}

// propagate spells out the time and the policy, because a replica has its own clock and its own default.
func (a *addition) propagate(c *command.Ctx) {
	if a.outcome.Changed() {
		c.Effect([]byte("TS.ADD"), a.args[keyArg], decimal(a.Time), a.args[valueArg],
			[]byte("ON_DUPLICATE"), []byte(a.policy.String()))
	}
}

// propagateAll propagates the samples of TS.MADD. They stay in one command where they can, so that a replica saves the
// same work on a backfill.
func propagateAll(c *command.Ctx, done []addition) {
	batch := [][]byte{[]byte("TS.MADD")}
	flush := func() {
		if len(batch) > 1 {
			c.Effect(batch...)
			batch = batch[:1]
		}
	}
	for i := range done {
		if a := &done[i]; a.storedUnderAnyPolicy() {
			batch = append(batch, a.args[keyArg], decimal(a.Time), a.args[valueArg])
		} else if a.outcome.Changed() {
			flush()
			a.propagate(c)
		}
	}
	flush()
}
