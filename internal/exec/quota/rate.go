package quota

import (
	"math"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/event"
)

// A rate is a token bucket that may go into debt. Nobody knows beforehand how many commands a script will call, or how
// large a reply will be. So a connection gets an allowance, runs whole requests until it has used that up, and is
// charged afterwards. While the user is in debt, its requests wait.
//
// The obvious way to wake them is all at once, when the debt is paid. But 500 connections would then fill a tick, with
// the neighbours waiting behind them, and most would find the balance spent again. So each lane has a queue, and wakes
// one connection at a time. That one takes a short turn, and wakes the next. The loop serves other clients in between.
// One queue for all loops would be fairer, but every turn would then wait for another thread to wake up.
//
// The first in a queue waits only for the debt that it has found on getting there. So other loops cannot starve it.

const (
	// savings is for how long a user can save up its rate. That makes up for late timers and uneven clients.
	savings = 100 * time.Millisecond
	// freePart is the top part of a full balance, which needs no turns. A user far below its limit stays within it, and
	// so does one whose turns cannot keep up with its rate.
	freePart = 0.1
	// leastSleep keeps a high rate from starting a timer for each turn.
	leastSleep = 5 * time.Millisecond
	// longestSleep keeps the time for a huge debt from overflowing.
	longestSleep = 365 * 24 * time.Hour
)

// longestTurn bounds the allowance of one turn. The caller bounds its time.
var longestTurn = Cost{Commands: 64, Bytes: 32 << 10}

// Cost is what rates limit.
type Cost struct {
	Commands int64
	Bytes    int64 // of requests and replies
}

// Within reports whether c leaves something of an allowance.
func (c Cost) Within(allowance Cost) bool {
	return c.Commands < allowance.Commands && c.Bytes < allowance.Bytes
}

// bucket is the balance of one rate.
type bucket struct {
	rate   float64 // per second; 0 for no limit
	tokens float64 // negative for a debt
}

func (b *bucket) full() float64 { return b.rate * savings.Seconds() }

func (b *bucket) fill(d time.Duration) { b.tokens = min(b.tokens+b.rate*d.Seconds(), b.full()) }

// above returns the tokens beyond a part of the full balance, rounded up.
func (b *bucket) above(part float64) int64 {
	if b.rate == 0 {
		return math.MaxInt64
	}
	return int64(math.Ceil(b.tokens - part*b.full()))
}

// turn returns the allowance of a turn. It ignores the balance, which is mostly near 0 then. Turns would shrink to one
// command, and each costs the same system calls.
func (b *bucket) turn(longest int64) int64 {
	if b.rate == 0 {
		return longest
	}
	return min(longest, int64(math.Ceil(b.rate*leastSleep.Seconds())))
}

// debt returns how long it takes until there are tokens again.
func (b *bucket) debt() time.Duration {
	if b.above(0) > 0 {
		return 0
	}
	return max(time.Duration(min(-b.tokens/b.rate, longestSleep.Seconds())*float64(time.Second)), leastSleep)
}

// balance is what a user may still spend.
type balance struct {
	commands, bytes bucket
	filled          clock.Mono
}

func newBalance(rate Cost) balance {
	b := balance{commands: bucket{rate: float64(rate.Commands)}, bytes: bucket{rate: float64(rate.Bytes)}}
	b.commands.fill(savings)
	b.bytes.fill(savings)
	return b
}

// update adds what the user has earned until now. Loops read the clock at different moments, so now may lie in the
// past.
func (b *balance) update(now clock.Mono) {
	if d := now.Sub(b.filled); d > 0 {
		b.commands.fill(d)
		b.bytes.fill(d)
		b.filled = now
	}
}

func (b *balance) above(part float64) Cost { return Cost{b.commands.above(part), b.bytes.above(part)} }

func (b *balance) debt() time.Duration { return max(b.commands.debt(), b.bytes.debt()) }

// queue holds the requests of a lane that wait for the rate. The account's mutex guards all but waiting.
type queue struct {
	waiting   event.WaitQueue
	due       bool       // the first request may go
	stopTimer func()     // nil unless the first request waits for a debt
	lastTurn  clock.Mono // the beginning of the last tick that had a turn
}

// Allowance is what a connection may spend in one tick. It may run one request in any case.
type Allowance struct {
	Cost
	Turn bool // the user is at its rate, so the caller bounds the time too
}

// Allow returns the allowance of a connection in the tick that began at now, or false if the connection has to Wait.
// waited says that it has just done so.
func (l *Lane) Allow(now clock.Mono, waited bool) (allowance Allowance, ok bool) {
	a, q := l.account, &l.queue
	a.mu.Lock()
	defer a.mu.Unlock()
	a.balance.update(now)
	turn := Cost{a.balance.commands.turn(longestTurn.Commands), a.balance.bytes.turn(longestTurn.Bytes)}
	if free := a.balance.above(1 - freePart); (Cost{}).Within(free) {
		return Allowance{Cost{max(free.Commands, turn.Commands), max(free.Bytes, turn.Bytes)}, waited}, true
	}
	if !waited && (q.lastTurn == now || !q.waiting.Empty() || a.balance.debt() > 0) {
		return Allowance{Turn: true}, false
	}
	q.lastTurn = now
	return Allowance{turn, true}, true
}

// Charge takes what a connection has spent from the balance.
func (l *Lane) Charge(now clock.Mono, spent Cost) {
	a := l.account
	a.mu.Lock()
	defer a.mu.Unlock()
	a.balance.update(now)
	a.balance.commands.tokens -= float64(spent.Commands)
	a.balance.bytes.tokens -= float64(spent.Bytes)
}

// Wait queues a request, and returns the event that fires at its turn. The caller must call end once: when the turn
// begins, or when the request is given up.
func (l *Lane) Wait() (turn event.Event, end func()) {
	a := l.account
	began := a.clock.Mono()
	a.mu.Lock()
	a.waiting++
	a.mu.Unlock()
	waiter := l.queue.waiting.Join(l.firstMayGo)
	return waiter.Ready(), func() {
		a.mu.Lock()
		a.waiting--
		a.counts.Delays++
		a.counts.Delayed += a.clock.Mono().Sub(began)
		if waiter.First() {
			l.queue.setDue(false)
		}
		a.mu.Unlock()
		waiter.Leave()
	}
}

// firstMayGo reports whether the first request of the queue may go. If not, a timer will wake it.
func (l *Lane) firstMayGo() bool {
	a, q := l.account, &l.queue
	a.mu.Lock()
	defer a.mu.Unlock()
	if q.due || q.stopTimer != nil {
		return q.due
	}
	a.balance.update(a.clock.Mono())
	if debt := a.balance.debt(); debt > 0 {
		q.stopTimer = clock.AfterFunc(a.clock, debt, l.wake)
	} else {
		q.due = true
	}
	return q.due
}

// wake lets the first request of the queue go.
func (l *Lane) wake() {
	l.account.mu.Lock()
	l.queue.setDue(!l.queue.waiting.Empty())
	l.account.mu.Unlock()
	l.queue.waiting.Advance()
}

func (q *queue) setDue(due bool) {
	if q.stopTimer != nil {
		q.stopTimer()
	}
	q.due, q.stopTimer = due, nil
}
