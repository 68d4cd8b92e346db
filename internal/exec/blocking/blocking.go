// Package blocking holds the clients that wait in a command: BLPOP, XREAD, WAIT,
// MIGRATE and the like.
//
// A client that waits for keys has a keyspace.Waiter in their shards. The worker that
// makes such a key ready runs the client's command again (serve.go), and sends the
// reply to the client's own loop. Only a worker that has locked the shards of all the
// command's keys may end a wait, so exactly one does. A writer locks those shards together
// with its own (turn.Turn.LockFor). A timer can make a key ready too (retry.go).
//
// A client that waits for anything else is polled by its own worker (poll.go). If its
// command is a read, that then starts again in a tick (restart.go).
package blocking

import (
	"bytes"
	"math"
	"sync/atomic"
	"time"

	"sigrun/internal/acl"
	"sigrun/internal/base/clock"
	"sigrun/internal/base/event"
	"sigrun/internal/command"
	"sigrun/internal/exec/access"
	"sigrun/internal/exec/call"
	"sigrun/internal/exec/measure"
	"sigrun/internal/exec/messages"
	"sigrun/internal/exec/reply"
	"sigrun/internal/exec/session"
	"sigrun/internal/exec/state"
	"sigrun/internal/exec/turn"
	"sigrun/internal/net/netio"
	"sigrun/internal/net/resp"
	"sigrun/internal/storage/keyspace"
)

// Clients blocks and serves clients on behalf of one worker. A func(*Clients) that is
// posted to a loop must be called with the Clients of that loop's worker.
type Clients struct {
	Turn     *turn.Turn
	Runner   *call.Runner
	Frame    *call.Frame // for commands that run again; it has its own reply buffer
	Output   *reply.Output
	Access   *access.Checker
	Messages *messages.Parts
	State    *state.State
	Counts   *session.Counts

	polled []*session.Session
}

// wait is one blocked command. It implements session.Wait.
type wait struct {
	how     command.Block
	waiter  keyspace.Waiter
	counts  *session.Counts
	session *session.Session

	// Another loop may run the command, so the wait has copies of all that it needs.
	spec    *command.Spec
	argv    [][]byte
	keys    []keyspace.Key
	secrets command.Secrets
	proto3  bool
	flags   session.Flags

	memory     int   // bytes
	firstNanos int64 // how long the command ran before it blocked
	stopTimer  func()
	retry      retry
	ended      bool // guarded by the shards of keys
	// over is set when the wait ends, or earlier if its client goes while a slow command has its shards.
	over atomic.Bool
}

// result is how a wait ended.
type result struct {
	reply     []byte
	uncounted bool       // the handler did not finish, so the call has yet to be counted
	rejection string     // the error reply, if the command counts as rejected
	denial    acl.Denial // for ACL LOG
	wrote     bool       // the reply acknowledges a write
	term      uint32     // of the server's lease at the time of that write
	last      bool       // the connection closes after the reply
}

// Block makes the frame's session wait as its handler asked. The command's shards are
// still locked, so no change can slip in. nanos is how long the handler took.
func (b *Clients) Block(f *call.Frame, nanos int64) {
	c, s := &f.Ctx, f.Session
	w := &wait{how: *c.Outcome.Block, counts: b.Counts, session: s, spec: c.Spec, secrets: c.Outcome.Secrets,
		proto3: s.Proto3, flags: s.Flags(), firstNanos: nanos}
	w.argv = make([][]byte, len(c.Argv))
	for i, a := range c.Argv {
		w.argv[i] = bytes.Clone(a)
		w.memory += 2 * (len(a) + session.ArgOverhead) // the waiter copies the keys too
	}
	w.keys = new(command.KeyFinder).Find(w.spec, w.argv)
	w.waiter = keyspace.Waiter{All: w.keys, DB: s.DB, Class: w.how.Class, Gone: w.how.Gone, Owner: w}
	for _, k := range w.how.Keys {
		w.waiter.Keys = append(w.waiter.Keys, keyspace.Key{B: bytes.Clone(k.B), Hash: k.Hash})
	}
	w.how.Keys = w.waiter.Keys // the handler's keys are views of the input
	if w.isPolled() {
		b.startPolling(s)
	} else {
		c.Tx.Waits().Await(&w.waiter)
	}
	s.Wait = w
	s.Set(session.RequestKept, w.restarts())
	s.Hold()
	b.Counts.Blocked.Add(1)
	b.startTimer(w)
	b.setRetry(w, w.how.Retry)
	if s.Is(session.Closing) { // it was killed while the handler ran beside its loop
		w.Cancel()
	}
}

func (b *Clients) startTimer(w *wait) {
	w.stopTimer = b.callAt(w.how.Until, w.expire)
	if w.stopTimer != nil {
		b.Counts.Timeouts.Add(1)
	}
}

// callAt calls f on any goroutine at a time in Unix milliseconds, unless stop is called before. stop is nil if that
// time is 0, or centuries away.
func (b *Clients) callAt(at int64, f func()) (stop func()) {
	millis := at - b.Turn.Now
	if at == 0 || millis > math.MaxInt64/int64(time.Millisecond) {
		return nil
	}
	return clock.AfterFunc(b.Turn.Clock.Source, time.Duration(millis)*time.Millisecond, f)
}

// expire has the session's loop end the wait with a timeout.
func (w *wait) expire() {
	w.session.Conn.Post(func(home *Clients) {
		if stall := home.ifWaiting(w, func() { home.finish(w, w.timeout()) }); stall.Exists() {
			home.Turn.Parking.PostAfter(stall, w.expire)
		}
	})
}

