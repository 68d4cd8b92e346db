package knn

import (
	"sync"
	"sync/atomic"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/ds/hnsw"
	"sigrun/internal/sys/contain"
	"sigrun/internal/sys/thread"
)

const (
	// wakeFrom is how many tasks are worth a goroutine. Fewer add little to a search.
	wakeFrom = 32
	// reclaimInPassing and reclaimSlice are how many nodes a write and Reclaim free.
	reclaimInPassing = 16
	reclaimSlice     = 16 << 10
)

// builder is what the writers and the goroutine that changes the graph tell each other.
type builder struct {
	done sync.WaitGroup
	step sync.Mutex // held during a task
	// failed says that a task has panicked, so the links cannot be trusted. It is set under mu.
	failed atomic.Bool

	mu       thread.Mutex // guards the rest; never held during a task
	toLink   []hnsw.ID    // oldest first; elements are never overwritten, so readers keep views
	linking  hnsw.ID      // toLink[0], while that is the task
	toUnlink []hnsw.ID
	unlinked []hnsw.ID // readers may still stand on these, so only a writer can free them
	snapshot *Snapshot // while there is one, no link changes and no node is freed
	running  bool
	closed   bool
}

// hasGraph reports whether nodes are linked, and searches may follow the links.
func (x *Index) hasGraph() bool { return x.graph.M > 0 && !x.builder.failed.Load() }

// enqueue counts a new node, and has it linked.
func (x *Index) enqueue(id hnsw.ID) {
	x.live++
	if x.hasGraph() {
		x.builder.toLink = append(x.builder.toLink, id)
	}
}

// queued returns the nodes that the graph may lack. It has all others.
func (x *Index) queued() []hnsw.ID {
	x.builder.mu.Lock()
	defer x.builder.mu.Unlock()
	return x.builder.toLink
}

// Backlog is the number of vectors that wait for the graph. A few may wait for ever. It
// needs no lock.
func (x *Index) Backlog() int { return len(x.queued()) }

func (b *builder) halted() bool { return b.closed || b.snapshot != nil }

// wake starts the builder if it has at least so many tasks.
func (x *Index) wake(tasks int) {
	b := &x.builder
	if b.running || b.halted() || len(b.toLink)+len(b.toUnlink) < tasks {
		return
	}
	b.running = true
	b.done.Go(x.run)
}

// run builds until nothing is left. Even when it insists on its share of a core, it takes
// that in short turns, because an event loop may be waiting there.
func (x *Index) run() {
	s := searches.Get().(*search)
	defer searches.Put(s)
	var pacer thread.Pacer
	for turn := clock.Real.Mono(); x.build(&s.scratch); pacer.Yield() {
		if !pacer.GivesWay() && clock.Real.Mono()-turn > int64(time.Millisecond) {
			thread.Yield()
			turn = clock.Real.Mono()
		}
	}
}

// build does one task, and reports whether there was one. Deletions go first, because they
// are quick and free memory.
func (x *Index) build(s *hnsw.Scratch) bool {
	b := &x.builder
	b.step.Lock()
	defer b.step.Unlock()
	b.mu.Lock()
	defer b.mu.Unlock()
	returned := true
	switch {
	case b.halted() || len(b.toLink)+len(b.toUnlink) == 0:
		b.running = false
		return false
	case len(b.toUnlink) > 0:
		id := shift(&b.toUnlink)
		returned = b.changeGraph(x.options.Panics, func() { x.graph.Unlink(s, id) })
		b.unlinked = append(b.unlinked, id)
	case x.doc(b.toLink[0]) == deleted:
		b.unlinked = append(b.unlinked, shift(&b.toLink))
	default:
		b.linking = b.toLink[0]
		returned = b.changeGraph(x.options.Panics, func() { x.graph.Link(s, b.linking, x.options.EFConstruction) })
		b.linking = 0
		if id := shift(&b.toLink); x.doc(id) == deleted {
			b.toUnlink = append(b.toUnlink, id)
		}
	}
	if !returned {
		x.giveUp()
	}
	return true
}

// changeGraph runs a task without the builder's lock, which the caller holds. It reports
// whether the task returned.
func (b *builder) changeGraph(panics *contain.Panics, task func()) (returned bool) {
	b.mu.Unlock()
	defer b.mu.Lock()
	return panics.Try("building a vector graph", task)
}

// giveUp abandons the graph. The vectors themselves are intact, and searches go on with those.
func (x *Index) giveUp() {
	b := &x.builder
	b.failed.Store(true)
	for _, id := range b.toLink {
		if x.doc(id) == deleted {
			b.unlinked = append(b.unlinked, id)
		}
	}
	b.unlinked = append(b.unlinked, b.toUnlink...)
	b.toLink, b.toUnlink = nil, nil
}

// shift takes the first of a queue. An empty queue keeps no memory.
func shift(queue *[]hnsw.ID) hnsw.ID {
	id := (*queue)[0]
	*queue = (*queue)[1:]
	if len(*queue) == 0 {
		*queue = nil
	}
	return id
}

// Reclaimable reports whether Reclaim has work. It needs no lock.
func (x *Index) Reclaimable() bool {
	x.builder.mu.Lock()
	defer x.builder.mu.Unlock()
	return len(x.builder.unlinked) > 0 && !x.builder.halted()
}

// Reclaim frees deleted vectors that have left the graph, for about a millisecond at most.
func (x *Index) Reclaim() {
	x.builder.mu.Lock()
	defer x.builder.mu.Unlock()
	x.reclaim(reclaimSlice)
}

func (x *Index) reclaim(n int) {
	for b := &x.builder; n > 0 && len(b.unlinked) > 0 && !b.halted(); n-- {
		x.graph.Remove(shift(&b.unlinked))
	}
}
