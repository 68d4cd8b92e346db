package exec

import (
	"slices"
	"time"

	"sigrun/internal/acl"
	"sigrun/internal/base/clock"
	"sigrun/internal/base/event"
	"sigrun/internal/command"
	"sigrun/internal/exec/measure"
	"sigrun/internal/exec/session"
	"sigrun/internal/exec/waits"
	"sigrun/internal/net/netio"
	"sigrun/internal/net/resp"
	"sigrun/internal/storage/keyspace"
)

// This file runs and answers the commands of waiting clients, outside of those clients' ticks. Package waits
// does the bookkeeping, and decides when.
//
//	blocking.go           begin a wait; end it by a timeout, CLIENT UNBLOCK or a closed connection; send the reply
//	blocking_continue.go  run the rest of a command whose event has fired
//	blocking_serve.go     serve the clients that wait for keys
//
// A request that restarts from the beginning after its wait needs little of this code, because it runs in an ordinary
// tick.

// blockedClients blocks and serves clients on behalf of one worker. It implements waits.Executor.
type blockedClients struct {
	w     *worker
	frame *frame // runs resumed commands, with its own reply buffer

	finder command.KeyFinder
	// spare and spareReply keep the memory of the last wait for reuse, because a job queue's consumer blocks again as
	// soon as it is served.
	spare      *blockedCommand // may be nil
	spareReply []byte          // empty; may be nil
}

// The largest command and reply whose memory is reused, in bytes.
const (
	maxSpare      = 2 << 10
	maxSpareReply = 16 << 10
)

// keyOverhead is about how many bytes it takes to wait for a key, or to watch one, besides its name.
const keyOverhead = 256

// blockedCommand is a copy of a waiting command. The original is a view of the loop's input, which lasts only for the
// tick. And a writer on another loop, which may run the command, must not read the session.
type blockedCommand struct {
	request *waits.Request
	session *session.Session

	spec    *command.Spec
	argv    [][]byte // views of text; empty if the command was not copied
	text    []byte
	keys    []keyspace.Key
	secrets command.Secrets
	proto3  bool
	flags   session.Flags

	memory   int           // estimated size of this copy, in bytes
	firstRun time.Duration // how long the command ran before it waited
	result   waitResult    // set by finish

	// These fields are used only when the command blocks on keys. The partition locks of those keys guard them.
	waiter    keyspace.Waiter
	retryAt   clock.Atomic[clock.UnixMilli] // 0 if no timer is set, or it has fired
	stopRetry func()
}

func (cmd *blockedCommand) Memory() int { return cmd.memory }

func blockedCommandOf(r *waits.Request) *blockedCommand { return r.Saved.(*blockedCommand) }

// waitResult is how a wait ended.
type waitResult struct {
	reply     []byte
	uncounted bool       // the handler did not finish, so the call has yet to be counted
	served    bool       // the handler finished; only Session.Calls is not updated yet
	rejection string     // the error reply, if the command counts as rejected
	denial    acl.Denial // the ACL denial to record in ACL LOG, if any
	wrote     bool       // the reply acknowledges a write
	term      uint32     // the server's lease term when the command wrote
	last      bool       // the connection closes after the reply
}

// block makes the request in the frame wait. elapsed is how long its handler took. For a wait for keys, the command's
// partitions are still locked, so that no change can slip in.
func (b *blockedClients) block(f *frame, wait *command.Wait, elapsed time.Duration) {
	s := f.session
	r := &waits.Request{Wait: wait, Client: s}
	if wait.Reason.Unblockable || !wait.StartsAgain() || wait.Job != nil {
		r.Saved = b.save(f, r, elapsed)
	} else if s.Wait != nil {
		r.Saved = s.Wait.Saved // keep the background job that an earlier attempt started
	}
	b.w.engine.Sessions.Waits.Begin(r, s.Wait, b.w.turn.now, b.w.turn.next.Busy)
	if wait.OnKeys() {
		b.awaitKeys(blockedCommandOf(r))
	}
}

