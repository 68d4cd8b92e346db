package bitmapcmd

import (
	"bytes"
	"slices"

	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/datatype/bitmap"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/value"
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

// source is the value of a source key. It is valid until the result is stored.
type source struct {
	o     value.Object
	found bool
}

// stackSources is the number of sources for which BITOP allocates no memory.
const stackSources = 16

// text returns a view of the source, or nil if its key is absent. An integer is formatted into buf, which needs
// num.MaxIntLen bytes.
func (s source) text(buf []byte) []byte {
	if !s.found {
		return nil
	}
	return text(s.o, buf)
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
	var room [stackSources]source
	sources := room[:0]
	for _, k := range c.Keys[1:] {
		o, found, err := c.Read(k, value.Object.IsString)
		if err != nil {
			return err
		}
		s := source{o, found}
		sources = append(sources, s)
		size = max(size, len(s.text(buf[:])))
	}
	if op == opOne { // needs a temporary value as large as its result
		return c.WithScratchHeap(2*size, func(h *offheap.Heap) { op.store(c, sources, size, h) })
	}
	if err := c.Reserve(size); err != nil {
		return err
	}
	op.store(c, sources, size, nil)
	return nil
}

// store stores the outcome, of size bytes, and replies.
func (op operation) store(c *command.Ctx, sources []source, size int, scratch *offheap.Heap) {
	dst := c.Keys[0]
	switch {
	case size > 0:
		var overwrite command.Overwrite
		overwrite.Begin(c, dst)
		result := combine(c.Tx.Heap(dst), op, sources, size, scratch)
		added := c.Tx.Strings().SetBlock(dst, result, size, keyspace.NoExpiry)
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

// combine computes the result, of size bytes, in a new block on h.
func combine(h *offheap.Heap, op operation, sources []source, size int, scratch *offheap.Heap) offheap.Ref {
	r := h.AllocString(size)
	out := h.Space().Bytes(r, size)
	switch steps := operations[op].steps; {
	case op == opOne && len(sources) <= 2:
		fold(opXor, out, sources)
	case op == opOne:
		exactlyOne(scratch, out, sources)
	case steps != nil:
		fold(opOr, out, sources[1:])
		var buf [num.MaxIntLen]byte
		first := sources[0].text(buf[:])
		for _, step := range steps {
			step.apply(out, out, first)
		}
	default:
		fold(op, out, sources)
	}
	return r
}

// fold combines the sources into out by AND, OR, XOR or NOT.
func fold(op operation, out []byte, sources []source) {
	var bufA, bufB [num.MaxIntLen]byte
	a := sources[0].text(bufA[:])
	switch {
	case op == opNot:
		bitmap.Not(out, a)
	case len(sources) == 1:
		clear(out[copy(out, a):])
	}
	for _, s := range sources[1:] {
		op.apply(out, a, s.text(bufB[:]))
		a = out
	}
}

// exactlyOne sets the bits of out that exactly one source has. It borrows a block of the same size from h.
func exactlyOne(h *offheap.Heap, out []byte, sources []source) {
	scratch := h.AllocString(len(out))
	defer h.Free(scratch, offheap.Values)
	repeated := h.Space().Bytes(scratch, len(out))
	clear(repeated)
	clear(out)
	var buf [num.MaxIntLen]byte
	for _, s := range sources {
		bitmap.Tally(out, repeated, s.text(buf[:]))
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
