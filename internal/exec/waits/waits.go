// Package waits holds a client while its request waits, and wakes it. Every wait goes through here, whatever its
// reason. command.Wait describes the three forms of a wait, and command.Reason is the table of reasons.
//
// A wait can end from many sides at once: its event fires on one goroutine and its timer on another, an operator
// unblocks the client from a third loop, and the client hangs up. Meanwhile the connection may be moving to another
// loop, or may belong to a slow command that has left its loop.
//
// The obvious design is a list of waits for each loop, which the loop searches whenever anything fires. But then each
// firing costs a scan of all waits, and each move and hand-over has to carry list entries along.
//
// A connection already has a mailbox that solves those problems: mail follows a move, keeps its order, and is held
// back during a hand-over. So a wait subscribes to its event, and the notification does nothing but post a Wakeup to
// that mailbox. The timer does the same. All decisions are then made on the client's loop, one after the other, and a
// Wakeup for a wait that is over is ignored:
//
//	Begin ──▶ waiting ──── Stop ────▶ stopped ──── End ────▶ ended
//	          counted, subscribed,    nothing will           the request leaves its wait queue,
//	          timer running           wake it any more       and Wait.Ended is called
//
// Stop and End are separate for two reasons. A request that restarts is stopped when it is woken, but keeps its
// position in a wait queue and its age until after its next attempt. And a wait for keys can end only under the locks
// of its partitions, whereas a client that disconnects must stop counting as blocked immediately.
//
// Every build asserts these invariants:
//
//	W1  A session is held from the beginning of a wait until after that wait has stopped, and for one wait at a time.
//	W2  A waiting request holds no lock and no budget. Work that it has started may, as in MIGRATE.
//	W3  A request that will start again has changed nothing, and has left no reply and no effect.
//	W4  A wait ends once, and Ended is called once.
//	W5  A request is in at most one wait queue.
//
// Nothing polls, so a lost wake-up would leave its client waiting for ever. The simulation in this package's tests
// looks for that, and so does CheckWoken.
package waits

import (
	"math"
	"sync/atomic"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/event"
	"sigrun/internal/base/invariant"
	"sigrun/internal/command"
	"sigrun/internal/sys/thread"
)

// Registry is what all waits of a server share. It is safe for concurrent use.
type Registry struct {
	AtFunc func(at, now clock.UnixMilli, f func()) (stop func()) // starts a timer; see TimersOf
	Aging  *thread.Aging

	// The numbers for INFO.
	Blocked  atomic.Int64 // requests now waiting with Reason.Blocked
	Timeouts atomic.Int64 // requests now waiting with a timeout
	Parked   atomic.Int64 // requests now waiting with Reason.Parked
	Disk     atomic.Int64 // requests now waiting for the disk tier
	Parkings atomic.Int64 // total waits begun with Reason.Parked
}

// TimersOf returns the Registry.AtFunc of a clock. A simulation has its own, which starts no goroutines.
func TimersOf(c clock.Clock) func(at, now clock.UnixMilli, f func()) (stop func()) {
	return func(at, now clock.UnixMilli, f func()) func() { return clock.AtFunc(c, at, now, f) }
}

// Client is the session of a waiting request.
type Client interface {
	// Hold stops running the client's input, because r waits.
	Hold(r *Request)
	// Release lets the input run again, at the time now. It returns false if the client is
	// closing, and so will run nothing more.
	Release(now clock.UnixMilli) (continues bool)
	// Post has the client's loop call Wakeup.Deliver, unless the connection closes first. Any goroutine may call it.
	Post(w Wakeup)
}

// Request is a client's request during one wait, and during the try that follows. The worker lock of the client's loop
// guards it, except that the partitions of its keys guard the end of a wait for keys.
type Request struct {
	// Set these before Begin.
	*command.Wait
	Client Client
	Saved  Saved // may be nil

	registry     *Registry
	age          thread.Age
	subscription *event.Subscription
	onBusy       *event.Subscription
	stopTimer    func() // nil without a timeout
	stopped      atomic.Bool
	ended        bool
	overdue      *event.Subscription // the subscription that CheckWoken last found notified
}

// Saved is what the executor keeps of a command while it waits.
type Saved interface {
	// Memory returns the size of the saved command in bytes.
	Memory() int
}

// Begin starts the wait r and holds its client. If the request has waited before and was just retried, previous is the
// earlier wait, which Begin ends; otherwise it is nil. busy fires when a script exceeds busy-reply-threshold, and wakes
// r early if Reason.Parked is set.
func (g *Registry) Begin(r, previous *Request, now clock.UnixMilli, busy event.Event) {
	invariant.Assert(r.Timeout.Reply != nil || !r.Reason.Unblockable, "a wait has no reply for CLIENT UNBLOCK")
	invariant.Assert(r.Timeout.At == 0 || r.Reason.Unblockable, "a wait that cannot be unblocked has a timeout")
	r.registry = g
	if previous != nil {
		r.replaceWait(previous)
	}
	if r.Reason.Ages {
		g.Aging.Refused(&r.age)
	}
	r.Client.Hold(r)
	if r.Timeout.At != 0 {
		r.stopTimer = g.CallAt(r.Timeout.At, now, r.PostTimeout)
	}
	r.count(1)
	// Subscribing to an event that has already fired calls r.Wake immediately. That only posts a Wakeup, which is
	// delivered after this turn.
	if r.Reason.Parked {
		g.Parkings.Add(1)
		r.onBusy = busy.Subscribe(r.Wake)
	}
	if !r.OnKeys() {
		r.WakeAt(r.Until)
	}
}