func (b *blockedClients) save(f *frame, r *waits.Request, elapsed time.Duration) *blockedCommand {
	c, s := &f.ctx, f.session
	cmd := b.spare
	b.spare = nil
	if cmd == nil {
		cmd = new(blockedCommand)
	}
	cmd.request, cmd.session, cmd.spec, cmd.secrets = r, s, c.Spec, c.Outcome.Secrets
	cmd.proto3, cmd.flags, cmd.firstRun, cmd.waiter.DB = s.Proto3, s.Flags(), elapsed, s.DB
	if !r.Reason.Unblockable && r.StartsAgain() {
		// Do not copy the arguments, which may be huge. The request will be parsed again before it is answered.
		return cmd
	}
	size := 0
	for _, a := range c.Argv {
		size += len(a)
	}
	cmd.text, cmd.argv = slices.Grow(cmd.text, size), slices.Grow(cmd.argv, len(c.Argv))
	for _, a := range c.Argv {
		from := len(cmd.text)
		cmd.text = append(cmd.text, a...)
		cmd.argv = append(cmd.argv, slices.Clip(cmd.text[from:]))
	}
	cmd.keys = b.finder.Append(cmd.keys, cmd.spec, cmd.argv)
	cmd.memory = 2*size + len(c.Argv)*session.ArgOverhead + len(cmd.keys)*keyOverhead // the wait queues copy the keys
	b.finder.Trim()
	return cmd
}

// recycle keeps the memory of an answered command for the next wait. A timeout that fires late is harmless, because it
// refers to the waits.Request, which is never reused.
func (b *blockedClients) recycle(cmd *blockedCommand) {
	if reply := cmd.result.reply; cap(reply) <= maxSpareReply {
		b.spareReply = reply[:0]
	}
	// A background job or the retry timer may still refer to cmd.
	mayBeInUse := !cmd.request.OnKeys() || cmd.stopRetry != nil
	if mayBeInUse || cmd.memory > maxSpare {
		return
	}
	cmd.request.Saved = nil
	*cmd = blockedCommand{argv: cmd.argv[:0], text: cmd.text[:0], keys: cmd.keys[:0], waiter: cmd.waiter}
	b.spare = cmd
}

// Expire implements waits.Executor.
func (b *blockedClients) Expire(r *waits.Request) {
	cmd := blockedCommandOf(r)
	stall := b.unlessEnded(r, func() { b.finish(cmd, cmd.timeout()) })
	if stall.Exists() {
		stall.Subscribe(r.PostTimeout)
	}
}

// unlessEnded calls end unless the wait r has already ended. It runs on the client's loop. A writer on any loop may end
// a wait for keys, so unlessEnded first locks their partitions. If a slow command holds one, it does not call end, and
// returns an event that fires when the caller should retry.
func (b *blockedClients) unlessEnded(r *waits.Request, end func()) event.Event {
	if r.OnKeys() {
		if stall := b.w.turn.lock(blockedCommandOf(r).keys); stall.Exists() {
			return stall
		}
		defer b.w.tx.Unlock()
	}
	if !r.HasEnded() {
		end()
	}
	return event.Event{}
}

