package event

import (
	"container/list"
	"sync"
	"sync/atomic"
)

// WaitQueue is a queue whose members go on one at a time, in the order in which they joined. Use it where waking all
// waiters would make them fail each other again. It is safe for concurrent use, and the zero value is empty.
type WaitQueue struct {
	first atomic.Pointer[Waiter] // the front of waiters, to be read without mu

	mu      sync.Mutex
	waiters list.List // of *Waiter
}

// Waiter is one member of a WaitQueue. It stays at the front while its owner has its turn, until Leave.
type Waiter struct {
	queue   *WaitQueue
	element *list.Element
	mayGo   func() bool
	ready   Signal
	left    atomic.Bool
}

// Join returns the last waiter in the queue. The caller must give it up with Leave. Its turn comes when it is the first
// and mayGo reports true. Any goroutine may call mayGo, which must not block.
func (l *WaitQueue) Join(mayGo func() bool) *Waiter {
	p := &Waiter{queue: l, mayGo: mayGo}
	l.mu.Lock()
	p.element = l.waiters.PushBack(p)
	l.first.CompareAndSwap(nil, p)
	l.mu.Unlock()
	l.Advance() // the condition may have changed while the queue was empty
	return p
}

// Advance gives the first waiter its turn, if it may go. Call it whenever the answer of mayGo may have changed.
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

// Queued reports whether p is neither nil nor has left.
func (p *Waiter) Queued() bool { return p != nil && !p.left.Load() }

// Leave gives up the waiter. It does nothing if p is nil or has left already.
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
