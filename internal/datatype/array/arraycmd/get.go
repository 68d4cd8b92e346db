package arraycmd

import (
	"math"

	"sigrun/internal/command"
	"sigrun/internal/datatype/array"
)

// maxRange is how many indexes ARGETRANGE may cover. Its reply has an element even for an empty place.
const maxRange = 1_000_000

const errLongRange = command.ReplyError("ERR range exceeds maximum of 1000000 items")

// runARCount answers ARCOUNT key: the number of elements.
func runARCount(c *command.Ctx) error {
	a, err := read(c)
	if err == nil {
		c.W.Int(int64(a.Count()))
	}
	return err
}

// runARLen answers ARLEN key: the highest index plus 1.
func runARLen(c *command.Ctx) error {
	a, err := read(c)
	if err == nil {
		replyUint(c.W, a.Length())
	}
	return err
}

// runARGet answers ARGET key index: the value, or null.
func runARGet(c *command.Ctx) error {
	a, err := read(c)
	if err != nil {
		return err
	}
	index, ok := parseIndex(c.Arg(2))
	if !ok {
		return errIndex
	}
	w := a.Walker()
	replyAt(c, &w, index)
	return nil
}

func replyAt(c *command.Ctx, w *array.Walker, index uint64) {
	if v, ok := w.Get(index); ok {
		c.W.Entry(v)
	} else {
		c.W.Null()
	}
}

// runARMGet answers ARMGET key index …: a value or null for each.
func runARMGet(c *command.Ctx) error {
	a, err := read(c)
	if err != nil {
		return err
	}
	indexes := c.Argv[2:]
	if err := checkIndexes(indexes, 1); err != nil {
		return err
	}
	c.W.Array(len(indexes))
	w := a.Walker()
	for _, index := range indexes {
		if !c.ChargeReply(0) {
			return c.Budget().Err()
		}
		replyAt(c, &w, indexOf(index))
	}
	return nil
}

// runARGetRange answers ARGETRANGE key start end: a value or null for each index, in the direction of the range.
func runARGetRange(c *command.Ctx) error {
	args := c.Args(2)
	from, to := nextIndex(&args), nextIndex(&args)
	a, err := readAfter(c, &args)
	if err != nil {
		return err
	}
	if distance(from, to) >= maxRange {
		return errLongRange
	}
	places := int(distance(from, to)) + 1
	if !c.ChargeReply(places * len("$-1\r\n")) {
		return c.Budget().Err()
	}

	c.W.Array(places)
	written := 0
	for elements := range a.Batches(from, to) {
		for i := range elements {
			place := int(distance(from, elements[i].Index))
			replyNulls(c, place-written)
			c.W.Entry(elements[i].Value)
			written = place + 1
		}
	}
	replyNulls(c, places-written)
	return nil
}

func distance(a, b uint64) uint64 { return max(a, b) - min(a, b) }

func replyNulls(c *command.Ctx, n int) {
	for range n {
		c.W.Null()
	}
}

// runARScan answers ARSCAN key start end [LIMIT n]: pairs of index and value, in the direction of the range.
func runARScan(c *command.Ctx) error {
	args := c.Args(2)
	from, to := nextIndex(&args), nextIndex(&args)
	limit := int64(math.MaxInt64)
	switch {
	case !args.More():
	case args.Left() != 2:
		args.Fail(errArity(c))
	case args.Flag("limit"):
		limit = nextLimit(&args)
	default:
		args.Fail(command.ErrSyntax)
	}
	a, err := readAfter(c, &args)
	if err != nil {
		return err
	}

	mark, n := c.W.Mark(), 0
	for index, v := range a.Range(from, to) {
		replyPair(c.W, index, v)
		n++
		if int64(n) == limit {
			break
		}
	}
	c.W.PatchArray(mark, n)
	return nil
}
