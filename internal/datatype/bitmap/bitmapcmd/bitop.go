package bitmapcmd

import (
	"bytes"
	"slices"

	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/datatype/bitmap"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/sys/offheap"
)

const errBitOpNot = command.ReplyError("ERR BITOP NOT must be called with a single source key.")

// operation is what BITOP does.
type operation uint8

const (
	opAnd operation = iota
	opOr
	opXor
	opNot
	opDiff
	opDiff1
	opAndOr
	opOne
)

// operations describes each operation.
//
// DIFF, DIFF1 and ANDOR compare the first source, X, with the union Y of the others. They start from Y, and each of
// their steps combines the result so far with X by AND, OR or XOR.
var operations = [...]struct {
	word  string
	steps []operation
}{
	opAnd:   {word: "AND"},
	opOr:    {word: "OR"},
	opXor:   {word: "XOR"},
	opNot:   {word: "NOT"},
	opDiff:  {"DIFF", []operation{opAnd, opXor}}, // X and not Y
	opDiff1: {"DIFF1", []operation{opOr, opXor}}, // Y and not X
	opAndOr: {"ANDOR", []operation{opAnd}},       // X and Y
	opOne:   {word: "ONE"},                       // the bits that exactly one source has
}

// parseOperation reads the operation of BITOP.
func parseOperation(c *command.Ctx) (operation, error) {
	a, oneSource := c.Args(1), len(c.Keys) == 2
	for i := range operations {
		op, o := operation(i), &operations[i]
		switch {
		case !a.Flag(o.word):
		case op == opNot && !oneSource:
			return op, errBitOpNot
		case o.steps != nil && oneSource:
			return op, command.Errorf("ERR BITOP %s must be called with at least two source keys.", o.word)
		default:
			return op, nil
		}
	}
	return 0, command.ErrSyntax
}

// apply combines a and b into dst. It uses a switch because a table of functions would make the arguments escape to the
// heap.
func (op operation) apply(dst, a, b []byte) {
	switch op {
	case opAnd:
		bitmap.And(dst, a, b)
	case opOr:
		bitmap.Or(dst, a, b)
	case opXor:
		bitmap.Xor(dst, a, b)
	}
}

// runBitOp answers BITOP operation destkey key [key …]: the size of the result, which is that of the longest source.
// Shorter sources are padded with zeros. An empty result deletes destkey.
func runBitOp(c *command.Ctx) error {
	op, err := parseOperation(c)
	if err != nil {
		return err
	}
	size := 0
	var buf [num.MaxIntLen]byte
	for _, k := range c.Keys[1:] {
		b, _, err := read(c, k, buf[:])
		if err != nil {
			return err
		}
		size = max(size, len(b))
	}
	if op == opOne { // needs a temporary value as large as its result
		return c.WithScratchHeap(2*size, func(h *offheap.Heap) { op.store(c, size, h) })
	}
	if err := c.ReserveRoom(size); err != nil {
		return err
	}
	op.store(c, size, nil)
	return nil
}

// store stores the outcome, of size bytes, and replies.
func (op operation) store(c *command.Ctx, size int, scratch *offheap.Heap) {
	dst := c.Keys[0]
	switch {
	case size > 0:
		var overwrite command.Overwrite
		overwrite.Begin(c, dst)
		added := c.Tx.Strings().SetBlock(dst, combine(c, op, size, scratch), size, keyspace.NoExpiry)
		if added {
			c.Event(command.EventNew, "new", dst.B)
		}
		overwrite.Notify(c, dst)
		c.Event(command.EventString, "set", dst.B)
	case c.Tx.Delete(dst):
		c.Event(command.EventGeneric, "del", dst.B)
	}
	if isNewer := op > opNot; isNewer && c.Propagating() {
		op.propagate(c, size)
	}
	c.W.Int(int64(size))
}

// combine computes the result, of size bytes, in a new block on the destination's heap. The sources must have been
// type-checked by read.
func combine(c *command.Ctx, op operation, size int, scratch *offheap.Heap) offheap.Ref {
	h, sources := c.Tx.Heap(c.Keys[0]), c.Keys[1:]
	r := h.AllocString(size)
	out := h.Space().Bytes(r, size)
	switch steps := operations[op].steps; {
	case op == opOne:
		exactlyOne(c, scratch, out, sources)
	case steps != nil:
		fold(c, opOr, out, sources[1:])
		var buf [num.MaxIntLen]byte
		first := reread(c, sources[0], buf[:])
		for _, step := range steps {
			step.apply(out, out, first)
		}
	default:
		fold(c, op, out, sources)
	}
	return r
}

// fold combines the sources into out by AND, OR, XOR or NOT.
func fold(c *command.Ctx, op operation, out []byte, sources []keyspace.Key) {
	var bufA, bufB [num.MaxIntLen]byte
	a := reread(c, sources[0], bufA[:])
	switch {
	case op == opNot:
		bitmap.Not(out, a)
	case len(sources) == 1:
		clear(out[copy(out, a):])
	}
	for _, k := range sources[1:] {
		op.apply(out, a, reread(c, k, bufB[:]))
		a = out
	}
}

// exactlyOne sets the bits of out that exactly one source has. It borrows a block of the same size from h.
func exactlyOne(c *command.Ctx, h *offheap.Heap, out []byte, sources []keyspace.Key) {
	scratch := h.AllocString(len(out))
	defer h.Free(scratch, offheap.Values)
	repeated := h.Space().Bytes(scratch, len(out))
	clear(repeated)
	clear(out)
	var buf [num.MaxIntLen]byte
	for _, k := range sources {
		bitmap.Tally(out, repeated, reread(c, k, buf[:]))
	}
	bitmap.Or(out, out, repeated)
	bitmap.Xor(out, out, repeated)
}

// Command names used in effects.
var wordBitOp, wordDel, wordSet = []byte("BITOP"), []byte("DEL"), []byte("SET")

// propagate rewrites an operation that Valkey and Redis 7 lack as commands that they have. It prefers a short series of
// BITOPs. For ONE, or if the destination is the first source, it has to SET the whole result.
func (op operation) propagate(c *command.Ctx, size int) {
	dst, first, steps := c.Keys[0], c.Keys[1], operations[op].steps
	switch {
	case size == 0:
		c.Effect(wordDel, dst.B)
	case steps == nil || bytes.Equal(dst.B, first.B):
		var buf [num.MaxIntLen]byte
		c.Effect(wordSet, dst.B, reread(c, dst, buf[:]))
	default:
		const secondSource = 4
		c.Effect(slices.Concat([][]byte{wordBitOp, opOr.word(), dst.B}, c.Argv[secondSource:])...)
		for _, step := range steps {
			c.Effect(wordBitOp, step.word(), dst.B, dst.B, first.B)
		}
	}
}

func (op operation) word() []byte { return []byte(operations[op].word) }

// reread returns the string at k, which the command has already looked up, without counting another access. It returns
// nil if the key is absent.
func reread(c *command.Ctx, k keyspace.Key, buf []byte) []byte {
	o, ok := c.Tx.LookupRaw(k)
	if !ok || c.Tx.Expiry().Hides(o) {
		return nil
	}
	return text(o, buf)
}
