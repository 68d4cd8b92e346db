package member

import (
	"context"
	"sync"

	"sigrun/internal/base/event"
)

// callQueue runs functions in order on a separate goroutine, so that they cannot block a step of the node. It is safe
// for concurrent use.
type callQueue struct {
	limit int // maximum number of queued calls; further calls are dropped
	added event.Wakeup

	mu      sync.Mutex
	waiting []func()
}

func newCallQueue(limit int) *callQueue { return &callQueue{limit: limit, added: event.NewWakeup()} }

// add queues call, or drops it if the queue is full. It never blocks.
func (q *callQueue) add(call func()) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.waiting) < q.limit {
		q.waiting = append(q.waiting, call)
		q.added.Raise()
	}
}

// run executes the queued calls until ctx ends, and then drains the queue.
func (q *callQueue) run(ctx context.Context) {
	for open := true; open; {
		open = q.added.Wait(ctx)
		for _, call := range q.take() {
			call()
		}
	}
}

func (q *callQueue) take() []func() {
	q.mu.Lock()
	defer q.mu.Unlock()
	calls := q.waiting
	q.waiting = nil
	return calls
}
