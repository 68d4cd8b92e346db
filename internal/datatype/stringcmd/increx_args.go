package stringcmd

import (
	"math"

	"sigrun/internal/base/num"
	"sigrun/internal/command"
)

const (
	errIncrementInt      = command.ReplyError("ERR Increment is not an integer or out of range")
	errIncrementFloat    = command.ReplyError("ERR Increment is not a valid float")
	errIncrementInfinite = command.ReplyError("ERR BYFLOAT increment cannot be Infinity")
	errBoundsCross       = command.ReplyError("ERR LBOUND can't be greater than UBOUND")
	errENX               = command.ReplyError("ERR ENX flag requires an expiration")
)

// bounded is an increment, with the bounds of its result.
type bounded[T any] struct{ by, lower, upper T }

// incrExArgs is INCREX parsed.
type incrExArgs struct {
	when     condition // always, ifAbsent or ifPresent
	isFloat  bool
	ints     bounded[int64]          // unless isFloat
	floats   bounded[num.LongDouble] // if isFloat
	saturate bool
	expiry   command.Expiry
	enx      bool // the expiry applies only to a key that has none

	hasIncrement     bool
	lowerAt, upperAt int // the arguments that hold the bounds; 0 for none
}

// parse reads INCREX key [NX|XX] [BYINT n|BYFLOAT x] [LBOUND l] [UBOUND u] [SATURATE]
// [EX s|PX ms|EXAT s|PXAT ms|PERSIST] [ENX]. The options may come in any order, each once.
func (p *incrExArgs) parse(c *command.Ctx) error {
	p.ints.by = 1
	a := c.Args(2)
	for a.More() {
		p.option(c, &a)
	}
	if a.Err() != nil {
		return a.Err()
	}
	if err := p.parseBounds(c); err != nil {
		return err
	}
	if p.enx && !p.expiry.Timed() {
		return errENX
	}
	return nil
}

func (p *incrExArgs) option(c *command.Ctx, a *command.Args) {
	hasExpiry := p.expiry.Timed() || p.expiry.Persistent()
	switch {
	case !p.hasIncrement && a.Option("byint"):
		p.ints.by, p.hasIncrement = a.IntOr(errIncrementInt), true
	case !p.hasIncrement && a.Option("byfloat"):
		p.floats.by, p.hasIncrement, p.isFloat = floatIncrement(a), true, true
	case !hasExpiry && a.Expiry(&p.expiry):
	case !hasExpiry && !p.enx && a.Persist(&p.expiry):
	case !p.enx && !p.expiry.Persistent() && a.Flag("enx"):
		p.enx = true
	case p.lowerAt == 0 && a.Option("lbound"):
		p.lowerAt = skipArgument(c, a)
	case p.upperAt == 0 && a.Option("ubound"):
		p.upperAt = skipArgument(c, a)
	case !p.saturate && a.Flag("saturate"):
		p.saturate = true
	case p.when == always && a.Flag("nx"):
		p.when = ifAbsent
	case p.when == always && a.Flag("xx"):
		p.when = ifPresent
	default:
		a.Fail(command.ErrSyntax)
	}
}

// skipArgument takes the next argument, and returns its index. The type of a bound depends on options that may follow.
func skipArgument(c *command.Ctx, a *command.Args) int {
	at := len(c.Argv) - a.Left()
	a.Next()
	return at
}

func floatIncrement(a *command.Args) num.LongDouble {
	by, ok := num.ParseLongDouble(a.Next())
	switch {
	case !ok:
		a.Fail(errIncrementFloat)
	case !by.Finite():
		a.Fail(errIncrementInfinite)
	}
	return by
}

// parseBounds reads the bounds, which default to the limits of the type.
func (p *incrExArgs) parseBounds(c *command.Ctx) error {
	if p.isFloat {
		p.floats.lower, p.floats.upper = num.MaxLongDouble().Neg(), num.MaxLongDouble()
		err := p.floats.parse(c.Argv, p.lowerAt, p.upperAt, num.ParseLongDouble, "a valid float")
		if err == nil && p.floats.lower.Compare(p.floats.upper) > 0 {
			return errBoundsCross
		}
		return err
	}
	p.ints.lower, p.ints.upper = math.MinInt64, math.MaxInt64
	err := p.ints.parse(c.Argv, p.lowerAt, p.upperAt, num.ParseInt, "an integer or out of range")
	if err == nil && p.ints.upper < p.ints.lower {
		return errBoundsCross
	}
	return err
}

// parse reads the LBOUND and UBOUND arguments that are present. what completes the error "… is not ".
func (b *bounded[T]) parse(argv [][]byte, lowerAt, upperAt int, number func([]byte) (T, bool), what string) error {
	ok := true
	if lowerAt != 0 {
		b.lower, ok = number(argv[lowerAt])
	}
	if !ok {
		return command.ReplyError("ERR LBOUND is not " + what)
	}
	if upperAt != 0 {
		b.upper, ok = number(argv[upperAt])
	}
	if !ok {
		return command.ReplyError("ERR UBOUND is not " + what)
	}
	return nil
}
