package event

import (
	"container/list"
	"sync"
	"sync/atomic"
)

// WaitQueue wakes its waiters one at a time, in FIFO order. Use it where waiters that woke together would conflict with
// each other again. It is safe for concurrent use, and the zero value is empty.
type WaitQueue struct {
	first atomic.Pointer[Waiter] // the front of waiters, to be read without mu

	mu      sync.Mutex
	waiters list.List // holds *Waiter values, oldest first
}

// Waiter is an entry in a WaitQueue. Once woken, it stays at the front until Leave is called.
type Waiter struct {
	queue   *WaitQueue
	element *list.Element
	mayGo   func() bool
	ready   Signal
	left    atomic.Bool
}

// Join appends a new waiter to the queue. The caller must remove it with Leave. The waiter is woken when it is at the
// front and mayGo returns true. Any goroutine may call mayGo, which must not block.
func (l *WaitQueue) Join(mayGo func() bool) *Waiter {
	p := &Waiter{queue: l, mayGo: mayGo}
	l.mu.Lock()
	p.element = l.waiters.PushBack(p)
	l.first.CompareAndSwap(nil, p)
	l.mu.Unlock()
	l.Advance() // the condition may have changed while the queue was empty
	return p
}

// Advance wakes the first waiter if its mayGo function returns true. Call it whenever that result may have changed.
func (l *WaitQueue) Advance() {
	if p := l.first.Load(); p != nil && p.mayGo() {
		p.ready.Fire()
	}
}

// Empty reports whether nobody is in the queue.
func (l *WaitQueue) Empty() bool { return l.first.Load() == nil }

// Ready returns the event that fires when the owner of p may go on.
func (p *Waiter) Ready() Event { return Event{signal: &p.ready} }

// First reports whether p, which may be nil, is at the front of its queue.
func (p *Waiter) First() bool { return p != nil && p.queue.first.Load() == p }

// Queued reports whether p, which may be nil, is still in its queue.
func (p *Waiter) Queued() bool { return p != nil && !p.left.Load() }

// Leave removes p from its queue. It does nothing if p is nil or has left already.
func (p *Waiter) Leave() {
	if !p.Queued() {
		return
	}
	p.left.Store(true)
	l := p.queue
	l.mu.Lock()
	l.waiters.Remove(p.element)
	var first *Waiter
	if front := l.waiters.Front(); front != nil {
		first = front.Value.(*Waiter)
	}
	l.first.Store(first)
	l.mu.Unlock()
	l.Advance()
}
