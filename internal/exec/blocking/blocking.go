// Package blocking runs and answers the commands of waiting clients, outside of those clients' ticks. Package waits
// does the bookkeeping, and decides when.
//
//	blocking.go  begin a wait; end it by a timeout, CLIENT UNBLOCK or a closed connection; send the reply
//	continue.go  run the rest of a command whose event has fired
//	serve.go     serve the clients that wait for keys
//
// A request that starts again needs little of this, because it runs in an ordinary tick.
package blocking

import (
	"slices"
	"sync/atomic"

	"sigrun/internal/acl"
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
	"sigrun/internal/exec/waits"
	"sigrun/internal/net/netio"
	"sigrun/internal/net/resp"
	"sigrun/internal/storage/keyspace"
)

// Clients blocks and serves clients on behalf of one worker. It implements waits.Executor. A func(*Clients) that is
// posted to a loop must be called with the Clients of that loop's worker.
type Clients struct {
	Turn     *turn.Turn
	Runner   *call.Runner
	Frame    *call.Frame // for commands that run again; it has its own reply buffer
	Output   *reply.Output
	Access   *access.Checker
	Messages *messages.Parts
	State    *state.State
	Waits    *waits.Registry

	finder command.KeyFinder
	// The worker of a job queue blocks again as soon as it is served, so the next wait reuses the memory of the last.
	spare      *saved // may be nil
	spareReply []byte // empty; may be nil
}

// The largest command and reply whose memory is reused, in bytes.
const (
	maxSpare      = 2 << 10
	maxSpareReply = 16 << 10
)

// saved is a copy of a waiting command. The original is a view of the loop's input, which lasts only for the tick. And
// a writer on another loop, which may run the command, must not read the session.
type saved struct {
	request *waits.Request
	session *session.Session

	spec    *command.Spec
	argv    [][]byte // views of text; empty if the command was not copied
	text    []byte
	keys    []keyspace.Key
	secrets command.Secrets
	proto3  bool
	flags   session.Flags

	memory     int    // bytes
	firstNanos int64  // how long the command ran before it waited
	result     result // set by finish

	// For a wait for keys, whose partitions guard these fields.
	waiter    keyspace.Waiter
	retryAt   atomic.Int64 // Unix milliseconds; 0 if no timer is set, or it has fired
	stopRetry func()
}

func (w *saved) Memory() int { return w.memory }

func savedOf(r *waits.Request) *saved { return r.Saved.(*saved) }

// result is how a wait ended.
type result struct {
	reply     []byte
	uncounted bool       // the handler did not finish, so the call has yet to be counted
	served    bool       // the handler finished during the wait, so only Session.Calls lacks the call
	rejection string     // the error reply, if the command counts as rejected
	denial    acl.Denial // for ACL LOG
	wrote     bool       // the reply acknowledges a write
	term      uint32     // of the server's lease at the time of that write
	last      bool       // the connection closes after the reply
}

// Block makes the request in the frame wait. nanos is how long its handler took. For a wait for keys, the command's
// partitions are still locked, so that no change can slip in.
func (b *Clients) Block(f *call.Frame, wait *command.Wait, nanos int64) {
	s := f.Session
	r := &waits.Request{Wait: wait, Client: s}
	if wait.Reason.Unblockable || !wait.StartsAgain() || wait.Job != nil {
		r.Saved = b.save(f, r, nanos)
	} else if s.Wait != nil {
		r.Saved = s.Wait.Saved // a pause between two runs must not lose the job of the first
	}
	b.Waits.Begin(r, s.Wait, b.Turn.Now, b.Turn.Next.Busy)
	if wait.OnKeys() {
		b.awaitKeys(savedOf(r))
	}
}

func (b *Clients) save(f *call.Frame, r *waits.Request, nanos int64) *saved {
	c, s := &f.Ctx, f.Session
	w := b.newSaved()
	w.request, w.session, w.spec, w.secrets = r, s, c.Spec, c.Outcome.Secrets
	w.proto3, w.flags, w.firstNanos, w.waiter.DB = s.Proto3, s.Flags(), nanos, s.DB
	if !r.Reason.Unblockable && r.StartsAgain() {
		return w // only a tick can answer the request, and that has its arguments, which may be huge
	}
	size := 0
	for _, a := range c.Argv {
		size += len(a)
	}
	w.text, w.argv = slices.Grow(w.text, size), slices.Grow(w.argv, len(c.Argv))
	for _, a := range c.Argv {
		from := len(w.text)
		w.text = append(w.text, a...)
		w.argv = append(w.argv, slices.Clip(w.text[from:]))
	}
	w.memory = 2 * (size + len(c.Argv)*session.ArgOverhead) // the queues of the keys have copies too
	w.keys = b.finder.Append(w.keys, w.spec, w.argv)
	b.finder.Trim()
	return w
}

// newSaved returns an empty saved, whose slices may have capacity.
func (b *Clients) newSaved() *saved {
	w := b.spare
	if w == nil {
		return new(saved)
	}
	b.spare = nil
	return w
}

// recycle keeps the memory of an answered wait. A late timeout is harmless, because it stops at the waits.Request,
// which is never reused.
func (b *Clients) recycle(w *saved) {
	if reply := w.result.reply; cap(reply) <= maxSpareReply {
		b.spareReply = reply[:0]
	}
	mayBeInUse := !w.request.OnKeys() || w.stopRetry != nil // by a job, or by the timer of setRetry
	if mayBeInUse || w.memory > maxSpare {
		return
	}
	w.request.Saved = nil
	*w = saved{argv: w.argv[:0], text: w.text[:0], keys: w.keys[:0], waiter: w.waiter}
	b.spare = w
}

