package lua

import (
	"runtime"
	"runtime/metrics"
)

// Scripts are run by Go functions that call each other, so each Lua call takes room on a goroutine's stack. Go ends
// the process when a stack reaches a gigabyte, and every coroutine has a stack of its own. Go reports only the size of
// all stacks together, so checkStacks watches how much that total grows during a run. The growth may be due to a
// script in another State. A script is therefore only checked while it nests deeply or has many coroutines.

const (
	shallow       = 256       // nested calls of simple functions that need no check
	fewCoroutines = 8         // coroutines that need no check
	minStacks     = 128 << 20 // bytes that stacks may take whatever the memory limit: 20,000 simple calls need them
	maxStacks     = 256 << 20 // the same, if there is none
	restful       = 16 << 20  // bytes of stacks that may stay when a script has ended
)

const (
	stacksMetric  = "/memory/classes/heap/stacks:bytes"
	objectsMetric = "/memory/classes/heap/objects:bytes" // with those that nobody can reach
)

// stackWatch is what checkStacks knows about the present run.
type stackWatch struct {
	others  int  // bytes of stacks that were there at the first check; -1 before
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

// nestsDeeply weighs each active call by its cost, which grows with the nesting inside the function.
func (t *Thread) nestsDeeply() bool {
	if t.depth > shallow {
		return true
	}
	weight := 0
	for _, f := range t.frames[1 : t.depth+1] {
		weight += f.fn.proto.cost
	}
	return weight > shallow
}

// checkStacks raises an error if the stacks take too much.
func (st *State) checkStacks() {
	t := st.current()
	manyStacks := st.watch.resumed && len(st.coroutines)+len(st.lasting.coroutines) > fewCoroutines
	if !manyStacks && !t.nestsDeeply() {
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
