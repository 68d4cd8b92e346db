package exec

import (
	"fmt"
	"testing"
	"time"

	"sigrun/internal/base/event"
	"sigrun/internal/command"
	"sigrun/internal/exec/exectest"
	"sigrun/internal/exec/session"
	"sigrun/internal/exec/state"
	"sigrun/internal/exec/waits"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/testkit"
)

// start runs a command line for a new client.
func (r *workerRig) start(line string) *session.Session {
	s := r.Connect()
	r.startAs(s, line)
	return s
}

// startAs runs a command line for s, and then wipes the request like a reused buffer.
func (r *workerRig) startAs(s *session.Session, line string) {
	c := r.Load(s, line)
	r.w.turn.lockFor(c.Spec.Flags, c.Keys)
	r.w.runCommand(&r.w.frame)
	r.w.effects.commit(c, s)
	if c.Outcome.Wait != nil {
		r.w.blocked.block(&r.w.frame, c.Outcome.Wait, 0)
	}
	r.w.blocked.serve()
	r.Tx.Unlock()
	for _, arg := range c.Argv {
		clear(arg)
	}
}

func (r *workerRig) runPosted(posted []any) {
	for _, f := range posted {
		if wakeup, ok := f.(waits.Wakeup); ok {
			wakeup.Deliver(&r.w.blocked, r.w.turn.now)
		} else {
			f.(func(*worker))(r.w)
		}
	}
}

func TestOldestIsServedFirst(t *testing.T) {
	r := newWorkerRig(t)
	first, second, third := r.start("blpop l 0"), r.start("blpop l 0"), r.start("blpop l 0")
	r.start("rpush l a b")
	exectest.Equal(t, "first", r.Received(first), "*2 $1 l $1 a")
	exectest.Equal(t, "second", r.Received(second), "*2 $1 l $1 b")
	exectest.Equal(t, "only the third is held", third.Is(session.Held) && !first.Is(session.Held), true)
	exectest.Equal(t, "feed", r.Fed(), "SELECT 0, rpush l a b, LPOP l, LPOP l")
	exectest.Equal(t, "calls", r.Counts("blpop").Calls, 2)
}

func TestElementTravelsAcrossPartitions(t *testing.T) {
	r := newWorkerRig(t)
	for i := range 8 {
		r.start(fmt.Sprintf("brpoplpush %d %d 0", i, i+1))
	}
	last := r.start("blpop 8 0")
	r.start("rpush 0 a")
	exectest.Equal(t, "end of the chain", r.Received(last), "*2 $1 8 $1 a")
	exectest.Equal(t, "blocked", r.Sessions.Waits.Blocked.Load(), 0)
}

func TestWaitEndsOnce(t *testing.T) {
	r := newWorkerRig(t)
	served, late := r.start("blpop l 1"), r.start("blpop l 1")
	timers := r.NextTick(time.Second)
	testkit.Eventually(t, "both timers", func() bool {
		timers = append(timers, r.NextTick(0)...)
		return len(timers) == 2
	})
	r.start("rpush l a")
	r.runPosted(timers)
	exectest.Equal(t, "served as its timer fired", r.Received(served), "*2 $1 l $1 a")
	next := r.start("blpop other 0") // reuses the memory of an ended wait
	r.runPosted(timers)
	exectest.Equal(t, "untouched by the old timers", r.Received(next), "")
	exectest.Equal(t, "timed out", r.Received(late), "*-1")
	exectest.Equal(t, "timeouts left", r.Sessions.Waits.Timeouts.Load(), 0)
}

func TestEndedWaitTakesNoElement(t *testing.T) {
	for name, c := range map[string]struct {
		end    func(*workerRig, *session.Session)
		answer string
	}{
		"closed":  {func(r *workerRig, s *session.Session) { r.w.blocked.forget(s) }, ""},
		"closing": {func(_ *workerRig, s *session.Session) { s.Abort(nil) }, ""},
		"denied": {
			func(r *workerRig, _ *session.Session) { r.User("default", "resetkeys") },
			"-NOPERM No permissions to access a key",
		},
		"unblocked": {func(r *workerRig, s *session.Session) {
			r.Tx.LockAll()
			defer r.Tx.Unlock()
			r.w.world.Unblock(s, command.ReplyError("UNBLOCKED"))
		}, "-UNBLOCKED"},
	} {
		t.Run(name, func(t *testing.T) {
			r := newWorkerRig(t)
			s := r.start("blpop l 0")
			c.end(r, s)
			r.start("rpush l a")
			exectest.Equal(t, "reply", r.Received(s), c.answer)
			exectest.Equal(t, "feed", r.Fed(), "SELECT 0, rpush l a")
			exectest.Equal(t, "blocked", r.Sessions.Waits.Blocked.Load(), 0)
		})
	}
}