// Resume gives the handler of a request that starts again after r what its earlier run has left.
func Resume(c *command.Ctx, r *waits.Request) {
	if r.Saved == nil {
		return
	}
	w := savedOf(r)
	c.Resume(w.request.Wait)
	if len(w.argv) > 0 {
		c.Argv = w.argv // unlike the input, these stay valid for a job that keeps views of them
	}
}

// Expire implements waits.Executor.
func (b *Clients) Expire(r *waits.Request) {
	w := savedOf(r)
	stall := b.unlessEnded(r, func() { b.finish(w, w.timeout()) })
	if stall.Exists() {
		stall.Subscribe(r.PostTimeout)
	}
}

// unlessEnded calls end on the client's loop, unless r has ended. A writer on any loop may end a wait for keys, so
// that needs their partitions. If a slow command holds one, unlessEnded only returns the stall.
func (b *Clients) unlessEnded(r *waits.Request, end func()) event.Event {
	if r.OnKeys() {
		if stall := b.Turn.Lock(savedOf(r).keys); stall.Exists() {
			return stall
		}
		defer b.Turn.Tx.Unlock()
	}
	if !r.HasEnded() {
		end()
	}
	return event.Event{}
}

// Unblock ends the wait of s with err, or like a timeout if err is nil. It reports whether
// s was blocked. The caller has locked all partitions.
func (b *Clients) Unblock(s *session.Session, err error) bool {
	if !s.Blocked() {
		return false
	}
	w := savedOf(s.Wait)
	if err == nil {
		b.finish(w, w.timeout())
		return true
	}
	r := rejection(err)
	r.uncounted = true
	b.finish(w, r)
	return true
}

// Dismiss ends the wait of s, which is blocked, with err, or without a reply if err is nil. The connection closes once
// its replies are sent. The caller has locked all partitions.
func (b *Clients) Dismiss(s *session.Session, err error) {
	var r result
	if err != nil {
		r = rejection(err)
	}
	r.uncounted, r.last = true, true
	b.finish(savedOf(s.Wait), r)
}

// Forget ends the wait of a session of this worker, if it has one, without a reply: the connection is gone, or the
// request has had its last try. If Forget returns a stall, which only a wait for keys can, the caller has to call it
// again afterwards.
func (b *Clients) Forget(s *session.Session) event.Event {
	r := s.Wait
	if r == nil {
		return event.Event{}
	}
	r.Stop()
	stall := b.unlessEnded(r, func() { b.end(r) })
	if !stall.Exists() {
		s.Wait = nil
	}
	return stall
}

// end ends a wait. If that is for keys, their partitions are locked.
func (b *Clients) end(r *waits.Request) {
	r.End()
	if r.OnKeys() {
		w := savedOf(r)
		b.setRetry(w, 0)
		b.Turn.Tx.Waits().Forget(&w.waiter)
	}
}

// finish ends a wait, and sends the result to the session's loop.
func (b *Clients) finish(w *saved, r result) {
	b.end(w.request)
	w.result = r
	b.onLoopOf(w.session, func(home *Clients) {
		home.answer(w, w.result)
		if home == b { // a writer on another loop could still be using w
			b.recycle(w)
		}
	})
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
func (b *Clients) answer(w *saved, r result) {
	s, recorder := w.session, b.Runner.Stats
	if s.Wait != w.request { // the connection has closed meanwhile
		return
	}
	s.Release(b.Turn.Now)
	s.Wait, s.Push.Caching = nil, false
	if r.served {
		s.Calls++
	}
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
	if recorder.Auditing() && len(r.reply) > 0 { // without a reply, the outcome is unknown
		recorder.Audit(b.load(w), s, r.reply)
	}
	switch {
	case w.flags&session.Muted != 0:
	case w.request.Reason.Accepted:
		// Push would wait for the feed. But SAVE and QUORUM RECOVER must answer while nothing can be committed.
		s.Conn.Write(r.reply)
	case s.Is(session.Closing):
	case !r.wrote:
		b.Output.Push(s, r.reply)
	case r.term != s.Conn.Lease().Term(): // the server was deposed after the write, which may therefore be lost
		s.Abort(netio.ErrRevoked)
	default:
		s.Conn.Promise()
		b.Output.Push(s, r.reply)
	}
	if r.last {
		s.Quit()
	}
}

// Answered reports whether the next request of s has its reply already, and has to be skipped. That happens when CLIENT
// UNBLOCK or a demotion ends the wait of a request that is still in the input.
func Answered(s *session.Session) bool { return s.Is(session.Retrying) && s.Wait == nil }

// load puts the command of w into the frame.
func (b *Clients) load(w *saved) *command.Ctx {
	b.Frame.Begin(w.session, w.spec, w.argv)
	c := &b.Frame.Ctx
	c.Keys, c.Resumed, c.Outcome.Secrets = w.keys, w.request.Wait, w.secrets
	c.W.Buf, c.W.Proto3 = nil, w.proto3
	return c
}

// chargeSlot adds the end of the command to the use of its hash slot.
func (w *saved) chargeSlot(r *measure.Recorder, nanos int64, reply []byte) {
	if len(w.keys) > 0 {
		r.ChargeSlot(w.keys[0].Slot(), nanos, 0, len(reply))
	}
}

func (w *saved) timeout() result {
	out := resp.Writer{Proto3: w.proto3}
	w.request.Timeout.Reply(&out)
	return result{reply: out.Buf, uncounted: true}
}

func rejection(err error) result {
	var out resp.Writer
	out.Error(err.Error())
	return result{reply: out.Buf, rejection: err.Error()}
}
