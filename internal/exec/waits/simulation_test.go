package waits_test

// The simulation runs this package and package event against a model of everything around them: three loops, their
// clients' mailboxes, a clock, and conditions that come and go. It has one goroutine and no cron, and one seed decides
// every step. Where a real loop could be overtaken by another thread, the model lets the world change (meanwhile).

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/event"
	"sigrun/internal/base/rng"
	"sigrun/internal/command"
	"sigrun/internal/exec/waits"
	"sigrun/internal/sys/thread"
	"sigrun/internal/testkit"
)

func TestSimulation(t *testing.T) {
	for seed := range uint64(testkit.Cases(1000, 10_000)) {
		if failure := play(seed, noBug); failure != "" {
			t.Fatalf("seed %d: %s", seed, failure)
		}
	}
}

// bug is a mistake of this package's callers that the simulation has to find.
type bug string

const (
	noBug         bug = ""
	nextAfterTest bug = "Next after the test of the condition"
	waiterIsKept  bug = "a waiter is kept after its client has left"
	lostInMove    bug = "a wake-up is lost in a move"
)

func TestSimulationFindsPlantedBugs(t *testing.T) {
	for _, planted := range []bug{nextAfterTest, waiterIsKept, lostInMove} {
		found := false
		for seed := uint64(0); seed < 1000 && !found; seed++ {
			found = strings.Contains(play(seed, planted), "waits for ever")
		}
		if !found {
			t.Errorf("the simulation missed the planted bug %q", planted)
		}
	}
}

const loops, clients, conditions, steps = 3, 8, 3, 400

type world struct {
	random   *rng.Source
	bug      bug
	registry waits.Registry
	aging    thread.Aging
	busy     event.Signal

	now        clock.UnixMilli
	timers     []*timer
	inboxes    [loops][]*client // the clients that have mail or input
	clients    []*client
	conditions [conditions]condition
	endings    []*int // for each wait, the calls of its Ended
	settling   bool   // all conditions stay true from now on
}

type timer struct {
	at   clock.UnixMilli
	ring func()
}

type condition struct {
	holds   bool
	changed event.Signal
	queue   event.WaitQueue
	joined  []*event.Waiter // every waiter that has joined the queue, in order
}

// need is one thing that a request has to wait for.
type need struct {
	reason *command.Reason
	*condition
}

// client implements waits.Client, and waits.Executor for its own requests.
type client struct {
	*world
	loop          int
	mail          []func()
	needs         []need // what the current request waits for; empty without a request
	wait          *waits.Request
	held          bool
	closing, gone bool
}

func play(seed uint64, planted bug) (failure string) {
	defer func() {
		if p := recover(); p != nil {
			failure = fmt.Sprint(p)
		}
	}()
	w := &world{random: rng.New(seed), bug: planted, now: 1}
	w.registry.AtFunc, w.registry.Aging = w.atFunc, &w.aging
	for range clients {
		w.clients = append(w.clients, &client{world: w, loop: w.pick(loops)})
	}
	for range steps {
		w.step()
		w.checkCounts()
	}
	w.settle()
	return ""
}

func (w *world) pick(n int) int { return int(w.random.Uint64n(uint64(n))) }

func require(ok bool, what string) {
	if !ok {
		panic(what)
	}
}

func (w *world) step() {
	i := w.pick(clients)
	switch c, dice := w.clients[i], w.pick(100); {
	case dice < 40:
		w.turn(w.pick(loops))
	case dice < 65:
		c.sendRequest()
	case dice < 75:
		w.meanwhile()
	case dice < 83:
		c.move(w.pick(loops))
	case dice < 89:
		w.advanceClock()
	case dice < 91:
		w.busy.Fire()
	case dice < 95 && c.waiting() && c.wait.Reason.Unblockable:
		c.finish()
	case dice == 95:
		c.closing = true
	case dice > 96:
		c.leave()
		w.clients[i] = &client{world: w, loop: c.loop}
	}
}

// meanwhile may change a condition, as another thread would.
func (w *world) meanwhile() {
	if !w.settling && w.pick(3) == 0 {
		w.set(&w.conditions[w.pick(conditions)], w.pick(2) == 0)
	}
}

