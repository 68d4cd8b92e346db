// Package event lets code wait for a condition without polling it, and without a lock around it.
//
// The obvious way to wait is to test the condition and then ask to be woken. That loses the wake-up if the condition
// changes between the two steps. A condition variable closes the gap with a mutex, but our conditions are atomics on
// the path of every command, and an event loop must not sleep on behalf of one client.
//
// So this package provides event counts (Reed and Kanodia, "Synchronization with Eventcounts and Sequencers", 1979).
// The owner of a condition has a Signal, which counts how often the condition has changed. A waiter notes the count
// before it tests the condition, and then waits for the count to differ:
//
//	waiter                          owner
//	changed := signal.Next()        change the condition
//	if !condition() {               signal.Fire()
//		changed.Subscribe(wake)
//	}
//
// A change that the test has missed comes after Next, so it always fires the event. A firing does not promise that the
// condition holds: the waiter tests it again.
package event

import (
	"container/list"
	"context"
	"sync"
	"sync/atomic"
	"time"

	"sigrun/internal/base/clock"
)

// Signal is an event count: it counts the changes of a condition and notifies subscribers of them. It is safe for
// concurrent use. The zero value is ready, and must not be copied after its first use.
type Signal struct {
	count atomic.Uint64
	// Each partition's mutex has a Signal, so the list is allocated only when somebody subscribes.
	subscribers atomic.Pointer[subscribers]
}

type subscribers struct {
	mu  sync.Mutex
	all list.List // holds *Subscription values, oldest first
}

// Next returns the next firing. Call it before testing the condition, so that no firing is missed.
func (s *Signal) Next() Event { return Event{s, s.count.Load()} }

// Fire notifies the subscribers of all earlier events, oldest first. Call it after changing the condition. It never
// waits for a subscriber, so any goroutine may call it with any lock held.
func (s *Signal) Fire() {
	s.count.Add(1)
	subs := s.subscribers.Load()
	if subs == nil {
		return
	}
	for _, sub := range subs.takeFired() {
		sub.deliver()
	}
}

func (subs *subscribers) takeFired() (fired []*Subscription) {
	subs.mu.Lock()
	defer subs.mu.Unlock()
	for element := subs.all.Front(); element != nil; {
		sub := element.Value.(*Subscription)
		element = element.Next()
		if sub.event.Fired() { // a new subscriber may already be waiting for the next firing
			subs.all.Remove(sub.element)
			fired = append(fired, sub)
		}
	}
	return fired
}

// Event is one firing of a Signal, in the future or in the past. The zero value means that there is nothing to wait
// for, and counts as fired.
type Event struct {
	signal *Signal
	count  uint64
}

// After returns an event that fires when d has passed on the real clock. Its timer cannot be stopped, so keep d short.
func After(d time.Duration) Event {
	signal := new(Signal)
	elapsed := signal.Next()
	clock.AfterFunc(clock.Real, d, signal.Fire)
	return elapsed
}

// Exists reports whether e is not the zero value.
func (e Event) Exists() bool { return e.signal != nil }

// Fired reports whether the firing has happened.
func (e Event) Fired() bool { return e.signal == nil || e.signal.count.Load() != e.count }

// Await blocks the calling goroutine until e has fired. An event loop uses Subscribe instead.
func (e Event) Await() {
	fired := make(chan struct{})
	e.Subscribe(func() { close(fired) })
	<-fired
}

// Wait blocks the calling goroutine until one of the events has fired or ctx ends. It returns false if ctx has ended.
func Wait(ctx context.Context, events ...Event) bool {
	fired := make(chan struct{}, len(events))
	for _, e := range events {
		sub := e.Subscribe(func() { fired <- struct{}{} })
		defer sub.Cancel()
	}
	select {
	case <-fired:
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}

// WaitFor blocks until condition returns true or ctx ends, and returns the last result of condition. Everything that
// can make the condition true has to fire s. A condition that fires s itself would turn the wait into a busy loop.
func (s *Signal) WaitFor(ctx context.Context, condition func() bool) bool {
	for {
		changed := s.Next()
		if condition() {
			return true
		}
		if !Wait(ctx, changed) {
			return false
		}
	}
}

// Subscribe arranges for one call of notify: by the goroutine that fires e, or at once if e has fired already.
// notify must not block.
func (e Event) Subscribe(notify func()) *Subscription {
	sub := &Subscription{event: e, notify: notify}
	if e.Exists() {
		sub.enlist()
	}
	if sub.element == nil {
		sub.deliver()
	}
	return sub
}

// Subscription is one call of Event.Subscribe.
type Subscription struct {
	event    Event
	notify   func()
	element  *list.Element // nil if the event had fired already
	notified atomic.Bool
}

// enlist adds sub to the subscribers of its signal, unless the event has fired.
func (sub *Subscription) enlist() {
	pointer := &sub.event.signal.subscribers
	if pointer.Load() == nil {
		pointer.CompareAndSwap(nil, new(subscribers))
	}
	subs := pointer.Load()
	subs.mu.Lock()
	defer subs.mu.Unlock()
	// Fire raises the count before it takes the lock. So either this test sees the firing, or Fire sees sub.
	if !sub.event.Fired() {
		sub.element = subs.all.PushBack(sub)
	}
}

func (sub *Subscription) deliver() {
	sub.notify()
	sub.notified.Store(true)
}

// Notified reports whether the call of notify has returned.
func (sub *Subscription) Notified() bool { return sub.notified.Load() }

// Cancel withdraws the subscription, which may be nil. If the event has fired already, notify may still be called.
func (sub *Subscription) Cancel() {
	if sub == nil || sub.event.Fired() {
		return
	}
	subs := sub.event.signal.subscribers.Load()
	subs.mu.Lock()
	defer subs.mu.Unlock()
	subs.all.Remove(sub.element)
}
