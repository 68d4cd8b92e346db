package arraycmd

import (
	"math/bits"

	"sigrun/internal/command"
	"sigrun/internal/datatype/array"
)

// Most of ARINFO describes Redis's data structure, which divides the indexes into slices. Sigrun stores arrays
// differently, so it reports what Redis would have with its default settings, had the elements been added in order.
const (
	sliceSize     = 4096
	maxSparse     = 10   // a slice with more elements than this is dense
	minCapacity   = 4    // smallest capacity of a sparse slice or a block directory
	slicesInBlock = 2048 // with more slices, the directory has two levels
)

// layout is how the elements of an array fall into slices.
type layout struct {
	dense, sparse slicesOfKind
	blocks        uint64 // number of blocks that contain a slice
}

type slicesOfKind struct{ slices, capacity, elements uint64 }

// runARInfo answers ARINFO key [FULL]: a map of figures.
func runARInfo(c *command.Ctx) error {
	args := c.Args(2)
	full := args.Flag("full")
	if args.More() {
		args.Fail(command.ErrSyntax)
	}
	a, err := readAfter(c, &args)
	if err != nil {
		return err
	}
	if a.Count() == 0 {
		return command.ErrNoKey
	}

	mark, pairs := c.W.Mark(), 0
	name := func(text string) {
		c.W.BulkString(text)
		pairs++
	}
	integer := func(text string, n uint64) {
		name(text)
		replyUint(c.W, n)
	}
	ratio := func(text string, a, b uint64) {
		name(text)
		c.W.Double(float64(a) / float64(max(b, 1)))
	}

	l := layoutOf(a)
	directory, blocks := l.directory(a.Length())
	integer("count", uint64(a.Count()))
	integer("len", a.Length())
	integer("next-insert-index", a.Next()%(array.MaxIndex+1)) // 0 if the indexes are exhausted
	integer("slices", l.dense.slices+l.sparse.slices)
	integer("directory-size", directory)
	integer("super-dir-entries", blocks)
	integer("slice-size", sliceSize)
	if full {
		integer("dense-slices", l.dense.slices)
		integer("sparse-slices", l.sparse.slices)
		ratio("avg-dense-size", l.dense.capacity, l.dense.slices)
		ratio("avg-dense-fill", l.dense.elements, l.dense.capacity)
		ratio("avg-sparse-size", l.sparse.capacity, l.sparse.slices)
	}
	c.W.PatchMap(mark, pairs)
	return nil
}

// layoutOf computes the layout of a, which must not be empty.
func layoutOf(a array.Array) layout {
	const blockSize = sliceSize * slicesInBlock
	l := layout{blocks: 1}
	var first, last, n uint64 // index range and element count of the current slice
	add := func(from, to uint64) {
		if n > 0 && from/blockSize != last/blockSize {
			l.blocks++
		}
		if n > 0 && from/sliceSize != last/sliceSize {
			l.addSlice(last-first+1, n)
			n = 0
		}
		if n == 0 {
			first = from
		}
		last = to
		n += to - from + 1
	}
	for from, to := range a.Runs(0, array.MaxIndex) {
		for from/sliceSize != to/sliceSize {
			endOfSlice := from | (sliceSize - 1)
			add(from, endOfSlice)
			from = endOfSlice + 1
		}
		add(from, to)
	}
	l.addSlice(last-first+1, n)
	return l
}

// addSlice counts a slice whose n elements are spread over span indexes.
func (l *layout) addSlice(span, n uint64) {
	kind, capacity := &l.dense, powerOfTwo(span)
	if n <= maxSparse {
		kind, capacity = &l.sparse, min(max(powerOfTwo(n), minCapacity), maxSparse)
	}
	kind.slices++
	kind.capacity += capacity
	kind.elements += n
}

// directory returns the capacity of the top directory, and the number of blocks in it if it has two levels.
func (l *layout) directory(length uint64) (capacity, blocks uint64) {
	if slices := (length-1)/sliceSize + 1; slices <= slicesInBlock {
		return powerOfTwo(slices), 0
	}
	return max(powerOfTwo(l.blocks), minCapacity), l.blocks
}

// powerOfTwo rounds up n, which is at least 1.
func powerOfTwo(n uint64) uint64 { return 1 << bits.Len64(n-1) }