func TestWaitOwnsItsKeys(t *testing.T) {
	r := newWorkerRig(t)
	s := r.start("blpop l 0")
	r.Handlers["blpop"] = func(c *command.Ctx) error {
		c.W.Bulk(c.Resumed.Keys.Any[0].B)
		return nil
	}
	r.w.frame.finder = command.KeyFinder{} // or the next request would refill the buffer with the same key
	r.start("rpush l a")
	exectest.Equal(t, "awaited key", r.Received(s), "$1 l")
}

func TestContinuedWaitCountsAsACall(t *testing.T) {
	r := newWorkerRig(t)
	var acknowledged event.Signal
	r.Handlers["wait"] = func(*command.Ctx) error {
		return &command.Wait{
			Reason: command.ForReplicas, Until: acknowledged.Next(), Timeout: command.TimeoutError(0, "unused"),
			Then: func(c *command.Ctx) error { c.W.Int(1); return nil },
		}
	}
	s := r.start("wait 1 0")
	r.runPosted(r.NextTick(0))
	exectest.Equal(t, "too early", r.Received(s), "")
	acknowledged.Fire()
	r.runPosted(r.NextTick(0))
	exectest.Equal(t, "reply", r.Received(s), ":1")
	exectest.Equal(t, "still blocked", r.Sessions.Waits.Blocked.Load(), 0)
	exectest.Equal(t, "calls", r.Counts("wait").Calls, 1)
}

// A detached session must get its reply through Conn.Post, which waits until the command has rejoined the loop. A
// function deferred to the end of the tick would run too early.
func TestDetachedSessionIsAnsweredByMail(t *testing.T) {
	r := newWorkerRig(t)
	s := r.start("blpop l 0")
	s.Set(session.Detached, true)
	r.start("rpush l a")
	mail := r.NextTick(0)
	exectest.Equal(t, "waits after the tick", s.Wait != nil, true)

	s.Set(session.Detached, false)
	r.runPosted(mail)
	exectest.Equal(t, "reply", r.Received(s), "*2 $1 l $1 a")
}

// holdSlowly holds the partition of a key like a slow command of another loop, until end is called.
func (r *workerRig) holdSlowly(key string) (end func()) {
	ks := r.Tx.Keyspace()
	workerLock := ks.Manager.NewLoopLock()
	tx := ks.NewTxn(workerLock, nil)
	workerLock.Lock()
	tx.Lock([]keyspace.Key{keyspace.KeyOf([]byte(key))})
	tx.Locks.AllowPreemption(1)
	workerLock.Preempt(1)
	return func() {
		tx.Locks.Reattach()
		tx.Unlock()
		workerLock.Unlock()
	}
}

// Claiming a stream entry is a write. If a pause begins while the claim waits for a slow command, the claim must wait
// for the pause too.
func TestClaimWaitsForASlowCommandAndAPause(t *testing.T) {
	r := newClaimRig(t)
	s := r.claim("c")
	r.Fed()
	runMail := func() bool {
		mail := r.NextTick(time.Second)
		r.runPosted(mail)
		return len(mail) > 0
	}
	endSlowCommand := r.holdSlowly("s")
	testkit.Eventually(t, "a try during the slow command", runMail)

	r.State.Set(state.Paused, true)
	endSlowCommand()
	testkit.Eventually(t, "a try during the pause", runMail)
	exectest.Equal(t, "further tries", runMail(), false)
	exectest.Equal(t, "feed during the pause", r.Fed(), "")

	r.State.Set(state.Paused, false)
	exectest.Contains(t, "reply", r.awaitReply(t, s, time.Second), " :1")
}

func TestWaitsReuseMemoryWithoutSharingIt(t *testing.T) {
	r := newWorkerRig(t)
	served := r.start("BLPOP a b 0").Wait.Saved
	staying := r.start("BLPOP b 0") // joins the wait queue that the first wait created
	r.start("RPUSH a 1")
	r.NextTick(0)

	next := r.start("BLPOP c d 0")
	exectest.Equal(t, "the memory is reused", next.Wait.Saved == served, true)
	r.start("RPUSH b 2")
	r.start("RPUSH d 3")
	exectest.Equal(t, "the older wait", r.Received(staying), "*2 $1 b $1 2")
	exectest.Equal(t, "the newer wait", r.Received(next), "*2 $1 d $1 3")
}

func TestModeOfAServedClientEndsWithItsCommand(t *testing.T) {
	r := newWorkerRig(t)
	s := r.Connect()
	s.Set(session.NoTouch, true)
	r.startAs(s, "blpop l 0")
	r.start("rpush l a b")
	exectest.Equal(t, "the reply", r.Received(s), "*2 $1 l $1 a")

	k := keyspace.KeyOf([]byte("l"))
	r.Tx.Lock([]keyspace.Key{k})
	defer r.Tx.Unlock()
	r.Tx.SetIdle(k, 100)
	o, _ := r.Tx.LookupRead(k)
	exectest.Equal(t, "the idle time after a lookup", r.Tx.Access().Idle(o.Rec), 0)
}
