package jsonpath

import (
	"sigrun/internal/module/json/jsondoc"
	"sigrun/internal/sys/offheap"
)

// calculator runs the functions and the arithmetic for a Finder, and holds the results of the expressions that are
// being evaluated. It keeps them on two stacks, and each test takes back what it has added.
type calculator struct {
	finder *Finder // pays for the work and the memory

	values   []jsondoc.Value
	computed jsondoc.Parser // the content of the values that are in neither the document nor the path
	charged  int            // bytes charged to the budget; at least the size of both stacks
}

// keptAliveFactor is how many bytes of memory are charged per byte of computed values. The buffer grows by a quarter at
// a time, and existing values keep its earlier arrays alive.
const keptAliveFactor = 6

// reserve charges the budget before the stacks grow by one value, and by size bytes of content.
func (c *calculator) reserve(size int) bool {
	const minCharge = 1 << 10
	f := c.finder
	size += c.computed.Size()
	if !f.checkCount(len(c.values)+1) || !f.checkLimit(size, maxComputed) {
		return false
	}

	size = keptAliveFactor*size + (len(c.values)+1)*offheap.SizeOf[jsondoc.Value]()
	if size <= c.charged {
		return true
	}
	more := max(size-c.charged, c.charged/4, minCharge) // charge in steps of a quarter, as the slices grow
	c.charged += more
	return f.checkGranted(f.Budget.Take(more))
}

// reserveString charges for the work and the memory of computing a string of size bytes.
func (c *calculator) reserveString(size int) bool {
	return c.finder.spend(size/bytesPerCompare) && c.reserve(size)
}

// release empties the stacks, and gives their memory back to the budget.
func (c *calculator) release() {
	const maxKeptBytes = 32 << 10
	c.finder.Budget.Release(c.charged)
	if c.charged > maxKeptBytes {
		*c = calculator{}
	}
	c.values = c.values[:0]
	c.computed.Truncate(0)
	c.charged = 0
}

// mark starts a result.
func (c *calculator) mark() int { return len(c.values) }

// push adds a value to the result that has been started, and reports whether the evaluation may go on.
func (c *calculator) push(v jsondoc.Value) bool {
	if !c.finder.spend(1) || !c.reserve(0) {
		return false
	}
	c.values = append(c.values, v)
	return true
}

// pushedSince ends the result that started at mark.
func (c *calculator) pushedSince(mark int, form form) result { return result{c.values[mark:], form} }

// one makes a result of a single value.
func (c *calculator) one(v jsondoc.Value) result {
	mark := c.mark()
	c.push(v)
	return c.pushedSince(mark, single)
}
