package netio

import (
	"sync"
	"sync/atomic"
)

// Other goroutines never touch a loop's state. They post entries to its inbox, which the loop empties between turns.
//
// A channel would not do: a loop sleeps in epoll, where it cannot select, and two loops that post to each other must
// never block. So the inbox is an unbounded lock-free list. Waking a loop takes a system call, which a poster makes
// only if the loop sleeps. The loop announces its sleep and then checks the inbox once more, while a poster adds its
// entry and then checks for the announcement. At least one of them sees the other.
//
// A message for a connection goes into that connection's own mailbox, and the loop only gets a note. If the messages
// themselves were forwarded after a move, newer ones could overtake them.

// inboxEntry is a function for the loop to call, a notice that conn has messages, or else a message for the handler.
type inboxEntry struct {
	next *inboxEntry
	call func(l *Loop)
	conn *Conn
	msg  any
}

var inboxEntryPool = sync.Pool{New: func() any { return new(inboxEntry) }}

// stack is a lock-free list of inbox entries, with many producers and one consumer that takes all at once. Nothing is
// popped singly, so there is no ABA problem: a producer links to whatever is on top, even if that entry was reused
// meanwhile.
type stack struct{ head atomic.Pointer[inboxEntry] }

// closedBox marks a stack that accepts no more entries.
var closedBox = new(inboxEntry)

// push adds n unless the stack is shut. It reports whether n was added, and whether the stack was empty.
func (s *stack) push(n *inboxEntry) (taken, first bool) {
	for {
		head := s.head.Load()
		if head == closedBox {
			return false, false
		}
		n.next = head
		if s.head.CompareAndSwap(head, n) {
			return true, head == nil
		}
	}
}

func (s *stack) empty() bool { return s.head.Load() == nil }

// take empties the stack and returns its entries, oldest first.
func (s *stack) take() *inboxEntry {
	if head := s.head.Load(); head == nil || head == closedBox {
		return nil
	}
	return reverse(s.head.Swap(nil))
}

// shut returns the remaining entries, oldest first, and makes later pushes fail.
func (s *stack) shut() *inboxEntry {
	return reverse(s.head.Swap(closedBox))
}

func reverse(n *inboxEntry) *inboxEntry {
	if n == closedBox {
		return nil
	}
	var first *inboxEntry
	for n != nil {
		n, n.next, first = n.next, first, n
	}
	return first
}

// recycle returns n to the pool and returns the next entry.
func (n *inboxEntry) recycle() *inboxEntry {
	next := n.next
	*n = inboxEntry{}
	inboxEntryPool.Put(n)
	return next
}

// Values of inbox.state, which says whether the loop needs a wake-up.
const (
	loopAwake = iota // the loop will check its inbox before it sleeps
	loopAsleep
	loopEnded // the loop has ended: its wake-up channel may be gone too
)

// inbox holds the messages posted to a loop, and wakes the loop if it is asleep.
type inbox struct {
	stack
	state  atomic.Int32
	wakers atomic.Int32 // number of posters that may be about to wake the loop
	ring   func()
}

// post adds an entry and wakes the loop. Any goroutine may call it. After the loop has ended, entries pile up until
// Server.Close drops them.
func (b *inbox) post(n *inboxEntry) {
	if taken, _ := b.push(n); !taken || b.state.Load() != loopAsleep {
		return
	}
	b.wakers.Add(1)
	if b.state.CompareAndSwap(loopAsleep, loopAwake) {
		b.ring()
	}
	b.wakers.Add(-1)
}

// prepareToSleep announces that the loop will sleep, and reports whether the inbox is still empty.
// If it is not, the loop must not sleep.
func (b *inbox) prepareToSleep() bool {
	b.state.Store(loopAsleep)
	if b.empty() {
		return true
	}
	b.state.Store(loopAwake)
	return false
}

func (b *inbox) wakeUp() { b.state.Store(loopAwake) }

// retire stops further wake-ups, and waits for those in progress.
func (b *inbox) retire(yield func()) {
	b.state.Store(loopEnded)
	for b.wakers.Load() != 0 {
		yield()
	}
}

// Post has Handler.Message called with m on l, after all that the same goroutine
// posted to l before. Any goroutine may call it; it never blocks. Messages that are
// left when the server closes are dropped.
func (l *Loop) Post(m any) {
	n := inboxEntryPool.Get().(*inboxEntry)
	n.msg = m
	l.inbox.post(n)
}

func (l *Loop) postCall(f func(l *Loop)) {
	n := inboxEntryPool.Get().(*inboxEntry)
	n.call = f
	l.inbox.post(n)
}

func (l *Loop) postMail(c *Conn) {
	n := inboxEntryPool.Get().(*inboxEntry)
	n.conn = c
	l.inbox.post(n)
}

// receive processes the entries that are in the inbox now.
func (l *Loop) receive() {
	for n := l.inbox.take(); n != nil; n = n.recycle() {
		switch {
		case n.call != nil:
			n.call(l)
		case n.conn != nil:
			l.deliver(n.conn)
		default:
			l.srv.handler.Message(l, n.msg)
		}
	}
}

// deliver hands c's mail to the handler. If c has moved, it notifies c's new loop instead. While c
// is between two loops or detached, the mail waits until it is back.
func (l *Loop) deliver(c *Conn) {
	if owner := c.Loop(); owner != l {
		owner.postMail(c)
		return
	}
	if c.slot < 0 || c.is(isDetached) {
		return
	}
	for n := c.mail.take(); n != nil; n = n.recycle() {
		if !c.is(isClosing) {
			l.srv.handler.Message(l, n.msg)
		}
	}
}
