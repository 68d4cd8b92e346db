package lua

import (
	"runtime"
	"runtime/metrics"
)

// Scripts are run by Go functions that call each other, so each of their calls takes room
// on the stack of a goroutine. Go ends the process when one takes a gigabyte, and
// coroutines have one each. So whoever nests calls, or has coroutines, is looked after:
// every so many ticks it is asked how much more memory all stacks of the process take
// than at first.

const (
	shallow   = 8         // nested calls that nobody looks after
	minStacks = 128 << 20 // bytes that stacks may take whatever the memory limit: 20,000 simple calls need them
	maxStacks = 256 << 20 // the same, if there is none
	restful   = 16 << 20  // bytes of stacks that may stay when a script has ended
)

const (
	stacksMetric  = "/memory/classes/heap/stacks:bytes"
	objectsMetric = "/memory/classes/heap/objects:bytes" // with those that nobody can reach
)

// stackWatch is what checkStacks knows about the present run.
type stackWatch struct {
	others  int  // bytes of stacks that were there when it was first looked after; -1 before
	deep    bool // the script took much room on stacks
	resumed bool // the script has resumed a coroutine
}

// stacks returns the bytes that the stacks of all goroutines take.
func stacks() int { return heapBytes(stacksMetric) }

func heapBytes(metric string) int {
	sample := [1]metrics.Sample{{Name: metric}}
	metrics.Read(sample[:])
	return int(sample[0].Value.Uint64())
}

// checkStacks raises an error if the stacks take too much.
func (st *State) checkStacks() {
	t := st.current()
	if t.depth <= shallow && !st.watch.resumed {
		return
	}
	if st.watch.others < 0 {
		st.watch.others = min(stacks(), maxStacks/2) // never so much that a stack of half a gigabyte passes
	}
	limit := maxStacks
	if st.MemoryLimit > 0 {
		limit = min(max(st.MemoryLimit, minStacks), maxStacks)
	}
	n := stacks() - st.watch.others
	st.watch.deep = st.watch.deep || n > restful
	if n > limit {
		st.budget = 0 // if pcall catches this, the next tick checks again
		t.Raise(String(t.where() + "stack overflow"))
	}
}

// shrinkStacks gives back what a script took that nested its calls deeply. A collection
// halves a stack that is hardly used.
func (st *State) shrinkStacks() {
	for i := 0; st.watch.deep && i < 10 && stacks()-st.watch.others > restful; i++ {
		runtime.GC()
	}
	st.watch.deep = false
}