// replaceWait ends the previous wait of the same request.
//
// A request's age and its position in a wait queue give it priority over other requests. It keeps both while only slow
// commands and disk reads delay it: those end on their own, and it could starve if each one sent it to the back. For
// any other wait it gives both up, because it could otherwise deadlock with a request behind it.
func (r *Request) replaceWait(previous *Request) {
	invariant.Assert(r.Waiter == nil || !previous.Waiter.Queued(), "W5: a request has joined a second queue")
	if r.Reason == command.ForSlowCommand || r.Reason == command.ForFairness || r.Fetch.Count > 0 {
		r.age, previous.age = previous.age, 0
		r.Waiter, previous.Waiter = previous.Waiter, nil
	}
	previous.End()
}

// CallAt calls f on any goroutine at a time, unless stop is called before. stop is nil if that
// time is centuries away.
func (g *Registry) CallAt(at, now clock.UnixMilli, f func()) (stop func()) {
	if at.MillisSince(now) > math.MaxInt64/int64(time.Millisecond) {
		return nil
	}
	return g.AtFunc(at, now, f)
}

func (r *Request) count(n int64) {
	if r.Reason.Blocked {
		r.registry.Blocked.Add(n)
	}
	if r.Reason.Parked {
		r.registry.Parked.Add(n)
	}
	if r.Reason == command.ForDisk {
		r.registry.Disk.Add(n)
	}
	if r.stopTimer != nil {
		r.registry.Timeouts.Add(n)
	}
}

// WakeAt has r woken when e fires. Executor.Continue calls it if something keeps it from running Then right now.
func (r *Request) WakeAt(e event.Event) { r.subscription = e.Subscribe(r.Wake) }

// WaitAgain goes on with the wait that Then has returned. The timeout stays as it was.
func (r *Request) WaitAgain(next *command.Wait) {
	invariant.Assert(next.Then != nil && next.Reason == r.Reason, "a command that has begun waits for another reason")
	if next != r.Wait {
		r.endWait()
		r.Wait = next
	}
	r.WakeAt(next.Until)
}

// Wake has the client's loop act as if the event of r had fired. Any goroutine may call it.
func (r *Request) Wake() { r.Client.Post(Wakeup{request: r}) }

// PostTimeout has the client's loop end r with a timeout. Any goroutine may call it.
func (r *Request) PostTimeout() { r.Client.Post(Wakeup{request: r, timedOut: true}) }

// Wakeup tells a client's loop that the event or the timer of a wait has fired.
type Wakeup struct {
	request  *Request
	timedOut bool
}

// Executor runs the commands of waiting clients on their loop.
type Executor interface {
	// Continue runs r.Then. It ends r and releases the client, or calls WaitAgain or WakeAt.
	Continue(r *Request)
	// Expire ends r with the reply of its timeout and releases the client, or arranges for PostTimeout.
	Expire(r *Request)
}

// Deliver acts on w. It runs on the client's loop, at the time now.
func (w Wakeup) Deliver(x Executor, now clock.UnixMilli) {
	switch r := w.request; {
	case !r.Waiting(): // the wait is already over
	case w.timedOut:
		x.Expire(r)
	case r.StartsAgain():
		r.Stop()
		continues := r.Client.Release(now)
		if !continues { // end now: closing may take long, and requests may be queued behind r
			r.End()
		}
	default:
		x.Continue(r)
	}
}

// Waiting reports whether r has not been stopped. Any goroutine may ask.
func (r *Request) Waiting() bool { return !r.stopped.Load() }

// Stop makes sure that nothing wakes or serves r any more. Further calls do nothing. It needs no partition.
func (r *Request) Stop() {
	// A writer on another loop and a client that leaves may get here at the same time.
	wasStopped := r.stopped.Swap(true)
	if wasStopped {
		return
	}
	r.count(-1)
	r.subscription.Cancel()
	r.onBusy.Cancel()
	if r.stopTimer != nil {
		r.stopTimer()
	}
}

// End stops r, removes it from its wait queue, resets its age and calls Wait.Ended. It does not release the client.
func (r *Request) End() {
	invariant.Assert(!r.ended, "W4: a wait ends twice")
	r.ended = true
	r.Stop()
	r.ResetAge()
	r.endWait()
}

func (r *Request) endWait() {
	r.Waiter.Leave()
	if r.Ended != nil {
		r.Ended()
	}
}

// HasEnded reports whether End was called.
func (r *Request) HasEnded() bool { return r.ended }

// Urgency returns the request's priority, which rises as slow commands overtake it. r is nil for a request that has
// never waited.
func (r *Request) Urgency() thread.Urgency {
	if r == nil {
		return thread.NotUrgent
	}
	return r.age.Urgency()
}

// ResetAge drops the priority that the request gained by waiting, so that slow commands are no longer delayed for it.
func (r *Request) ResetAge() { r.registry.Aging.Served(&r.age) }

// CheckWoken panics if r still waits although its Wakeup was posted before the previous call. The caller makes sure
// that the client's mail is delivered between two calls.
func (r *Request) CheckWoken() {
	if r.Waiting() && r.subscription != nil && r.subscription.Notified() {
		invariant.Assert(r.overdue != r.subscription, "a wake-up was lost: "+r.Reason.Name)
		r.overdue = r.subscription
	}
}