// ifWaiting locks the shards of w and calls f, unless the wait has ended. It returns the stall that
// keeps it from that, if any.
func (b *Clients) ifWaiting(w *wait, f func()) event.Event {
	if len(w.keys) > 0 {
		if stall := b.Turn.Lock(w.keys); stall.Exists() {
			return stall
		}
		defer b.Turn.Tx.Unlock()
	}
	if !w.ended {
		f()
	}
	return event.Event{}
}

// KeysOf returns all keys of the command in which s waits for keys, or nil. The caller has locked
// all shards.
func KeysOf(s *session.Session) []keyspace.Key {
	if w, ok := s.Wait.(*wait); ok && !w.Ended() && !w.isPolled() {
		return w.keys
	}
	return nil
}

// Unblock ends the wait of s with err, or like a timeout if err is nil. It reports whether
// s was blocked. The caller has locked all shards.
func (b *Clients) Unblock(s *session.Session, err error) bool {
	if !s.Blocked() {
		return false
	}
	w := s.Wait.(*wait)
	if err == nil {
		b.finish(w, w.timeout())
		return true
	}
	r := rejection(err)
	r.uncounted = true
	b.finish(w, r)
	return true
}

// Dismiss ends the wait of s, which is blocked, with err and then closes its connection. The
// caller has locked all shards.
func (b *Clients) Dismiss(s *session.Session, err error) {
	r := rejection(err)
	r.uncounted, r.last = true, true
	b.finish(s.Wait.(*wait), r)
}

// Disconnect ends the wait of s, which is blocked, without a reply. The connection closes once its earlier replies are
// sent. The caller has locked all shards.
func (b *Clients) Disconnect(s *session.Session) {
	b.finish(s.Wait.(*wait), result{uncounted: true, last: true})
}

// Closed forgets a session of this worker whose connection is gone. If it returns a stall, the
// caller has to call it again after that.
func (b *Clients) Closed(s *session.Session) event.Event {
	w, ok := s.Wait.(*wait)
	if !ok {
		return event.Event{}
	}
	w.Cancel()
	b.stopPolling(s)
	return b.ifWaiting(w, func() {
		w.end(b.Turn.Tx)
		s.Wait = nil
	})
}

// finish ends a wait whose shards are locked, and sends the result to the session's loop.
func (b *Clients) finish(w *wait, r result) {
	w.end(b.Turn.Tx)
	b.onLoopOf(w.session, func(home *Clients) { home.answer(w, r) })
}

// onLoopOf calls f later, on the loop of s. Calls keep their order.
func (b *Clients) onLoopOf(s *session.Session, f func(home *Clients)) {
	if b.Turn.Ticking && b.Turn.Owns(s) && !s.Is(session.Detached) { // mail waits until a command is back
		b.Turn.Defer(func() { f(b) })
		return
	}
	s.Conn.Post(f)
}

// answer sends the result of a wait to a session of this worker, and lets it continue.
func (b *Clients) answer(w *wait, r result) {
	s, recorder := w.session, b.Runner.Stats
	if s.Wait != w {
		return
	}
	b.stopPolling(s)
	s.Wait, s.Push.Caching = nil, false
	s.Release(b.Turn.Now)
	if r.uncounted {
		recorder.Called(s, w.spec)
		recorder.Took(b.load(w), s, w.firstNanos)
		w.chargeSlot(recorder, w.firstNanos, r.reply)
	}
	if r.rejection != "" {
		recorder.Rejected(w.spec, r.rejection)
	}
	if d := r.denial; d.Reason != acl.Granted {
		b.Access.LogDenial(s, d.Reason, acl.TopLevel, d.Object(w.spec, w.argv), s.User().Name())
	}
	switch {
	case s.Is(session.Closing) || w.flags&session.Muted != 0:
	case !r.wrote:
		b.Output.Push(s, r.reply)
	case r.term != s.Conn.Lease().Term():
		s.Abort(netio.ErrRevoked)
	default:
		s.Conn.Promise()
		b.Output.Push(s, r.reply)
	}
	if r.last {
		s.Quit()
	}
}

// load puts the command of w into the frame.
func (b *Clients) load(w *wait) *command.Ctx {
	b.Frame.Begin(w.session, w.spec, w.argv)
	c := &b.Frame.Ctx
	c.Keys, c.Resumed, c.Outcome.Secrets = w.keys, &w.how, w.secrets
	c.W.Buf, c.W.Proto3 = nil, w.proto3
	return c
}

// chargeSlot adds the end of the command to the use of its hash slot.
func (w *wait) chargeSlot(r *measure.Recorder, nanos int64, reply []byte) {
	if len(w.keys) > 0 {
		r.ChargeSlot(w.keys[0].Slot(), nanos, 0, len(reply))
	}
}

func (w *wait) timeout() result {
	out := resp.Writer{Proto3: w.proto3}
	w.how.Timeout(&out)
	return result{reply: out.Buf, uncounted: true}
}

func rejection(err error) result {
	var out resp.Writer
	out.Error(err.Error())
	return result{reply: out.Buf, rejection: err.Error()}
}

// end ends the wait. tx has locked the shards of its keys.
func (w *wait) end(tx *keyspace.Txn) {
	w.ended = true
	w.retry.cancel()
	if w.how.Ended != nil {
		w.how.Ended()
	}
	tx.Waits().Forget(&w.waiter)
	w.Cancel()
}

func (w *wait) Cancel() {
	if w.over.Swap(true) {
		return
	}
	w.counts.Blocked.Add(-1)
	if w.stopTimer != nil {
		w.stopTimer()
		w.counts.Timeouts.Add(-1)
	}
}

func (w *wait) isPolled() bool { return len(w.how.Keys) == 0 }

func (w *wait) Ended() bool { return w.over.Load() }
func (w *wait) Memory() int { return w.memory }
