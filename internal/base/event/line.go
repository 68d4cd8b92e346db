package event

import (
	"container/list"
	"sync"
	"sync/atomic"
)

// Line is a queue whose members go on one at a time, in the order in which they joined. Use it where waking all
// waiters would make them fail each other again. It is safe for concurrent use, and the zero value is empty.
type Line struct {
	first atomic.Pointer[Place] // the front of places, to be read without mu

	mu     sync.Mutex
	places list.List // of *Place
}

// Place is one member of a Line. It stays at the front while its owner has its turn, until Leave.
type Place struct {
	line    *Line
	element *list.Element
	mayGo   func() bool
	turn    Signal
	left    atomic.Bool
}

// Join returns the last place in the line. The caller must give it up with Leave. Its turn comes when it is the first
// and mayGo reports true. Any goroutine may call mayGo, which must not block.
func (l *Line) Join(mayGo func() bool) *Place {
	p := &Place{line: l, mayGo: mayGo}
	l.mu.Lock()
	p.element = l.places.PushBack(p)
	l.first.CompareAndSwap(nil, p)
	l.mu.Unlock()
	l.Advance() // the condition may have changed while the line was empty
	return p
}

// Advance gives the first place its turn, if it may go. Call it whenever the answer of mayGo may have changed.
func (l *Line) Advance() {
	if p := l.first.Load(); p != nil && p.mayGo() {
		p.turn.Fire()
	}
}

// Empty reports whether nobody is in the line.
func (l *Line) Empty() bool { return l.first.Load() == nil }

// Turn returns the event that fires when the owner of p may go on.
func (p *Place) Turn() Event { return Event{signal: &p.turn} }

// First reports whether p, which may be nil, is at the front of its line.
func (p *Place) First() bool { return p != nil && p.line.first.Load() == p }

// InLine reports whether p is neither nil nor has left.
func (p *Place) InLine() bool { return p != nil && !p.left.Load() }

// Leave gives up the place. It does nothing if p is nil or has left already.
func (p *Place) Leave() {
	if !p.InLine() {
		return
	}
	p.left.Store(true)
	l := p.line
	l.mu.Lock()
	l.places.Remove(p.element)
	var first *Place
	if front := l.places.Front(); front != nil {
		first = front.Value.(*Place)
	}
	l.first.Store(first)
	l.mu.Unlock()
	l.Advance()
}