func (w *world) set(cond *condition, holds bool) {
	if cond.holds == holds {
		return // a needless firing would hide a lost one
	}
	cond.holds = holds
	cond.changed.Fire()
	cond.queue.Advance()
	for _, c := range w.clients {
		if holds && c.waiting() && c.wait.OnKeys() && c.needs[0].condition == cond {
			c.finish()
		}
	}
}

func (w *world) atFunc(at, _ clock.UnixMilli, f func()) (stop func()) {
	t := &timer{at, f}
	w.timers = append(w.timers, t)
	return func() { w.timers = slices.DeleteFunc(w.timers, func(other *timer) bool { return other == t }) }
}

func (w *world) advanceClock() {
	w.now++
	for _, t := range w.timers {
		if t.at == w.now {
			t.ring()
		}
	}
}

// turn lets a loop deliver the mail of its next client, and run that client's request.
func (w *world) turn(loop int) {
	if len(w.inboxes[loop]) == 0 {
		return
	}
	c := w.inboxes[loop][0]
	w.inboxes[loop] = w.inboxes[loop][1:]
	switch {
	case c.gone:
	case c.loop != loop:
		c.notify()
	case len(c.mail) > 0:
		deliver := c.mail[0]
		c.mail = c.mail[1:]
		deliver()
	case !c.held && !c.closing && len(c.needs) > 0:
		c.try()
	}
}

func (c *client) waiting() bool { return c.wait != nil && c.wait.Waiting() }
func (c *client) notify()       { c.inboxes[c.loop] = append(c.inboxes[c.loop], c) }

func (c *client) post(f func()) {
	c.mail = append(c.mail, f)
	c.notify()
}

func (c *client) Post(w waits.Wakeup) { c.post(func() { w.Deliver(c, c.now) }) }

func (c *client) Hold(r *waits.Request) {
	require(!c.held && (c.wait == nil || c.wait.HasEnded()), "W1: held twice")
	c.held, c.wait = true, r
}

func (c *client) Release(clock.UnixMilli) bool {
	require(c.held && !c.waiting(), "W1: released twice, or during the wait")
	c.held = false
	c.notify()
	return !c.closing
}

func (c *client) sendRequest() {
	if len(c.needs) > 0 {
		return
	}
	for range 1 + c.pick(3) {
		reason := command.Reasons[c.pick(len(command.Reasons))]
		c.needs = append(c.needs, need{reason, &c.conditions[c.pick(conditions)]})
	}
	c.notify()
}

// try runs the request until it has to wait.
func (c *client) try() {
	// Admission and the locks come before the handler.
	early := []*command.Reason{command.ForPause, command.ForFairness, command.ForSlowCommand}
	if wait := c.test(need{early[c.pick(len(early))], &c.conditions[c.pick(conditions)]}); wait != nil {
		c.begin(wait)
		return
	}
	if c.wait != nil && c.wait.Waiter.Queued() {
		c.leaveQueue(c.wait.Waiter)
	}
	for ; len(c.needs) > 0; c.needs = c.needs[1:] {
		if wait := c.test(c.needs[0]); wait != nil {
			c.begin(wait)
			return
		}
	}
	if c.wait != nil {
		c.wait.End()
		c.wait = nil
	}
}

func (c *client) begin(wait *command.Wait) {
	c.registry.Begin(&waits.Request{Wait: wait, Client: c}, c.wait, c.now, c.busy.Next())
}

// leaveQueue leaves the wait queue. The request's first need is met only if the waiter's turn has come, because a busy
// script may have woken it early.
func (c *client) leaveQueue(waiter *event.Waiter) {
	if waiter.Ready().Fired() {
		joined := c.needs[0].joined
		oldest := joined[slices.IndexFunc(joined, (*event.Waiter).Queued)]
		require(waiter == oldest, "a request has overtaken another in its queue")
		c.needs = c.needs[1:]
	}
	waiter.Leave()
}