// forget ends the wait of s, if any, without a reply: the connection is gone, or the request has made its final
// attempt. s belongs to this worker. If s waits for keys whose partition a slow command holds, forget returns an event,
// and the caller must call it again after that event fires.
func (b *blockedClients) forget(s *session.Session) event.Event {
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

// end ends the wait r. If r waits for keys, the caller has locked their partitions.
func (b *blockedClients) end(r *waits.Request) {
	r.End()
	if r.OnKeys() {
		cmd := blockedCommandOf(r)
		b.setRetry(cmd, 0)
		b.w.tx.Waits().Forget(&cmd.waiter)
	}
}

// finish ends a wait, and sends the result to the session's loop.
func (b *blockedClients) finish(cmd *blockedCommand, r waitResult) {
	b.end(cmd.request)
	cmd.result = r
	b.onLoopOf(cmd.session, func(owner *worker) {
		owner.blocked.answer(cmd, cmd.result)
		if owner == b.w { // a writer on another loop could still be using cmd
			b.recycle(cmd)
		}
	})
}

// onLoopOf calls f later, on the loop of s. Calls keep their order.
func (b *blockedClients) onLoopOf(s *session.Session, f func(owner *worker)) {
	// A detached session needs Post, which delays f until the session's command has rejoined the loop.
	if b.w.turn.ticking && b.w.turn.owns(s) && !s.Is(session.Detached) {
		b.w.turn.atEndOfTick(func() { f(b.w) })
		return
	}
	s.Conn.Post(f)
}

// answer sends the result of a wait to a session of this worker, and lets it continue.
func (b *blockedClients) answer(cmd *blockedCommand, r waitResult) {
	s, recorder := cmd.session, &b.w.stats
	if s.Wait != cmd.request { // the connection has closed meanwhile
		return
	}
	s.Release(b.w.turn.now)
	s.Wait, s.Push.Caching = nil, false
	if r.served {
		s.Calls++
	}
	if r.uncounted {
		recorder.Called(s, cmd.spec)
		recorder.Took(b.load(cmd), s, cmd.firstRun)
		cmd.chargeSlot(recorder, cmd.firstRun, r.reply)
	}
	if r.rejection != "" {
		recorder.Rejected(cmd.spec, r.rejection)
	}
	if d := r.denial; d.Reason != acl.Granted {
		b.w.acl.logDenial(s, d.Reason, acl.TopLevel, d.Object(cmd.spec, cmd.argv), s.User().Name())
	}
	if recorder.Auditing() && len(r.reply) > 0 { // without a reply, the outcome is unknown
		recorder.Audit(b.load(cmd), s, r.reply)
	}
	switch {
	case cmd.flags&session.Muted != 0:
	case cmd.request.Reason.Accepted:
		// Write directly: output.push would hold the reply until the feed is durable, but SAVE and QUORUM RECOVER must
		// answer even when nothing can be committed.
		s.Conn.Write(r.reply)
	case s.Is(session.Closing):
	case !r.wrote:
		b.w.output.push(s, r.reply)
	case r.term != s.Conn.Lease().Term(): // the server was deposed after the write, which may therefore be lost
		s.Abort(netio.ErrRevoked)
	default:
		s.Conn.Promise()
		b.w.output.push(s, r.reply)
	}
	b.w.users.answered(s, len(r.reply))
	if r.last {
		s.Quit()
	}
}

// isAnswered reports whether the next request of s has its reply already, and has to be skipped. That happens when
// CLIENT UNBLOCK or a demotion ends the wait of a request that is still in the input.
func isAnswered(s *session.Session) bool { return s.Is(session.Retrying) && s.Wait == nil }

// load puts cmd into b.frame and returns the frame's context.
func (b *blockedClients) load(cmd *blockedCommand) *command.Ctx {
	b.frame.begin(cmd.session, cmd.spec, cmd.argv)
	c := &b.frame.ctx
	c.Keys, c.Resumed, c.Outcome.Secrets = cmd.keys, cmd.request.Wait, cmd.secrets
	c.W.Buf, c.W.Limit, c.W.Proto3 = nil, 0, cmd.proto3
	return c
}

// chargeSlot adds elapsed and the size of reply to the statistics of the command's hash slot.
func (cmd *blockedCommand) chargeSlot(r *measure.Recorder, elapsed time.Duration, reply []byte) {
	if len(cmd.keys) > 0 {
		r.ChargeSlot(cmd.keys[0].Slot(), elapsed, 0, len(reply))
	}
}

func (cmd *blockedCommand) timeout() waitResult {
	out := resp.Writer{Proto3: cmd.proto3}
	cmd.request.Timeout.Reply(&out)
	return waitResult{reply: out.Buf, uncounted: true}
}

func rejection(err error) waitResult {
	var out resp.Writer
	out.Error(err.Error())
	return waitResult{reply: out.Buf, rejection: err.Error()}
}
