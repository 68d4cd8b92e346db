package member

import (
	"context"
	"sync"

	"sigrun/internal/net/peer"
)

// callQueue takes calls that may block out of a step, and makes them in their order. It is safe for concurrent use.
type callQueue struct {
	limit int // of the calls that wait; further ones are dropped
	added peer.Signal

	mu      sync.Mutex
	waiting []func()
}

func newCallQueue(limit int) *callQueue { return &callQueue{limit: limit, added: peer.NewSignal()} }

// add never blocks.
func (q *callQueue) add(call func()) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.waiting) < q.limit {
		q.waiting = append(q.waiting, call)
		q.added.Raise()
	}
}

// run makes the calls until ctx ends, and then those that are left.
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