// test returns a wait unless the need is met.
func (c *client) test(n need) *command.Wait {
	wait := &command.Wait{Reason: n.reason, Until: n.changed.Next()}
	c.meanwhile()
	if n.holds {
		return nil
	}
	if !wait.OnKeys() { // awaited keys are locked, so they cannot change
		c.meanwhile()
	}
	if c.bug == nextAfterTest {
		wait.Until = n.changed.Next()
	}

	switch {
	case n.reason == command.ForMemory:
		wait.Waiter = n.queue.Join(func() bool { return n.holds })
		wait.Until = wait.Waiter.Ready()
		n.joined = append(n.joined, wait.Waiter)
	case n.reason == command.ForRemote || n.reason.ReplyOnly:
		wait.Then = command.StatusOrError("OK", nil)
	}
	if n.reason.Unblockable {
		wait.Timeout = command.TimeoutError([]clock.UnixMilli{0, c.now + 1, c.now + 3}[c.pick(3)], "timeout")
	}
	endings := new(int)
	c.endings = append(c.endings, endings)
	wait.Ended = func() { *endings++ }
	return wait
}

func (c *client) Continue(r *waits.Request) {
	require(r == c.wait && r.Until.Fired(), "a command continues before its event")
	if next := c.test(c.needs[0]); next != nil {
		r.WaitAgain(next)
		return
	}
	c.finish()
}

func (c *client) Expire(r *waits.Request) {
	require(r == c.wait, "the timer of an earlier wait ends this one")
	c.finish()
}

// finish ends the wait from any loop, and posts the reply to the client's loop.
func (c *client) finish() {
	c.wait.End()
	c.post(func() {
		c.Release(c.now)
		c.wait, c.needs = nil, nil
	})
}

func (c *client) move(to int) {
	c.loop = to
	if c.bug == lostInMove {
		c.mail = nil
	}
}

func (c *client) leave() {
	c.gone = true
	switch {
	case c.wait == nil || c.wait.HasEnded():
	case c.bug == waiterIsKept:
		c.wait.Stop()
	default:
		c.wait.End()
	}
}

func (w *world) checkCounts() {
	var blocked, parked int64
	for _, c := range w.clients {
		if !c.waiting() {
			continue
		}
		require(c.held, "W1: a waiting client is not held")
		if c.wait.Reason.Blocked {
			blocked++
		}
		if c.wait.Reason.Parked {
			parked++
		}
	}
	require(w.registry.Blocked.Load() == blocked && w.registry.Parked.Load() == parked, "the clients are miscounted")
	require(w.registry.Timeouts.Load() == int64(len(w.timers)), "the timers are miscounted")
}

// settle makes all conditions hold while the clock stands still. Every request has to end then.
func (w *world) settle() {
	w.settling = true
	for _, c := range w.clients {
		if c.closing && !c.held { // a closing client never retries, so only a disconnect ends its request
			c.leave()
		}
	}
	for i := range w.conditions {
		w.set(&w.conditions[i], true)
	}
	for slices.ContainsFunc(w.inboxes[:], func(inbox []*client) bool { return len(inbox) > 0 }) {
		w.turn(w.pick(loops))
	}
	for _, c := range w.clients {
		require(!c.held && (c.closing || len(c.needs) == 0), "a request waits for ever")
	}
	for _, n := range w.endings {
		require(*n == 1, "W4: Ended was not called exactly once")
	}
	w.checkCounts()
	require(len(w.timers) == 0 && w.aging.Urgency() == thread.NotUrgent, "a timer or an age has outlived its request")
}

func TestLostWakeupIsNoticed(t *testing.T) {
	c := &client{world: new(world)}
	var signal event.Signal
	r := &waits.Request{Wait: &command.Wait{Reason: command.ForPause, Until: signal.Next()}, Client: c}
	c.registry.Begin(r, nil, 0, event.Event{})
	r.CheckWoken()
	r.CheckWoken()
	signal.Fire()
	r.CheckWoken() // the mail may still be on its way
	defer func() {
		if recover() == nil {
			t.Error("the second CheckWoken after the event fired did not panic")
		}
	}()
	r.CheckWoken()
}
