package knn

import (
	"sync"
	"sync/atomic"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/ds/hnsw"
	"sigrun/internal/module/search/epoch"
	"sigrun/internal/sys/contain"
	"sigrun/internal/sys/thread"
)

const (
	// minTasksToWake is the queue length at which the builder goroutine starts. A shorter queue barely slows searches.
	minTasksToWake = 32
	// reclaimPerWrite is how many nodes each write frees. reclaimSlice is how many one call of Reclaim frees.
	reclaimPerWrite = 16
	reclaimSlice    = 16 << 10
)

// builder is the state that writers share with the goroutine that changes the graph. A task links or unlinks one node.
type builder struct {
	done sync.WaitGroup
	step sync.Mutex // held during a task
	// failed says that a task has panicked, so the links cannot be trusted. It is set under mu.
	failed atomic.Bool

	mu       thread.Mutex // guards the rest; never held during a task
	toLink   []hnsw.ID    // oldest first; elements are never overwritten, so readers keep views
	linking  hnsw.ID      // toLink[0] while it is being linked, else 0
	toUnlink []hnsw.ID
	unlinked []hnsw.ID            // searches may still be visiting these, so only a writer frees them
	pinned   epoch.Queue[hnsw.ID] // unlinked nodes that a paused search may still be visiting
	snapshot *Snapshot            // while set, no link changes and no node is freed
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

// queued returns the nodes that wait to be linked. All other live nodes are in the graph.
func (x *Index) queued() []hnsw.ID {
	x.builder.mu.Lock()
	defer x.builder.mu.Unlock()
	return x.builder.toLink
}

// Backlog is the number of vectors that wait for the graph. It need not fall to 0, since a few tasks do not wake the
// builder. It needs no lock.
func (x *Index) Backlog() int { return len(x.queued()) }

func (b *builder) paused() bool { return b.closed || b.snapshot != nil }

// wake starts the builder if it has at least so many tasks.
func (x *Index) wake(tasks int) {
	b := &x.builder
	if b.running || b.paused() || len(b.toLink)+len(b.toUnlink) < tasks {
		return
	}
	b.running = true
	b.done.Go(x.run)
}

// run is the builder's goroutine. It yields its core at least once a millisecond, even when the pacer would let it go
// on, because an event loop may be waiting for that core.
func (x *Index) run() {
	s := searchStates.Get().(*searchState)
	defer searchStates.Put(s)
	var pacer thread.Pacer
	turn := clock.Real.Mono()
	for x.build(&s.scratch) {
		if !pacer.MayYield() && clock.Real.Mono().Sub(turn) > time.Millisecond {
			thread.Yield()
			turn = clock.Real.Mono()
		}
		pacer.Yield()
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
	case b.paused() || len(b.toLink)+len(b.toUnlink) == 0:
		b.running = false
		return false
	case len(b.toUnlink) > 0:
		id := popFront(&b.toUnlink)
		returned = b.changeGraph(x.options.Panics, func() { x.graph.Unlink(s, id) })
		b.unlinked = append(b.unlinked, id)
	case x.doc(b.toLink[0]) == deleted: // deleted before it was linked
		b.unlinked = append(b.unlinked, popFront(&b.toLink))
	default:
		// The node stays in the queue until it is linked, so that searches do not miss it. If it is deleted meanwhile,
		// Delete leaves it to the check below.
		b.linking = b.toLink[0]
		returned = b.changeGraph(x.options.Panics, func() { x.graph.Link(s, b.linking, x.options.EFConstruction) })
		b.linking = 0
		if id := popFront(&b.toLink); x.doc(id) == deleted {
			b.toUnlink = append(b.toUnlink, id)
		}
	}
	if !returned {
		x.abandonGraph()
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

// abandonGraph stops all linking after a task has panicked, and hands the deleted nodes to Reclaim. The vectors
// themselves are intact, and searches go on with those.
func (x *Index) abandonGraph() {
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

// popFront takes the first of a queue. An empty queue keeps no memory.
func popFront(queue *[]hnsw.ID) hnsw.ID {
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
	b := &x.builder
	return (len(b.unlinked) > 0 || b.pinned.Ready(x.options.Readers)) && !b.paused()
}

// Reclaim frees deleted vectors that have left the graph, for about a millisecond at most.
func (x *Index) Reclaim() {
	x.builder.mu.Lock()
	defer x.builder.mu.Unlock()
	x.reclaim(reclaimSlice)
}

func (x *Index) reclaim(n int) {
	b, readers := &x.builder, x.options.Readers
	for ; n > 0 && !b.paused(); n-- {
		switch {
		case b.pinned.Ready(readers):
			x.graph.Remove(b.pinned.Pop())
		case len(b.unlinked) == 0:
			return
		case readers.Any():
			b.pinned.Push(readers, popFront(&b.unlinked))
		default:
			x.graph.Remove(popFront(&b.unlinked))
		}
	}
}
