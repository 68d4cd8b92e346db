package arraycmd

import (
	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/datatype/array"
	"sigrun/internal/ds/listpack"
)

const (
	errInsertOverflow = command.ReplyError("ERR insert index overflow")
	errSize           = command.ReplyError("ERR invalid size")
	errSizeSign       = command.ReplyError("ERR size must be positive")
	errCount          = command.ReplyError("ERR invalid COUNT")
)

// runARInsert answers ARINSERT key value …: the index of the last value.
func runARInsert(c *command.Ctx) error {
	var t target
	if err := t.openToWrite(c); err != nil {
		return err
	}
	first, values := t.array.Next(), c.Argv[2:]
	if overflows(first, values) { // never true for a new array, so none is leaked
		return errInsertOverflow
	}
	t.array.SetAll(first, values)
	t.array.SetNext(first + uint64(len(values)))
	replyUint(c.W, t.array.Next()-1)
	t.done(c, len(values))
	return nil
}

// runARRing answers ARRING key size value …: the index of the last value.
func runARRing(c *command.Ctx) error {
	size, ok := num.ParseInt(c.Arg(2))
	switch {
	case !ok:
		return errSize
	case size <= 0:
		return errSizeSign
	}
	var t target
	if err := t.openToWrite(c); err != nil {
		return err
	}
	t.array.FitRing(uint64(size))
	values, w := c.Argv[3:], t.array.Walker()
	for _, text := range values {
		index := t.array.Next() % uint64(size)
		w.Set(index, listpack.TextEntry(text))
		t.array.SetNext(index + 1)
	}
	replyUint(c.W, t.array.Next()-1)
	t.done(c, len(values))
	return nil
}

// runARNext answers ARNEXT key: the index of the next insert, or null if there is none left.
func runARNext(c *command.Ctx) error {
	a, err := read(c)
	switch {
	case err != nil:
	case a.Next() > array.MaxIndex:
		c.W.Null()
	default:
		replyUint(c.W, a.Next())
	}
	return err
}

// runARSeek answers ARSEEK key index: 1, or 0 for a missing key. The index may lie just beyond the highest one.
func runARSeek(c *command.Ctx) error {
	next, ok := num.ParseLooseUint(c.Arg(2))
	if !ok {
		return errIndex
	}
	var t target
	err := t.open(c)
	if !t.exists {
		return c.OrZero(err)
	}
	t.array.SetNext(next)
	t.done(c, 1)
	c.W.Int(1)
	return nil
}

// runARLastItems answers ARLASTITEMS key count [REV]: the newest values, oldest first unless REV is given. It skips
// unused indexes. Redis 8.8 counts them, and so misses elements.
func runARLastItems(c *command.Ctx) error {
	args := c.Args(2)
	count := args.IntOr(errCount)
	if args.Err() == nil && count <= 0 {
		c.W.Array(0)
		return nil
	}
	if args.Left() > 1 {
		args.Fail(errArity(c))
	}
	newestFirst := args.Flag("rev")
	if args.More() {
		args.Fail(command.ErrSyntax)
	}
	a, err := readAfter(c, &args)
	if err != nil {
		return err
	}

	n := int(min(count, int64(a.Count())))
	c.W.Array(n)
	for v := range a.Newest(n, newestFirst) {
		c.W.Entry(v)
	}
	return nil
}
