package arraycmd

import (
	"slices"

	"sigrun/internal/command"
	"sigrun/internal/datatype/array"
	"sigrun/internal/ds/listpack"
)

const errIndexOverflow = command.ReplyError("ERR array index overflow")

// runARSet answers ARSET key index value …: the number of new elements.
func runARSet(c *command.Ctx) error {
	index, ok := parseIndex(c.Arg(2))
	values := c.Argv[3:]
	switch {
	case !ok:
		return errIndex
	case overflows(index, values):
		return errIndexOverflow
	}
	var t target
	if err := t.openToWrite(c); err != nil {
		return err
	}
	before := t.array.Count()
	t.array.SetAll(index, values)
	c.W.Int(int64(t.array.Count() - before))
	t.done(c, len(values))
	return nil
}

// overflows reports whether storing values from index on would go past array.MaxIndex.
func overflows(index uint64, values [][]byte) bool {
	return index > array.MaxIndex-uint64(len(values)-1)
}

// runARMSet answers ARMSET key index value …: the number of new elements.
func runARMSet(c *command.Ctx) error {
	pairs := c.Argv[2:]
	if len(pairs)%2 != 0 {
		return errArity(c)
	}
	if err := checkIndexes(pairs, 2); err != nil {
		return err
	}
	var t target
	if err := t.openToWrite(c); err != nil {
		return err
	}
	before := t.array.Count()
	w := t.array.Walker()
	for pair := range slices.Chunk(pairs, 2) {
		w.Set(indexOf(pair[0]), listpack.TextEntry(pair[1]))
	}
	c.W.Int(int64(t.array.Count() - before))
	t.done(c, len(pairs)/2)
	return nil
}

// runARDel answers ARDEL key index …: how many elements it has deleted.
func runARDel(c *command.Ctx) error { return deleteRanges(c, 1) }

// runARDelRange answers ARDELRANGE key start end …: how many elements it has deleted.
func runARDelRange(c *command.Ctx) error { return deleteRanges(c, 2) }

// deleteRanges deletes ranges that are each given by one or two arguments.
func deleteRanges(c *command.Ctx, width int) error {
	indexes := c.Argv[2:]
	if len(indexes)%width != 0 {
		return errArity(c)
	}
	if err := checkIndexes(indexes, 1); err != nil {
		return err
	}
	var t target
	err := t.open(c)
	if !t.exists {
		return c.OrZero(err)
	}
	deleted := 0
	for ends := range slices.Chunk(indexes, width) {
		deleted += t.array.Delete(indexOf(ends[0]), indexOf(ends[width-1]))
	}
	if deleted > 0 {
		t.done(c, deleted)
	}
	c.W.Int(int64(deleted))
	return nil
}
