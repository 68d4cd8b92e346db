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
	minStacks     = 128 << 20 // lowest stack limit in bytes; 20,000 simple nested calls need this much
	maxStacks     = 256 << 20 // highest stack limit in bytes; applies if there is no memory limit
	maxIdleStacks = 16 << 20  // stack growth, in bytes, that may remain after a script has ended
)

const (
	stacksMetric  = "/memory/classes/heap/stacks:bytes"
	objectsMetric = "/memory/classes/heap/objects:bytes" // includes garbage not yet collected
)

// stackWatch is what checkStacks knows about the present run.
type stackWatch struct {
	others  int  // total stack bytes at the run's first check; -1 until then
	deep    bool // stacks grew by more than restful, and should be shrunk
	resumed bool // the script has resumed a coroutine
}

// stacks returns the bytes that the stacks of all goroutines take.
func stacks() int { return heapBytes(stacksMetric) }

func heapBytes(metric string) int {
	sample := [1]metrics.Sample{{Name: metric}}
	metrics.Read(sample[:])
	return int(sample[0].Value.Uint64())
}

// nestsDeeply reports whether the call stack is deep enough to need checking. It weighs each active call by its cost,
// which grows with the nesting inside the function.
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

// checkStacks raises "stack overflow" if goroutine stacks have grown too much during this run.
func (st *State) checkStacks() {
	t := st.current()
	manyStacks := st.watch.resumed && len(st.coroutines)+len(st.lasting.coroutines) > fewCoroutines
	if !manyStacks && !t.nestsDeeply() {
		return
	}
	if st.watch.others < 0 {
		st.watch.others = min(stacks(), maxStacks/2) // capped, so that a 512 MB stack always fails the check
	}
	limit := maxStacks
	if st.MemoryLimit > 0 {
		limit = min(max(st.MemoryLimit, minStacks), maxStacks)
	}
	n := stacks() - st.watch.others
	st.watch.deep = st.watch.deep || n > maxIdleStacks
	cannotDouble := st.Available != nil && st.Available(2*n) < 2*n // a full stack is copied to one of twice its size
	if n > limit || cannotDouble {
		st.budget = 0 // if pcall catches this, the next tick checks again
		t.Raise(String(t.where() + "stack overflow"))
	}
}

// shrinkStacks releases the stack memory that a deeply recursive script has left. It forces garbage collections, each
// of which halves a mostly unused stack.
func (st *State) shrinkStacks() {
	for i := 0; st.watch.deep && i < 10 && stacks()-st.watch.others > maxIdleStacks; i++ {
		runtime.GC()
	}
	st.watch.deep = false
}
